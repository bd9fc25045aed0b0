package drains

import (
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=patch
// +kubebuilder:rbac:groups=apps,resources=replicasets,verbs=get;list;watch
// +kubebuilder:rbac:groups=argoproj.io,resources=rollouts;rollouts/scale,verbs=get

// release carries out Release.
func (c *actor) release(ctx context.Context, a *drain.Action) error {
	for _, pod := range a.Pods {
		owner := metav1.GetControllerOfNoCopy(pod)
		var set appsv1.ReplicaSet
		if err := c.live.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: owner.Name}, &set); err != nil {
			return fmt.Errorf("reading the ReplicaSet of pod %s/%s: %w", pod.Namespace, pod.Name, err)
		}
		setOwner := metav1.GetControllerOfNoCopy(&set)
		if err := c.checkSurge(ctx, pod, setOwner); err != nil {
			return err
		}
		if err := c.checkBudget(ctx, pod, setOwner); err != nil {
			return err
		}
		if err := c.checkPreemption(ctx, pod); err != nil {
			return err
		}
		if err := c.patchPod(ctx, pod, func(pod *corev1.Pod) { drain.MarkReleased(pod, setOwner, a.Node) }); err != nil {
			return fmt.Errorf("releasing pod %s/%s from its ReplicaSet: %w", pod.Namespace, pod.Name, err)
		}
		ctrl.LoggerFrom(ctx).Info("Released a pod from its ReplicaSet, to start its replacement pod", "pod", client.ObjectKeyFromObject(pod))
		c.recorder.Eventf(pod.DeepCopy(), nil, corev1.EventTypeNormal, "Released", "Release",
			"The pod is taken out of ReplicaSet %s, which starts a replacement pod. It is evicted from node %s when that is Ready", set.Name, a.Node.Name)
	}
	return nil
}

// checkSurge fails unless the owner of a pod's ReplicaSet is known to allow a further pod. The state machine has read a Deployment already.
func (c *actor) checkSurge(ctx context.Context, pod *corev1.Pod, owner *metav1.OwnerReference) error {
	if owner == nil || owner.Kind == "Deployment" {
		return nil
	}
	noSurge := drain.PodError{Pod: pod.UID, Err: drain.ErrNoSurge}
	kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
	if kind.GroupKind() != (schema.GroupKind{Group: "argoproj.io", Kind: "Rollout"}) {
		return noSurge
	}
	var rollout unstructured.Unstructured
	rollout.SetGroupVersionKind(kind)
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: owner.Name}, &rollout); err != nil {
		return fmt.Errorf("reading the Rollout of pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	surge, _, _ := unstructured.NestedFieldNoCopy(rollout.Object, "spec", "strategy", "canary", "maxSurge")
	if strings.TrimSuffix(fmt.Sprint(surge), "%") == "0" {
		return noSurge
	}
	return nil
}

// checkBudget fails if the pod's PodDisruptionBudget would stop working under the controller that the release gives the pod.
func (c *actor) checkBudget(ctx context.Context, pod *corev1.Pod, owner *metav1.OwnerReference) error {
	if owner != nil && owner.Kind == "Deployment" {
		return nil
	}
	v := &view{ctx: ctx, cache: c.client}
	if !v.Evictions().BudgetNeedsScale(pod) {
		return v.err
	}
	noSurge := drain.PodError{Pod: pod.UID, Err: drain.ErrNoSurge}
	if owner == nil { // the Node would be the controller
		return noSurge
	}
	var holder, scale unstructured.Unstructured
	holder.SetGroupVersionKind(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind))
	holder.SetNamespace(pod.Namespace)
	holder.SetName(owner.Name)
	switch err := c.client.SubResource("scale").Get(ctx, &holder, &scale); {
	case apierrors.IsNotFound(err):
		return noSurge
	case err != nil:
		return fmt.Errorf("reading the scale of %s %s/%s: %w", owner.Kind, pod.Namespace, owner.Name, err)
	}
	return nil
}

// restore carries out Restore.
func (c *actor) restore(ctx context.Context, pod *corev1.Pod) error {
	if err := c.patchPod(ctx, pod, drain.MarkRestored); err != nil {
		return fmt.Errorf("returning pod %s/%s to its ReplicaSet: %w", pod.Namespace, pod.Name, err)
	}
	ctrl.LoggerFrom(ctx).Info("Returned a pod to its ReplicaSet", "pod", client.ObjectKeyFromObject(pod))
	c.recorder.Eventf(pod.DeepCopy(), nil, corev1.EventTypeNormal, "Restored", "Restore", "The pod is not evicted, and returns to its ReplicaSet")
	return nil
}

// discard carries out Discard.
func (c *actor) discard(ctx context.Context, pod *corev1.Pod) error {
	if err := evictPod(ctx, c.client, pod, c.evictionTimeout); err != nil {
		return err
	}
	ctrl.LoggerFrom(ctx).Info("Evicted a released pod, as its ReplicaSet is deleted", "pod", client.ObjectKeyFromObject(pod))
	return nil
}

func (c *actor) patchPod(ctx context.Context, read *corev1.Pod, change func(*corev1.Pod)) error {
	pod := read.DeepCopy()
	change(pod)
	return operator.Patch(ctx, c.client, read, pod)
}

// checkWitnesses reads pods without the cache, which may lag, and fails unless all are Ready.
func (c *actor) checkWitnesses(ctx context.Context, witnesses []*corev1.Pod) error {
	for _, pod := range witnesses {
		var list corev1.PodList // the manager may list pods, but not get them
		if err := c.live.List(ctx, &list, client.InNamespace(pod.Namespace), client.MatchingFields{"metadata.name": pod.Name}); err != nil {
			return fmt.Errorf("checking that pod %s/%s is Ready: %w", pod.Namespace, pod.Name, err)
		}
		if !slices.ContainsFunc(list.Items, func(live corev1.Pod) bool { return live.UID == pod.UID && eviction.IsReady(&live) }) {
			return fmt.Errorf("pod %s/%s: %w", pod.Namespace, pod.Name, drain.ErrNotReady)
		}
	}
	return nil
}
