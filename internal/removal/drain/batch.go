package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// evictionBatch says what a drain may do with the pods of its node right now, and which pods have to wait. The Successor and Rollout brakes
// determine its contents.
type evictionBatch struct {
	// toEvict lists the pods that may be evicted together.
	toEvict []*corev1.Pod
	// witnesses are the replicas that keep the workloads available. They must still be Ready when the pods in toEvict are evicted.
	witnesses []*corev1.Pod
	// toReleaseFromReplicaSet lists the pods to detach from their ReplicaSets. Each is the only pod of its workload, or Kueue has to
	// admit its successor. Once it is detached, its ReplicaSet starts a successor while the pod keeps running.
	toReleaseFromReplicaSet []*corev1.Pod
	// podAwaitingSuccessor is an example of a pod that must stay until its successor is Ready. It is nil if there is no such pod.
	podAwaitingSuccessor *corev1.Pod
	// heldBackPod is an example of a pod that must wait because its workload cannot spare it yet. It is nil if there is no such pod.
	heldBackPod *corev1.Pod
	// pausedPods lists the pods that are not evicted because their workloads might not replace them.
	pausedPods []pausedPod
	// blockedByBudget lists Ready pods that must wait because unready pods have used up their PodDisruptionBudget. The unready pods are in
	// toEvict, and have to be replaced first.
	blockedByBudget []*corev1.Pod
	// refusal says why the drain must be abandoned. It is empty if the drain can continue.
	refusal string
}

func (b evictionBatch) isEmpty() bool {
	return len(b.toEvict) == 0 && len(b.toReleaseFromReplicaSet) == 0
}

// awaitsSuccessor reports whether the pod has to stay until its ReplicaSet has started a successor. This is true from the decision to
// detach the pod from its ReplicaSet until the pod is selected for eviction. It is also true while a pod that Kueue manages waits for
// its turn.
func (b evictionBatch) awaitsSuccessor(pod *corev1.Pod) bool {
	if containsPod(b.toReleaseFromReplicaSet, pod) {
		return true
	}
	return (Released(pod) || eviction.NeedsAdmission(pod)) && !containsPod(b.toEvict, pod)
}

// batchBuilder examines the pods of a node one by one, and builds the next evictionBatch of its drain.
type batchBuilder struct {
	workloads *workloads
	drain     *nodeDrain
	budget    *unavailableBudget
	// previousAwaitingSiblingSince records the single-replica pods that were already waiting for a second pod in the previous step, and when each
	// wait began. The builder carries a start time over only if the pod is still waiting.
	previousAwaitingSiblingSince map[types.UID]time.Time

	batch evictionBatch
	// selectedPods is the set of pods that the builder has selected for eviction so far.
	selectedPods map[types.UID]bool
	// waitingWorkloads is the set of workloads whose last Ready pod waits for a successor, or whose pod has passed the rules for Kueue.
	waitingWorkloads map[eviction.Workload]bool
	// successorHasPodAffinity is true if any of the awaited successors has a required pod affinity.
	successorHasPodAffinity bool
}

