package drains

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/drain"
	"github.com/drover-sh/drover/internal/eviction"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=patch
// +kubebuilder:rbac:groups=apps,resources=replicasets,verbs=get

// release carries out Release.
func (c *actor) release(ctx context.Context, a *drain.Action) error {
	for _, pod := range a.Pods {
		owner := metav1.GetControllerOfNoCopy(pod)
		var set appsv1.ReplicaSet
		if err := c.live.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: owner.Name}, &set); err != nil {
			return fmt.Errorf("reading the ReplicaSet of pod %s/%s: %w", pod.Namespace, pod.Name, err)
		}
		if err := c.patchPod(ctx, pod, func(pod *corev1.Pod) { drain.MarkReleased(pod, metav1.GetControllerOfNoCopy(&set), a.Node) }); err != nil {
			return fmt.Errorf("releasing pod %s/%s from its ReplicaSet: %w", pod.Namespace, pod.Name, err)
		}
		ctrl.LoggerFrom(ctx).Info("Released a pod from its ReplicaSet, to start its successor", "pod", client.ObjectKeyFromObject(pod))
		c.recorder.Eventf(pod.DeepCopy(), nil, corev1.EventTypeNormal, "Released", "Release",
			"The pod is taken out of ReplicaSet %s, which starts a successor. It is evicted from node %s when that is Ready", set.Name, a.Node.Name)
	}
	return nil
}

// restore carries out Restore.
func (c *actor) restore(ctx context.Context, a *drain.Action) error {
	for _, pod := range a.Pods {
		if err := c.patchPod(ctx, pod, drain.MarkRestored); err != nil {
			return fmt.Errorf("returning pod %s/%s to its ReplicaSet: %w", pod.Namespace, pod.Name, err)
		}
		ctrl.LoggerFrom(ctx).Info("Returned a pod to its ReplicaSet", "pod", client.ObjectKeyFromObject(pod))
		c.recorder.Eventf(pod.DeepCopy(), nil, corev1.EventTypeNormal, "Restored", "Restore", "The pod is not evicted, and returns to its ReplicaSet")
	}
	return nil
}

// patchPod fails if the API server has a newer version. The patch names the one annotation, as the cache has dropped most others:
// a computed patch would remove them all together with the last one that the cache has.
func (c *actor) patchPod(ctx context.Context, read *corev1.Pod, change func(*corev1.Pod)) error {
	pod := read.DeepCopy()
	change(pod)
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{
		"resourceVersion": read.ResourceVersion,
		"ownerReferences": pod.OwnerReferences,
		"annotations":     map[string]*string{fleetv1alpha1.AnnotationReleased: valueOf(pod.Annotations, fleetv1alpha1.AnnotationReleased)},
	}})
	if err != nil {
		return err
	}
	return c.client.Patch(ctx, pod, client.RawPatch(types.MergePatchType, patch))
}

// valueOf returns nil for a missing key, which removes it in a merge patch.
func valueOf(m map[string]string, key string) *string {
	if value, set := m[key]; set {
		return &value
	}
	return nil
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
