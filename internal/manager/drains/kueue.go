package drains

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	resourcehelper "k8s.io/component-helpers/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=clusterqueues,verbs=get

// labelClusterQueue is on the pods that Kueue has admitted, since version 0.17.
const labelClusterQueue = "kueue.x-k8s.io/cluster-queue-name"

// checkPreemption fails if Kueue might preempt another workload to admit the pod's successor while the pod still holds its quota.
func (c *actor) checkPreemption(ctx context.Context, pod *corev1.Pod) error {
	name := pod.Labels[labelClusterQueue]
	if name == "" || !eviction.NeedsAdmission(pod) {
		return nil
	}
	var object unstructured.Unstructured // the scheme has Kueue's types only with kueue.enabled
	object.SetGroupVersionKind(kueue.SchemeGroupVersion.WithKind("ClusterQueue"))
	err := c.live.Get(ctx, client.ObjectKey{Name: name}, &object)
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return nil
	}
	var queue kueue.ClusterQueue
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &queue)
	}
	if err != nil {
		return fmt.Errorf("reading the ClusterQueue of pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	if mayPreemptFor(&queue, pod) {
		return drain.PodError{Pod: pod.UID, Err: drain.ErrMayPreempt}
	}
	return nil
}

// mayPreemptFor reports whether a queue preempts workloads, and lacks the nominal quota for a second pod like one that it has admitted.
// A pod does not name its flavor, so each flavor counts that has reserved enough for the pod.
func mayPreemptFor(queue *kueue.ClusterQueue, pod *corev1.Pod) bool {
	if !flavors.Preempts(queue) {
		return false
	}
	requests := resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})
	requests[corev1.ResourcePods] = *resource.NewQuantity(1, resource.DecimalSI)
	for _, group := range queue.Spec.ResourceGroups {
		for _, flavor := range group.Flavors {
			for _, quota := range flavor.Resources {
				request := requests[quota.Name]
				reserved := reservedIn(queue, flavor.Name, quota.Name)
				if request.IsZero() || reserved.Cmp(request) < 0 {
					continue
				}
				reserved.Add(request)
				if reserved.Cmp(quota.NominalQuota) > 0 {
					return true
				}
			}
		}
	}
	return false
}

func reservedIn(queue *kueue.ClusterQueue, flavor kueue.ResourceFlavorReference, name corev1.ResourceName) resource.Quantity {
	for _, usage := range queue.Status.FlavorsReservation {
		for _, reserved := range usage.Resources {
			if usage.Name == flavor && reserved.Name == name {
				return reserved.Total.DeepCopy()
			}
		}
	}
	return resource.Quantity{}
}