// nextBatch decides which pods a drain in phaseEvicting may evict now, and which it has to detach from their ReplicaSets first. It also
// updates the drain's record of the single-replica pods that are waiting for a second pod.
func (w *workloads) nextBatch(dr *nodeDrain) evictionBatch {
	pods := dr.runningPods()
	previousAwaitingSiblingSince := dr.awaitingSiblingSince
	dr.awaitingSiblingSince = map[types.UID]time.Time{}
	if !dr.instruction.Obeys(removal.Successor) {
		return evictionBatch{toEvict: pods}
	}
	builder := &batchBuilder{
		workloads:                    w,
		drain:                        dr,
		budget:                       newUnavailableBudget(w, dr),
		previousAwaitingSiblingSince: previousAwaitingSiblingSince,
		selectedPods:                 map[types.UID]bool{},
		waitingWorkloads:             map[eviction.Workload]bool{},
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
	if b.examineOnSharedKueueNode(pod, &podInfo) {
		return
	}
	if reason := w.orderedSetPauseReason(pod, &podInfo, b.selectedPods); reason != "" {
		b.batch.heldBackPod = pod
		b.batch.pausedPods = append(b.batch.pausedPods, pausedPod{pod: pod, reason: reason})
		return
	}
	if b.waitsForAdmission(pod, &podInfo) {
		b.recordWaitForSuccessor(pod)
		return
	}
	if !podInfo.Serves() { // the remaining rules protect only the Ready replicas of a service
		b.selectedPods[pod.UID] = true
		return
	}
	siblings := w.siblingsOf(pod, &podInfo)
	// siblingsOf omits the pods that share a volume with this pod. So if it returns fewer than all other pods, the volume is shared.
	otherPods := len(w.podsOf(podInfo.Workload)) - 1
	sharesVolume := len(siblings) < otherPods
	witness := w.findWitness(siblings, w.cluster.RolloutOf(podInfo.Workload), b.selectedPods)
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
	b.selectedPods[pod.UID] = true
	if !slices.Contains(b.batch.witnesses, witness) {
		b.batch.witnesses = append(b.batch.witnesses, witness)
	}
}

// examineLastReadyPod handles a pod that has no available sibling to take over. It selects the pod for eviction if the drain accepts the
// downtime. Otherwise it records that the pod waits for a successor.
func (b *batchBuilder) examineLastReadyPod(pod *corev1.Pod, workload eviction.Workload, siblings []*corev1.Pod, sharesVolume bool) {
	mayEvict := b.mayLoseLastReadyPod(pod, siblings) || b.awaitSuccessorOrAcceptDowntime(pod, b.workloads.siblingsToAwait(b.drain, pod, siblings))
	// The limit on unavailable pods does not apply to pods that share a volume. No successor can start until all of them have left, so
	// holding one back would only prolong the downtime.
	if mayEvict && !sharesVolume {
		mayEvict = b.budget.take(pod, workload)
	}
	b.selectedPods[pod.UID] = mayEvict
	if mayEvict {
		return
	}
	b.waitingWorkloads[workload] = true
	b.recordWaitForSuccessor(pod)
}

// recordWaitForSuccessor records that the pod stays until its successor is Ready.
func (b *batchBuilder) recordWaitForSuccessor(pod *corev1.Pod) {
	b.batch.podAwaitingSuccessor = pod
	if hasRequiredPodAffinity(pod) {
		b.successorHasPodAffinity = true
	}
}

// build returns the finished batch. Call it only after every running pod of the node has been examined.
func (b *batchBuilder) build(runningPods []*corev1.Pod) evictionBatch {
	selectedPods := filter(runningPods, func(pod *corev1.Pod) bool { return b.selectedPods[pod.UID] })
	blockers, blocked := b.workloads.findBudgetBlockers(selectedPods, runningPods)
	if len(blockers) > 0 { // evict only the pods that use up a PodDisruptionBudget, so that their successors free it
		return evictionBatch{toEvict: blockers, blockedByBudget: blocked, heldBackPod: blocked[0], refusal: b.batch.refusal}
	}
	batch := b.batch
	batch.pausedPods = append(batch.pausedPods, b.budget.pausedPods...)
	batch.toEvict = slices.DeleteFunc(selectedPods, b.waitsForOtherWorkload)
	// A pod that is evicted in this batch cannot keep its workload available, so drop it from the witnesses. The sibling that was found for
	// that pod covers the workload instead.
	batch.witnesses = slices.DeleteFunc(batch.witnesses, func(pod *corev1.Pod) bool { return containsPod(batch.toEvict, pod) })
	return batch
}

// waitsForOtherWorkload reports whether to delay the pod's eviction because a different workload on the node is waiting for a successor. If
// that successor never starts, the drain is abandoned, and this pod would have been evicted for nothing.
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
// node that is not being drained. It skips the pods in selectedPods, which are about to be evicted.
func (w *workloads) findWitness(siblings []*corev1.Pod, rollout eviction.Rollout, selectedPods map[types.UID]bool) *corev1.Pod {
	var onDrainingNode *corev1.Pod
	for _, pod := range siblings {
		if selectedPods[pod.UID] || !w.isAvailable(pod, rollout) {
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

// findBudgetBlockers looks for exhausted PodDisruptionBudgets that select both Ready and unready pods on the node. The blockers are the
// unready eviction candidates under such a budget. The second result lists the Ready pods that they block.
//
// The drain evicts the blockers first. The API server may allow unready pods to be evicted even if the budget is exhausted. Their
// successors then free up the budget.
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
