package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// evictionBatch says which pods a drain may evict or release right now, according to the Successor and Rollout brakes.
type evictionBatch struct {
	// toEvict lists the pods that may be evicted together.
	toEvict []*corev1.Pod
	// witnesses are other pods of the same workloads. They have to be Ready when the pods in toEvict are evicted.
	witnesses []*corev1.Pod
	// toRelease lists pods that are the only pod of their workload. The drain releases each from its ReplicaSet, so that a successor starts.
	toRelease []*corev1.Pod
	// waitingPod is an example of a pod that waits for its successor. It is nil if no pod waits.
	waitingPod *corev1.Pod
	// heldPod is an example of a pod that its workload cannot spare yet. It is nil if there is no such pod.
	heldPod *corev1.Pod
	// paused lists the pods that are not evicted because their workloads might not replace them.
	paused []pausedPod
	// blockedByBudget lists Ready pods whose PodDisruptionBudget allows their eviction only after the pods in toEvict have been replaced.
	blockedByBudget []*corev1.Pod
	// refusal says why the drain has to be given up. It is empty if the drain can continue.
	refusal string
}

func (b evictionBatch) isEmpty() bool { return len(b.toEvict) == 0 && len(b.toRelease) == 0 }

// awaitsSuccessor reports whether the pod is about to be released, or has been released and may not be evicted yet.
func (b evictionBatch) awaitsSuccessor(pod *corev1.Pod) bool {
	if containsPod(b.toRelease, pod) {
		return true
	}
	return Released(pod) && !containsPod(b.toEvict, pod)
}

// batchBuilder examines the pods of a node one by one, and builds the next evictionBatch of its drain.
type batchBuilder struct {
	workloads *workloads
	drain     *nodeDrain
	budget    *unavailableBudget
	// previousAloneSince is the value that drain.aloneSince had in the previous step.
	previousAloneSince map[types.UID]time.Time

	batch evictionBatch
	// selected is the set of pods that their workloads can spare now.
	selected map[types.UID]bool
	// waitingWorkloads is the set of workloads whose last Ready pod waits for a successor.
	waitingWorkloads map[eviction.Workload]bool
	// waitingPodHasAffinity is true if a pod that waits for its successor has a required pod affinity.
	waitingPodHasAffinity bool
}

// nextBatch returns the pods that a drain in phaseEvicting may evict or release now.
func (w *workloads) nextBatch(dr *nodeDrain) evictionBatch {
	pods := dr.runningPods()
	previousAloneSince := dr.aloneSince
	dr.aloneSince = map[types.UID]time.Time{}
	if !dr.instruction.Obeys(removal.Successor) {
		return evictionBatch{toEvict: pods}
	}
	builder := &batchBuilder{
		workloads:          w,
		drain:              dr,
		budget:             newUnavailableBudget(w, dr),
		previousAloneSince: previousAloneSince,
		selected:           map[types.UID]bool{},
		waitingWorkloads:   map[eviction.Workload]bool{},
	}
	for _, pod := range dr.inEvictionOrder(pods) {
		builder.examine(pod)
	}
	return builder.build(pods)
}

// inEvictionOrder returns the pods in the order in which a drain considers them. Pods that are not Ready come first, followed by pods whose
// eviction a webhook has denied.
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
		b.batch.heldPod = pod
		b.batch.paused = append(b.batch.paused, pausedPod{pod: pod, reason: reason})
		return
	}
	if !podInfo.Serves() { // the remaining rules protect only the Ready replicas of a service
		b.selected[pod.UID] = true
		return
	}
	siblings := w.siblingsOf(pod, &podInfo)
	// siblingsOf leaves out the pods that share a volume with this pod. Such pods can only move together.
	sharesVolume := len(siblings) < len(w.podsOf(podInfo.Workload))-1
	witness := w.findWitness(siblings, w.cluster.RolloutOf(podInfo.Workload), b.selected)
	if witness == nil {
		b.examineLastReadyPod(pod, podInfo.Workload, siblings, sharesVolume)
		return
	}
	if !b.budget.take(pod, podInfo.Workload, sharesVolume) {
		b.batch.heldPod = pod
		return
	}
	b.selected[pod.UID] = true
	if !slices.Contains(b.batch.witnesses, witness) {
		b.batch.witnesses = append(b.batch.witnesses, witness)
	}
}

// examineLastReadyPod selects the last Ready pod of a workload for eviction, or records that the pod waits for a successor.
func (b *batchBuilder) examineLastReadyPod(pod *corev1.Pod, workload eviction.Workload, siblings []*corev1.Pod, sharesVolume bool) {
	mayEvict := b.mayEvictWithoutSuccessor(pod, siblings)
	if mayEvict && !sharesVolume {
		mayEvict = b.budget.take(pod, workload, sharesVolume)
	}
	b.selected[pod.UID] = mayEvict
	if mayEvict {
		return
	}
	b.batch.waitingPod = pod
	b.waitingWorkloads[workload] = true
	if hasRequiredPodAffinity(pod) {
		b.waitingPodHasAffinity = true
	}
}

// build returns the batch, after all running pods of the node have been examined.
func (b *batchBuilder) build(runningPods []*corev1.Pod) evictionBatch {
	selected := filter(runningPods, func(pod *corev1.Pod) bool { return b.selected[pod.UID] })
	blockers, blocked := b.workloads.findBudgetBlockers(selected, runningPods)
	if len(blockers) > 0 {
		return evictionBatch{toEvict: blockers, blockedByBudget: blocked, heldPod: blocked[0], refusal: b.batch.refusal}
	}
	batch := b.batch
	batch.paused = append(batch.paused, b.budget.paused...)
	batch.toEvict = slices.DeleteFunc(selected, b.waitsForOtherWorkload)
	// A witness on this node may itself be evicted in this batch. Drop it, because its own witness keeps the workload available.
	batch.witnesses = slices.DeleteFunc(batch.witnesses, func(pod *corev1.Pod) bool { return containsPod(batch.toEvict, pod) })
	return batch
}

// waitsForOtherWorkload reports whether the pod has to stay because a pod of another workload waits for its successor. If that successor
// never comes, the drain is given up, and this pod would have moved for nothing.
func (b *batchBuilder) waitsForOtherWorkload(pod *corev1.Pod) bool {
	if b.batch.waitingPod == nil {
		return false
	}
	if b.waitingPodHasAffinity {
		return false // the successor may be schedulable only after the other pods have moved to their new nodes
	}
	return !b.waitingWorkloads[eviction.WorkloadOf(pod)]
}

// findWitness returns a sibling that is available and is expected to stay so. It prefers a sibling on a node that is not being drained.
// It returns nil if there is no such sibling. selected is the set of pods that are about to be evicted.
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
		// A drain without the Successor brake could evict the sibling at any time.
		if !dr.listed || dr.instruction.Obeys(removal.Successor) {
			onDrainingNode = pod
		}
	}
	return onDrainingNode
}

// findBudgetBlockers finds candidates that are not Ready, and so use up a PodDisruptionBudget that also selects Ready pods on the node.
// It returns these candidates as blockers, and the Ready pods as blocked.
//
// The blockers are evicted first. The API server may allow that, and their successors then free the budget.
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
