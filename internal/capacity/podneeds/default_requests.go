package podneeds

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// withDefaultRequests returns the spec with the requests that the API server derives from limits. It does that for pods, but not for templates.
func withDefaultRequests(spec *corev1.PodSpec) *corev1.PodSpec {
	incomplete := func(c corev1.Container) bool { return lacksRequest(&c.Resources) }
	if !slices.ContainsFunc(spec.Containers, incomplete) && !slices.ContainsFunc(spec.InitContainers, incomplete) && !lacksRequest(spec.Resources) {
		return spec
	}
	spec = spec.DeepCopy()
	ofContainers := corev1.ResourceList{}
	for _, containers := range [][]corev1.Container{spec.Containers, spec.InitContainers} {
		for i := range containers {
			requestLimits(&containers[i].Resources)
			maps.Copy(ofContainers, containers[i].Resources.Requests)
		}
	}
	if spec.Resources != nil {
		// The requests of containers come before a limit of the whole pod, except for huge pages.
		for name := range ofContainers {
			if !strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) {
				delete(spec.Resources.Limits, name)
			}
		}
		requestLimits(spec.Resources)
	}
	return spec
}

func lacksRequest(r *corev1.ResourceRequirements) bool {
	if r == nil {
		return false
	}
	for name := range r.Limits {
		if _, requested := r.Requests[name]; !requested {
			return true
		}
	}
	return false
}

func requestLimits(r *corev1.ResourceRequirements) {
	requests := corev1.ResourceList{}
	maps.Copy(requests, r.Limits)
	maps.Copy(requests, r.Requests)
	r.Requests = requests
}
