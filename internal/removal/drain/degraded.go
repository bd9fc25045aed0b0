package drain

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// This file has the one exception to the limit on unavailable pods. A workload that always lacks a replica would keep its nodes for ever. So
// when a deadline of the user has passed, its pods move one at a time.

// movesAtDeadline reports whether the exception applies to a Ready pod. It does not apply if the workload lacks a replica because of an
// eviction, or while the drains of its namespace are stopped.
func (w *workloads) movesAtDeadline(instruction *Instruction, pod *corev1.Pod, workload eviction.Workload) bool {
	if !instruction.AtDeadline || w.step.failures.stopped.covers(pod) || w.successorHasFailed(workload) {
		return false
	}
	return w.shortageOf(pod, workload).EndsAtDeadline()
}

// isNextAtDeadline reports whether a Ready pod may be evicted now under the exception. No other pod of its workload may be on its way.
func (w *workloads) isNextAtDeadline(dr *nodeDrain, pod *corev1.Pod, workload eviction.Workload) bool {
	if !w.movesAtDeadline(dr.instruction, pod, workload) {
		return false
	}
	allowedMissing := 0
	if w.step.evictions.wasAttempted(pod, w.step.now) {
		allowedMissing = 1 // the retry of a failed eviction does not wait for its own successor
	}
	if w.replacementStatusOf(workload).missingSuccessors > allowedMissing {
		return false
	}
	rollout := w.cluster.RolloutOf(workload)
	isLast := true
	for _, other := range w.podsOf(workload) {
		isReplaced := isTerminating(other) && workload.Replicated()
		switch {
		case other.UID == pod.UID || isReplaced || w.isBroken(other):
		case w.isAvailable(other, rollout):
			isLast = false
		default:
			return false
		}
	}
	// If the controller cannot create pods, the last one may never return. Only a quota is known to admit it again.
	return !isLast || !w.replacementStatusOf(workload).hasTooFewPods || dr.isLimitedByQuota(pod)
}

// siblingsToAwait returns the siblings that may take over from a last Ready pod. Under the exception, those that have long found no node are
// left out, so that the pod moves like an only replica.
func (w *workloads) siblingsToAwait(dr *nodeDrain, pod *corev1.Pod, siblings []*corev1.Pod) []*corev1.Pod {
	if !w.movesAtDeadline(dr.instruction, pod, eviction.WorkloadOf(pod)) {
		return siblings
	}
	return slices.DeleteFunc(slices.Clone(siblings), func(other *corev1.Pod) bool { return conditions.IsUnschedulable(other) && w.isBroken(other) })
}
