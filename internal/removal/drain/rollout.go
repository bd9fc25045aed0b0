package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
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

// unavailableBudget counts how many more pods of each workload may become unavailable, during one turn.
type unavailableBudget struct {
	*workloads
	drain *drain
	left  map[limit]int
	// taken has the workloads that lose a pod in this turn.
	taken  map[eviction.Workload]bool
	paused []paused
}

// limit is the budget of a workload, or its rollout strategy.
type limit struct {
	workload eviction.Workload
	byBudget bool
}

// take reports whether a workload can spare a Ready pod, and counts it as gone. Each eviction of Drover's own choice passes here. Until a
// successor is available, only one pod goes. tied: the pod shares a volume with others, so its successor needs their eviction.
func (a *unavailableBudget) take(pod *corev1.Pod, workload eviction.Workload, tied bool) bool {
	if !a.dependable(pod) {
		return true
	}
	if tied {
		return a.takeFromLimit(pod, workload)
	}
	why := a.pauses(a.drain, pod, workload)
	if why != "" {
		a.paused = append(a.paused, paused{pod: pod, reason: why})
		return false
	}
	if a.taken[workload] && a.outcomeOf(workload).successors == 0 {
		return false
	}
	spared := a.takeFromLimit(pod, workload)
	if spared {
		a.taken[workload] = true
	}
	return spared
}

// takeFromLimit applies the pod's budget. The API server checks none if a webhook answers before it.
func (a *unavailableBudget) takeFromLimit(pod *corev1.Pod, workload eviction.Workload) bool {
	rollout := a.cluster.RolloutOf(workload)
	budget := a.cluster.BudgetOf(pod)
	l := limit{workload: workload, byBudget: budget != nil && !a.drain.hooked(pod)}
	_, known := a.left[l]
	switch {
	case known:
	case l.byBudget:
		a.left[l] = a.spareInBudget(budget, workload, rollout)
	default:
		a.left[l] = a.spare(workload, rollout)
	}
	switch {
	case !a.available(pod, rollout) && !l.byBudget: // it is not counted, as after an eviction that has failed
		return a.left[l] >= 0
	case a.left[l] <= 0:
		return false
	}
	a.left[l]--
	return true
}

// spare returns how many available pods a workload has beyond those that its rollout would keep.
func (a *unavailableBudget) spare(workload eviction.Workload, rollout eviction.Rollout) int {
	living := 0
	stopping := 0
	available := 0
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

// spareInBudget returns how many evictions a budget would allow if it knew minReadySeconds. Where that makes no difference, the API server decides.
func (a *unavailableBudget) spareInBudget(budget *policyv1.PodDisruptionBudget, workload eviction.Workload, rollout eviction.Rollout) int {
	pods := a.podsOf(workload)
	young := 0
	evicted := 0
	for _, pod := range pods {
		switch {
		case !eviction.IsReady(pod):
		case a.s.leaving.evicted(pod, a.s.now):
			evicted++
		case !rollout.ReadyLongEnough(pod, a.s.now):
			young++
		}
	}
	if young == 0 {
		return len(pods)
	}
	return int(budget.Status.DisruptionsAllowed) - young - evicted
}

func (w *workloads) available(pod *corev1.Pod, rollout eviction.Rollout) bool {
	return w.dependable(pod) && !w.s.leaving.has(pod, w.s.now) && rollout.ReadyLongEnough(pod, w.s.now)
}

func (w *workloads) broken(pod *corev1.Pod) bool {
	at := eviction.BrokenAt(pod)
	return !at.IsZero() && !w.s.now.Before(at)
}

// unblocking returns the candidates that are not Ready and have used up the budget of Ready pods on the node, and those Ready pods. The API server
// may evict the first, and their successors then free the budget.
func (w *workloads) unblocking(candidates, onNode []*corev1.Pod) (first, blocked []*corev1.Pod) {
	for _, pod := range slices.DeleteFunc(slices.Clone(candidates), eviction.IsReady) {
		budget := w.cluster.BudgetOf(pod)
		if budget == nil || budget.Status.DisruptionsAllowed > 0 {
			continue
		}
		ready := slices.DeleteFunc(slices.Clone(onNode), func(other *corev1.Pod) bool {
			return !eviction.IsReady(other) || other.Namespace != pod.Namespace || !eviction.Selects(budget, other)
		})
		if len(ready) > 0 {
			first = append(first, pod)
			blocked = append(blocked, ready...)
		}
	}
	return first, blocked
}

// degraded reports whether broken replicas leave a workload no pod to spare. The node's other pods would move in vain.
func (w *workloads) degraded(pod *corev1.Pod, workload eviction.Workload) bool {
	pods := w.podsOf(workload)
	health := eviction.Health{Rollout: w.cluster.RolloutOf(workload), Budget: w.cluster.BudgetOf(pod), Pods: len(pods)}
	for _, other := range pods {
		if w.broken(other) {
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
