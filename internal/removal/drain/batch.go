package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// evictionBatch says what a drain may do with the pods of its node right now, and which pods have to wait. It is the result of the Successor
// and Rollout brakes.
type evictionBatch struct {
	// toEvict lists the pods that may be evicted together.
	toEvict []*corev1.Pod
	// witnesses are other pods of the same workloads. They have to be Ready when the pods in toEvict are evicted.
	witnesses []*corev1.Pod
	// toReleaseFromReplicaSet lists the pods to detach from their ReplicaSets. Each is the only pod of its workload. Once it is detached, its
	// ReplicaSet starts a successor while the pod keeps running.
	toReleaseFromReplicaSet []*corev1.Pod
	// podAwaitingSuccessor is one of the pods that have to stay until their successors are Ready. It is nil if there is no such pod.
	podAwaitingSuccessor *corev1.Pod
	// heldBackPod is one of the pods that have to stay because their workloads cannot spare them yet. It is nil if there is no such pod.
	heldBackPod *corev1.Pod
	// paused lists the pods that are not evicted because their workloads might not replace them.
	paused []pausedPod
	// blockedByBudget lists Ready pods whose PodDisruptionBudget is used up by the pods in toEvict, which are not Ready. They can be evicted
	// after those pods have been replaced.
	blockedByBudget []*corev1.Pod
	// refusal says why the drain has to be given up. It is empty if the drain can continue.
	refusal string
}

func (b evictionBatch) isEmpty() bool {
	return len(b.toEvict) == 0 && len(b.toReleaseFromReplicaSet) == 0
}

// awaitsSuccessor reports whether the pod has to stay until its ReplicaSet has started a successor. That lasts from the decision to detach
// the pod from its ReplicaSet until the pod may be evicted.
func (b evictionBatch) awaitsSuccessor(pod *corev1.Pod) bool {
	if containsPod(b.toReleaseFromReplicaSet, pod) {
		return true
	}
	return Released(pod) && !containsPod(b.toEvict, pod)
}

// batchBuilder examines the pods of a node one by one, and builds the next evictionBatch of its drain.
type batchBuilder struct {
	workloads *workloads
	drain     *nodeDrain
	budget    *unavailableBudget
	// previousOnlyPodSince is the value that drain.onlyPodSince had in the previous step.
	previousOnlyPodSince map[types.UID]time.Time

	batch evictionBatch
	// selected is the set of pods that the builder has selected for eviction so far.
	selected map[types.UID]bool
	// waitingWorkloads is the set of workloads whose last Ready pod waits for a successor.
	waitingWorkloads map[eviction.Workload]bool
	// successorHasPodAffinity is true if a pod that waits for its successor has a required pod affinity.
	successorHasPodAffinity bool
}

// nextBatch decides which pods a drain in phaseEvicting may evict now, and which it has to detach from their ReplicaSets first. It also
// rebuilds dr.onlyPodSince.
func (w *workloads) nextBatch(dr *nodeDrain) evictionBatch {
	pods := dr.runningPods()
	previousOnlyPodSince := dr.onlyPodSince
	dr.onlyPodSince = map[types.UID]time.Time{}
	if !dr.instruction.Obeys(removal.Successor) {
		return evictionBatch{toEvict: pods}
	}
	builder := &batchBuilder{
		workloads:            w,
		drain:                dr,
		budget:               newUnavailableBudget(w, dr),
		previousOnlyPodSince: previousOnlyPodSince,
		selected:             map[types.UID]bool{},
		waitingWorkloads:     map[eviction.Workload]bool{},
	}
	for _, pod := range dr.inEvictionOrder(pods) {
		builder.examine(pod)
	}
	return builder.build(pods)
}

// inEvictionOrder returns the pods in the order in which a drain considers them:
//
//   - pods that are not Ready;
//   - pods whose eviction a webhook has denied;
//   - all other pods.
func (dr *nodeDrain) inEvictionOrder(pods []*corev1.Pod) []*corev1.Pod {
	var unready, denied, remaining []*corev1.Pod
	for _, pod := range pods {
		switch {
		case !eviction.IsReady(pod):
			unready = append(unready, pod)
		case dr.isDeniedByWebhook(pod):
			denied = append(denied, pod)
		default:
			remaining = append(remaining, pod)
		}
	}
	return slices.Concat(unready, denied, remaining)
}

// examine selects the pod for eviction, or records why the pod has to wait.
func (b *batchBuilder) examine(pod *corev1.Pod) {
	w := b.workloads
	podInfo := eviction.Of(pod)
	if reason := w.orderedSetPauseReason(pod, &podInfo, b.selected); reason != "" {
		b.batch.heldBackPod = pod
		b.batch.paused = append(b.batch.paused, pausedPod{pod: pod, reason: reason})
		return
	}
	if !podInfo.Serves() { // the remaining rules protect only the Ready replicas of a service
		b.selected[pod.UID] = true
		return
	}
	siblings := w.siblingsOf(pod, &podInfo)
	// siblingsOf leaves out the pods that share a volume with this pod. So the pod shares a volume if any other pod is missing there.
	otherPods := len(w.podsOf(podInfo.Workload)) - 1
	sharesVolume := len(siblings) < otherPods
	witness := w.findWitness(siblings, w.cluster.RolloutOf(podInfo.Workload), b.selected)
	if witness == nil {
		b.examineLastReadyPod(pod, podInfo.Workload, siblings, sharesVolume)
		return
	}
	var canSpare bool
	if sharesVolume {
		canSpare = b.budget.takeWithSharedVolume(pod, podInfo.Workload)
	} else {
		canSpare = b.budget.take(pod, podInfo.Workload)
	}
	if !canSpare {
		b.batch.heldBackPod = pod
		return
	}
	b.selected[pod.UID] = true
	if !slices.Contains(b.batch.witnesses, witness) {
		b.batch.witnesses = append(b.batch.witnesses, witness)
	}
}

