package eviction

import (
	"iter"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// FollowsJobsReason says why a pod stays if FollowsJobs is true, as a phrase that follows the pod's name.
const FollowsJobsReason = "has a required affinity to pods that run to completion, and would stay pending if they ended while it moves"

// IsRecreatedLate reports whether the pod belongs to a service whose controller creates a successor only when the pod is gone.
func (p *Pod) IsRecreatedLate() bool {
	return p.Workload.Kind != "" && !p.Workload.Replicated() && !p.finite
}

// FollowsJobs reports whether the pod is recreated late, and its required affinity selects only pods that run to completion. all has the
// pods of the cluster that have a node and have not terminated.
func FollowsJobs(pod *corev1.Pod, all iter.Seq[*corev1.Pod]) (follows bool) {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAffinity == nil {
		return false
	}
	terms := pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if own := Of(pod); len(terms) == 0 || !own.IsRecreatedLate() {
		return false
	}
	for other := range all {
		if slices.ContainsFunc(terms, func(term corev1.PodAffinityTerm) bool { return !selects(&term, pod.Namespace, other) }) {
			continue
		}
		if selected := Of(other); !selected.EndsByItself() {
			return false
		}
		follows = true
	}
	return follows
}
