package drain

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// unavailableBudget counts how many more pods of each workload may become unavailable. It is valid for one evictionBatch.
type unavailableBudget struct {
	workloads *workloads
	drain     *nodeDrain
	// remaining is how many more pods may become unavailable under each limit.
	remaining map[limitKey]int
	// workloadsWithEviction is the set of workloads that already have a pod selected for eviction in this batch.
	workloadsWithEviction map[eviction.Workload]bool
	// pausedPods lists the pods that were denied budget because evictions are paused for their workloads.
	pausedPods []pausedPod
}

// limitKey identifies a limit on the unavailable pods of a workload.
type limitKey struct {
	workload eviction.Workload
	// byPDB is true if the limit comes from a PodDisruptionBudget, and false if it comes from the workload's rollout strategy.
	byPDB bool
}

func newUnavailableBudget(w *workloads, dr *nodeDrain) *unavailableBudget {
	return &unavailableBudget{workloads: w, drain: dr, remaining: map[limitKey]int{}, workloadsWithEviction: map[eviction.Workload]bool{}}
}

// take reports whether the workload can spare a Ready pod now. If so, the pod is charged to the budget. If evictions are paused for the
// workload, the pod is added to b.pausedPods.
//
// This limit applies to all evictions that Drover initiates, whether to save cost or to replace a node.
func (b *unavailableBudget) take(pod *corev1.Pod, workload eviction.Workload) bool {
	w := b.workloads
	if !w.isReadyOnHealthyNode(pod) {
		return true // the pod is already unavailable
	}
	if !b.workloadsWithEviction[workload] && w.isNextAtDeadline(b.drain, pod, workload) {
		b.workloadsWithEviction[workload] = true
		return true
	}
	if reason := w.pauseReason(b.drain, pod, workload); reason != "" {
		b.pausedPods = append(b.pausedPods, pausedPod{pod: pod, reason: reason})
		return false
	}
	// Evict only one pod until the first successor is available.
	if b.workloadsWithEviction[workload] && w.replacementStatusOf(workload).availableSuccessors == 0 {
		return false
	}
	if !b.takeFromLimit(pod, workload) {
		return false
	}
	b.workloadsWithEviction[workload] = true
	return true
}

// takeWithSharedVolume reports whether the workload can spare a pod that shares a volume with other pods. If so, the pod is charged to the
// budget. It does not wait for successors, because none can start until all pods on the volume have been evicted.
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
	// If a webhook denies the eviction, the API server does not check the PodDisruptionBudget. The rollout strategy then sets the limit.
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
// If the workload's desired replicas are unknown, it estimates them from the pods. The estimate uses the highest pod count seen so far,
// which this method updates in the workload's history.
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
// The API server enforces the budget, but it counts a pod as healthy as soon as the pod is Ready. This method is stricter: it also waits
// for minReadySeconds. If all Ready pods are past that time, it allows all pods and leaves the decision to the API server.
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