// examineLastReadyPod handles a pod that has no available sibling to take over. It selects the pod for eviction if the drain accepts the
// downtime. Otherwise it records that the pod waits for a successor.
func (b *batchBuilder) examineLastReadyPod(pod *corev1.Pod, workload eviction.Workload, siblings []*corev1.Pod, sharesVolume bool) {
	mayEvict := b.awaitSuccessorOrAcceptDowntime(pod, siblings)
	// Pods that share a volume skip the budget. No successor can start until all of them have left, so holding one back would only
	// prolong the downtime.
	if mayEvict && !sharesVolume {
		mayEvict = b.budget.take(pod, workload)
	}
	b.selected[pod.UID] = mayEvict
	if mayEvict {
		return
	}
	b.batch.podAwaitingSuccessor = pod
	b.waitingWorkloads[workload] = true
	if hasRequiredPodAffinity(pod) {
		b.successorHasPodAffinity = true
	}
}

// build returns the finished batch. Call it after examine has seen all running pods of the node.
func (b *batchBuilder) build(runningPods []*corev1.Pod) evictionBatch {
	selected := filter(runningPods, func(pod *corev1.Pod) bool { return b.selected[pod.UID] })
	blockers, blocked := b.workloads.findBudgetBlockers(selected, runningPods)
	if len(blockers) > 0 { // evict only the pods that use up a PodDisruptionBudget, so that their successors free it
		return evictionBatch{toEvict: blockers, blockedByBudget: blocked, heldBackPod: blocked[0], refusal: b.batch.refusal}
	}
	batch := b.batch
	batch.paused = append(batch.paused, b.budget.paused...)
	batch.toEvict = slices.DeleteFunc(selected, b.waitsForOtherWorkload)
	// A pod that this batch evicts cannot be a witness. It has a witness of its own, which keeps the workload available.
	batch.witnesses = slices.DeleteFunc(batch.witnesses, func(pod *corev1.Pod) bool { return containsPod(batch.toEvict, pod) })
	return batch
}

// waitsForOtherWorkload reports whether the pod has to stay because a pod of another workload waits for its successor. If that successor
// never comes, the drain is given up. Evicting this pod earlier would then have been useless.
func (b *batchBuilder) waitsForOtherWorkload(pod *corev1.Pod) bool {
	if b.batch.podAwaitingSuccessor == nil {
		return false
	}
	if b.successorHasPodAffinity {
		return false // the successor's affinity may select this pod, so this pod may have to move first
	}
	return !b.waitingWorkloads[eviction.WorkloadOf(pod)]
}

// findWitness returns a sibling that can keep the workload available during an eviction, or nil if there is none. It prefers a sibling on a
// node that is not being drained. selected is the set of pods that are about to be evicted, and so do not qualify.
func (w *workloads) findWitness(siblings []*corev1.Pod, rollout eviction.Rollout, selected map[types.UID]bool) *corev1.Pod {
	var onDrainingNode *corev1.Pod
	for _, pod := range siblings {
		if selected[pod.UID] || !w.isAvailable(pod, rollout) {
			continue
		}
		dr := w.step.drains[pod.Spec.NodeName]
		if dr == nil {
			return pod
		}
		// A drain without the Successor brake does not wait for successors, so it could evict the sibling at any time.
		mayBeEvictedAnyTime := dr.listedInFeed && !dr.instruction.Obeys(removal.Successor)
		if !mayBeEvictedAnyTime {
			onDrainingNode = pod
		}
	}
	return onDrainingNode
}

// findBudgetBlockers looks for exhausted PodDisruptionBudgets that select both Ready and unready pods on the node. It returns the unready
// candidates as blockers, and the Ready pods as blocked.
//
// The drain evicts the blockers first. The API server may allow that although the budget is exhausted, and their successors then free the
// budget.
func (w *workloads) findBudgetBlockers(candidates, podsOnNode []*corev1.Pod) (blockers, blocked []*corev1.Pod) {
	for _, pod := range candidates {
		if eviction.IsReady(pod) {
			continue
		}
		budget := w.cluster.BudgetOf(pod)
		if budget == nil || budget.Status.DisruptionsAllowed > 0 {
			continue
		}
		readyInBudget := filter(podsOnNode, func(other *corev1.Pod) bool {
			return eviction.IsReady(other) && other.Namespace == pod.Namespace && eviction.Selects(budget, other)
		})
		if len(readyInBudget) > 0 {
			blockers = append(blockers, pod)
			blocked = append(blocked, readyInBudget...)
		}
	}
	return blockers, blocked
}

func hasRequiredPodAffinity(pod *corev1.Pod) bool {
	affinity := pod.Spec.Affinity
	if affinity == nil || affinity.PodAffinity == nil {
		return false
	}
	return len(affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
}
