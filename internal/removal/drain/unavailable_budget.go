package drain

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/model/eviction"
)

// unavailableBudget counts how many more pods of each workload may become unavailable. It is valid for one evictionBatch.
type unavailableBudget struct {
	workloads *workloads
	drain     *nodeDrain
	// remaining maps a limit to the number of pods that it still allows to become unavailable.
	remaining map[limitKey]int
	// losesPod is the set of workloads that already lose a pod in this batch.
	losesPod map[eviction.Workload]bool
	// paused lists the pods that take has refused because the evictions of their workloads are paused.
	paused []pausedPod
}

// limitKey identifies a limit on the unavailable pods of a workload.
type limitKey struct {
	workload eviction.Workload
	// byPDB is true if the limit comes from a PodDisruptionBudget, and false if it comes from the workload's rollout strategy.
	byPDB bool
}

func newUnavailableBudget(w *workloads, dr *nodeDrain) *unavailableBudget {
	return &unavailableBudget{workloads: w, drain: dr, remaining: map[limitKey]int{}, losesPod: map[eviction.Workload]bool{}}
}

// take reports whether the workload can spare a Ready pod. If it can, take counts the pod as unavailable. This check limits the evictions
// that Drover makes by its own choice, for a saving or a replacement.
//
// sharesVolume is true if the pod shares a volume with other pods. Its successor cannot start until those pods are evicted too, so such
// pods do not wait for each other's successors.
func (b *unavailableBudget) take(pod *corev1.Pod, workload eviction.Workload, sharesVolume bool) bool {
	w := b.workloads
	if !w.isReadyOnHealthyNode(pod) {
		return true
	}
	if sharesVolume {
		return b.takeFromLimit(pod, workload)
	}
	if reason := w.pauseReason(b.drain, pod, workload); reason != "" {
		b.paused = append(b.paused, pausedPod{pod: pod, reason: reason})
		return false
	}
	// Evict only one pod until the first successor is available.
	if b.losesPod[workload] && w.replacementStatusOf(workload).availableSuccessors == 0 {
		return false
	}
	if !b.takeFromLimit(pod, workload) {
		return false
	}
	b.losesPod[workload] = true
	return true
}

// takeFromLimit reports whether the pod's limit allows its eviction, and if so, counts the pod against that limit. The limit is the pod's
// PodDisruptionBudget, or else the rollout strategy of its workload.
func (b *unavailableBudget) takeFromLimit(pod *corev1.Pod, workload eviction.Workload) bool {
	rollout := b.workloads.cluster.RolloutOf(workload)
	pdb := b.workloads.cluster.BudgetOf(pod)
	// If a webhook answers the eviction, the API server does not check the PodDisruptionBudget. The rollout strategy then sets the limit.
	key := limitKey{workload: workload, byPDB: pdb != nil && !b.drain.isDeniedByWebhook(pod)}
	if _, known := b.remaining[key]; !known {
		if key.byPDB {
			b.remaining[key] = b.allowedByPDB(pdb, workload, rollout)
		} else {
			b.remaining[key] = b.allowedByRollout(workload, rollout)
		}
	}
	if !key.byPDB && !b.workloads.isAvailable(pod, rollout) {
		// The pod already counts as unavailable, for example after a failed eviction. So its eviction does not use up the limit.
		return b.remaining[key] >= 0
	}
	if b.remaining[key] <= 0 {
		return false
	}
	b.remaining[key]--
	return true
}

// allowedByRollout returns how many more pods the workload's rollout strategy allows to become unavailable. The result is negative if
// too many pods are unavailable already.
func (b *unavailableBudget) allowedByRollout(workload eviction.Workload, rollout eviction.Rollout) int {
	s := b.workloads.step
	staying := 0
	awaitingReplacement := 0
	available := 0
	for _, pod := range b.workloads.podsOf(workload) {
		isLeaving := isTerminating(pod) || Released(pod) || s.evictions.wasAttempted(pod, s.now)
		if !isLeaving {
			staying++
		} else if !workload.Replicated() { // a ReplicaSet replaces a leaving pod at once, but other controllers may wait until it is gone
			awaitingReplacement++
		}
		if b.workloads.isAvailable(pod, rollout) {
			available++
		}
	}
	history := s.history[workload]
	history.peakReplicas = max(history.peakReplicas, staying)
	s.history[workload] = history

	estimatedReplicas := max(history.peakReplicas, staying+awaitingReplacement)
	replicas := int(ptr.Deref(rollout.Replicas, int32(estimatedReplicas)))
	return available - replicas + rollout.MaxUnavailable(replicas)
}

// allowedByPDB returns how many evictions the PodDisruptionBudget would allow if it respected minReadySeconds. If all Ready pods have been
// Ready for that long, allowedByPDB sets no limit of its own, and leaves the decision to the API server.
func (b *unavailableBudget) allowedByPDB(pdb *policyv1.PodDisruptionBudget, workload eviction.Workload, rollout eviction.Rollout) int {
	s := b.workloads.step
	pods := b.workloads.podsOf(workload)
	justReady := 0
	justEvicted := 0
	for _, pod := range pods {
		if !eviction.IsReady(pod) {
			continue
		}
		if s.evictions.isEvicted(pod, s.now) {
			justEvicted++
		} else if !rollout.ReadyLongEnough(pod, s.now) {
			justReady++
		}
	}
	if justReady == 0 {
		return len(pods)
	}
	return int(pdb.Status.DisruptionsAllowed) - justReady - justEvicted
}
