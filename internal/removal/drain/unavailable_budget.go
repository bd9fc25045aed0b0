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

// take reports whether the workload can spare a Ready pod now. If it can, take counts the pod as unavailable. If the workload's evictions
// are paused, take adds the pod to b.paused.
//
// This is the limit for all evictions that Drover makes by its own choice, for a saving or a replacement.
func (b *unavailableBudget) take(pod *corev1.Pod, workload eviction.Workload) bool {
	w := b.workloads
	if !w.isReadyOnHealthyNode(pod) {
		return true // the pod is already unavailable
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

// takeWithSharedVolume is like take, for a pod that shares a volume with other pods. It applies only the workload's limit, and does not
// wait for successors, because no successor can start until all pods on the volume have been evicted.
func (b *unavailableBudget) takeWithSharedVolume(pod *corev1.Pod, workload eviction.Workload) bool {
	if !b.workloads.isReadyOnHealthyNode(pod) {
		return true // the pod is already unavailable
	}
	return b.takeFromLimit(pod, workload)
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

// allowedByRollout returns how many more pods the workload's rollout strategy allows to become unavailable. The result is negative if too
// many pods are unavailable already.
//
// If the workload's desired replicas are unknown, it estimates them from the pods. For that, it keeps peakReplicas in the workload's history
// up to date.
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

// allowedByPDB returns how many more pods of the workload may be evicted under its PodDisruptionBudget.
//
// The API server enforces the budget, but it counts a pod as healthy as soon as the pod is Ready. allowedByPDB also waits for
// minReadySeconds. If no pod is within that time, it allows all pods and leaves the decision to the API server.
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
