package drain

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/model/eviction"
)

// history is what the Drainer remembers of a workload while it evicts its pods.
type history struct {
	// replicas is the most pods that it has had. It stands for the replicas of a controller that Drover does not read, such as an operator.
	replicas int
	// evictedAt is the last eviction of one of its pods, and neededAt when a drain last had one.
	evictedAt, neededAt time.Time
}

// allowance counts how many more pods of each workload may become unavailable, during one turn.
type allowance struct {
	*workloads
	drain *drain
	left  map[eviction.Workload]int
}

// take reports whether a workload can spare a Ready pod, and counts it as gone. Each eviction of Drover's own choice passes here. With a
// PodDisruptionBudget, the API server decides, unless a webhook answers before it.
func (a allowance) take(pod *corev1.Pod, workload eviction.Workload) bool {
	if a.cluster.HasBudget(pod) && !a.drain.hooked(pod) {
		return true
	}
	rollout := a.cluster.RolloutOf(workload)
	if _, known := a.left[workload]; !known {
		a.left[workload] = a.spare(workload, rollout)
	}
	switch {
	case !a.dependable(pod):
		return true
	case !a.available(pod, rollout): // it is not counted, as after an eviction that has failed
		return a.left[workload] >= 0
	case a.left[workload] <= 0:
		return false
	}
	a.left[workload]--
	return true
}

// spare returns how many available pods a workload has beyond those that its rollout would keep.
func (a allowance) spare(workload eviction.Workload, rollout eviction.Rollout) int {
	living, stopping, available := 0, 0, 0
	for _, pod := range a.podsOf(workload) {
		// A ReplicaSet has replaced a pod that is leaving. Other controllers may wait until it is gone.
		leaves := terminating(pod) || Released(pod) || a.s.leaving.has(pod, a.s.now)
		if leaves && !workload.Replicated() {
			stopping++
		} else if !leaves {
			living++
		}
		if a.available(pod, rollout) {
			available++
		}
	}
	h := a.s.history[workload]
	h.replicas = max(h.replicas, living)
	a.s.history[workload] = h
	replicas := int(ptr.Deref(rollout.Replicas, int32(max(h.replicas, living+stopping))))
	return available - replicas + rollout.MaxUnavailable(replicas)
}

func (a allowance) available(pod *corev1.Pod, rollout eviction.Rollout) bool {
	return a.dependable(pod) && !a.s.leaving.has(pod, a.s.now) && (rollout.MinReady == 0 || a.s.now.Sub(eviction.ReadySince(pod)) >= rollout.MinReady)
}

// degraded reports whether broken replicas leave a workload no pod to spare. The node's other pods would move in vain.
func (w *workloads) degraded(pod *corev1.Pod, workload eviction.Workload) bool {
	pods := w.podsOf(workload)
	health := eviction.Health{Rollout: w.cluster.RolloutOf(workload), Budget: w.cluster.BudgetOf(pod), Pods: len(pods)}
	for _, other := range pods {
		if at := eviction.BrokenAt(other); !at.IsZero() && !w.s.now.Before(at) {
			health.AddBroken(other.Spec.NodeName)
		}
	}
	return health.Keeps(pod.Spec.NodeName)
}

// remember keeps the history of the workloads of some pods.
func (s *step) remember(pods []*corev1.Pod, evicted bool) {
	for _, pod := range pods {
		workload := eviction.WorkloadOf(pod)
		h := s.history[workload]
		h.neededAt = s.now
		if evicted {
			h.evictedAt = s.now
		}
		s.history[workload] = h
	}
}
