package eviction

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// resizable are the resources that an in-place resize can change.
var resizable = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}

// MayBeResized reports whether the pod has a node, and its spec has changed since its creation. The tolerations for a drain
// are one change, which does not count.
func MayBeResized(pod *corev1.Pod) bool {
	specChanges := pod.Generation - 1
	if HasDrainTolerations(pod) {
		specChanges--
	}
	return specChanges > 0 && pod.Spec.NodeName != ""
}

// Granted returns the pod's spec with the requests that its kubelet has applied. A resize may be deferred for ever.
func Granted(pod *corev1.Pod) *corev1.PodSpec {
	statuses := slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses)
	granted := func(containers []corev1.Container) []corev1.Container {
		containers = slices.Clone(containers)
		for _, s := range statuses {
			i := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == s.Name })
			if i >= 0 && s.Resources != nil {
				containers[i].Resources.Requests = s.Resources.Requests
			}
		}
		return containers
	}
	spec := pod.Spec
	spec.Containers = granted(spec.Containers)
	spec.InitContainers = granted(spec.InitContainers)
	return &spec
}

// Resize returns a copy of the requests in which each resizable resource has its largest amount among the sizes.
func Resize[R ~map[corev1.ResourceName]int64](requests R, sizes ...R) R {
	out := R{}
	maps.Copy(out, requests)
	for _, name := range resizable {
		delete(out, name)
		for _, size := range sizes {
			if size[name] > out[name] {
				out[name] = size[name]
			}
		}
	}
	return out
}
