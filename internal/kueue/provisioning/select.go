package provisioning

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// IsOfClass reports whether a ProvisioningRequest has our class.
func IsOfClass(pr *autoscalingv1.ProvisioningRequest) bool {
	return pr.Spec.ProvisioningClassName == booking.ClassName
}

// MayConsume reports whether a pod names a ProvisioningRequest of our class, or may be of a pod set that Kueue has merged into one.
func MayConsume(pod client.Object) bool {
	return consumedRequest(pod) != "" || pod.GetLabels()[podsets.LabelPodSet] != ""
}

// consumers finds the pods of requests. It leaves out those that are being deleted. A request may have no Workload, and a Workload has a
// new request for each attempt. So workloads.Owners is asked only about pods that name no request.
type consumers struct {
	byRequest map[types.NamespacedName][]*corev1.Pod
	// unnamed are the pods of Kueue that name no request, by their namespace and pod set.
	unnamed map[types.NamespacedName][]*corev1.Pod
}

func consumersOf(pods []*corev1.Pod) consumers {
	c := consumers{byRequest: map[types.NamespacedName][]*corev1.Pod{}, unnamed: map[types.NamespacedName][]*corev1.Pod{}}
	for _, pod := range pods {
		if pod.DeletionTimestamp != nil {
			continue
		}
		if name := consumedRequest(pod); name != "" {
			key := types.NamespacedName{Namespace: pod.Namespace, Name: name}
			c.byRequest[key] = append(c.byRequest[key], pod)
		} else if set := pod.Labels[podsets.LabelPodSet]; set != "" {
			key := types.NamespacedName{Namespace: pod.Namespace, Name: set}
			c.unnamed[key] = append(c.unnamed[key], pod)
		}
	}
	return c
}

// of returns the pods of a request. wl is the workload that owns it; nil: none.
func (c consumers) of(pr *autoscalingv1.ProvisioningRequest, wl *kueue.Workload) []*corev1.Pod {
	pods := slices.Clone(c.byRequest[client.ObjectKeyFromObject(pr)])
	for set := range booking.MergedSets(pr, wl) {
		owners := workloads.NewOwners([]*kueue.Workload{wl})
		for _, pod := range c.unnamed[types.NamespacedName{Namespace: pr.Namespace, Name: set}] {
			if owners.Of(pod) != nil {
				pods = append(pods, pod)
			}
		}
	}
	return slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return isOfEarlierRequest(pod, pr) })
}

// consumedRequest returns the name of the ProvisioningRequest of our class that the pod consumes; empty if there is none.
func consumedRequest(o client.Object) string {
	a := o.GetAnnotations()
	if class, set := a[autoscalingv1.ProvisioningClassPodAnnotationKey]; set && class != booking.ClassName {
		return ""
	}
	return a[autoscalingv1.ProvisioningRequestPodAnnotationKey]
}
