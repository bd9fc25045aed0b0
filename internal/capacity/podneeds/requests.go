package podneeds

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/quantities"
)

// RequestsOf returns a pod's requests, counted like in the scheduler's plugin NodeResourcesFit. The spec may be that of a template: a limit
// without a request counts as the request, as it will in the pods.
func RequestsOf(spec *corev1.PodSpec) capacity.Resources {
	spec = withDefaultRequests(spec)
	if len(spec.Containers) == 1 && len(spec.InitContainers) == 0 && spec.Resources == nil && len(spec.Overhead) == 0 {
		return capacity.ResourcesOf(spec.Containers[0].Resources.Requests) // there is nothing to add up
	}
	if slices.ContainsFunc(requestLists(spec), hasHuge) {
		spec = spec.DeepCopy()
		for _, list := range requestLists(spec) {
			for name, q := range list {
				if quantities.IsHuge(q) {
					list[name] = *resource.NewQuantity(math.MaxInt64, resource.DecimalSI)
				}
			}
		}
	}
	return capacity.ResourcesOf(resourcehelper.PodRequests(&corev1.Pod{Spec: *spec}, resourcehelper.PodResourcesOptions{}))
}

func hasHuge(list corev1.ResourceList) bool {
	for _, q := range list {
		if quantities.IsHuge(q) {
			return true
		}
	}
	return false
}

func requestLists(spec *corev1.PodSpec) []corev1.ResourceList {
	lists := make([]corev1.ResourceList, 0, 4)
	for i := range spec.Containers {
		lists = append(lists, spec.Containers[i].Resources.Requests)
	}
	for i := range spec.InitContainers {
		lists = append(lists, spec.InitContainers[i].Resources.Requests)
	}
	if spec.Resources != nil {
		lists = append(lists, spec.Resources.Requests)
	}
	return append(lists, spec.Overhead)
}
