package drain

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// keepReasonBeforeCordon checks the pods of a node before its cordon. It returns why one of them must stay, or "" if all may be evicted. It
// applies the Admission, Rollout and Stay brakes, and Instruction.SparesJobs.
func (w *workloads) keepReasonBeforeCordon(instruction *Instruction, pods []*corev1.Pod) string {
	for _, pod := range pods {
		podInfo := w.cluster.Of(pod)
		if isTerminating(pod) || podInfo.Protection != "" { // the Protection brake handles protected pods
			continue
		}
		if reason := w.kueueKeepReason(instruction, pod, &podInfo); reason != "" {
			return reason
		}
		if instruction.Obeys(removal.Rollout) {
			if reason := w.sharedKueueNodeReason(pod, &podInfo); reason != "" {
				return reason
			}
			if reason := w.unhealthyWorkloadReason(instruction, pod, &podInfo); reason != "" {
				return reason
			}
			if w.isReadyOnHealthyNode(pod) && eviction.FollowsJobs(pod, w.boundPods) {
				return fmt.Sprintf("pod %s %s", nameOf(pod), eviction.FollowsJobsReason)
			}
		}
		if !w.stayRulesApply(instruction, &podInfo) {
			continue
		}
		if reason := podInfo.Stays(w.cluster, w.isIrreplaceableLastReadyPod(pod, &podInfo)); reason != "" {
			return fmt.Sprintf("pod %s %s", nameOf(pod), reason)
		}
	}
	return ""
}

// keepReasonAfterCordon returns why one of the pods on a cordoned node must not be evicted. It returns "" if all pods may be evicted.
// It applies the Admission and Stay brakes, and Instruction.SparesJobs.
func (w *workloads) keepReasonAfterCordon(instruction *Instruction, pods []*corev1.Pod) string {
	// Do not give up the drain here for a last Ready pod. Another drain may have just evicted a sibling, and the replacement may still be
	// starting. nextBatch decides whether to wait for it.
	const isLastReady = false
	for _, pod := range pods {
		podInfo := w.cluster.Of(pod)
		if isTerminating(pod) || podInfo.Protection != "" { // the Protection brake handles protected pods
			continue
		}
		if reason := w.kueueKeepReason(instruction, pod, &podInfo); reason != "" {
			return reason
		}
		if !w.stayRulesApply(instruction, &podInfo) {
			continue
		}
		if reason := podInfo.Stays(w.cluster, isLastReady); reason != "" {
			return fmt.Sprintf("pod %s %s", nameOf(pod), reason)
		}
	}
	return ""
}

// stayRulesApply reports whether to check the pod with eviction.Pod.Stays, whose rules protect pods such as running Jobs from eviction.
// With the Stay brake, these rules apply to all pods. With SparesJobs, they apply only to pods that must run to completion.
func (w *workloads) stayRulesApply(instruction *Instruction, podInfo *eviction.Pod) bool {
	if instruction.Obeys(removal.Stay) {
		return true
	}
	return instruction.SparesJobs && podInfo.MustComplete(w.cluster)
}

// isIrreplaceableLastReadyPod reports whether the pod is the last Ready pod of its workload, and no successor can start while it runs.
func (w *workloads) isIrreplaceableLastReadyPod(pod *corev1.Pod, podInfo *eviction.Pod) bool {
	if !w.step.history[podInfo.Workload].lastEvictionAt.IsZero() {
		return false // a drain has recently evicted a sibling, so the workload is expected to recover
	}
	if !podInfo.Serves() || podInfo.NoSuccessor(w.cluster) == "" {
		return false
	}
	return !slices.ContainsFunc(w.siblingsOf(pod, podInfo), w.isReadyOnHealthyNode)
}

// unhealthyWorkloadReason returns a reason to keep the pod's node if the pod's workload is too unhealthy to spare the pod. Otherwise it
// returns "". Without this check, a drain would evict the node's other pods for nothing, and then get stuck on this one.
func (w *workloads) unhealthyWorkloadReason(instruction *Instruction, pod *corev1.Pod, podInfo *eviction.Pod) string {
	if podInfo.Serves() {
		if w.movesAtDeadline(instruction, pod, podInfo.Workload) {
			return ""
		}
		switch w.shortageOf(pod, podInfo.Workload) { // lastingPauseReason handles the other shortages, as it knows whether they are about to end
		case eviction.ShortOfBudget, eviction.ShortOfReadyPods, eviction.ShortOfDomains, eviction.ShortOfSuccessors:
			return fmt.Sprintf("the workload of pod %s has too few available pods", nameOf(pod))
		case eviction.ShortOfAdmission:
			return pausedPod{pod: pod, reason: string(eviction.ShortOfAdmission)}.String()
		}
	}
	if reason := w.lastingPauseReason(pod, podInfo); reason != "" {
		return pausedPod{pod: pod, reason: reason}.String()
	}
	return ""
}
