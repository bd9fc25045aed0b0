package drain

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// These are reasons to pause the evictions of a workload.
const (
	reasonReplicasMissing      = string(eviction.ShortOfReplicas)
	reasonSuccessorUnavailable = "the replacement of an evicted pod is not available"
	reasonNewPodsFail          = string(eviction.ShortOfNewPods)
)

// reasonOutOfOrder returns the reason to pause the evictions of an ordered StatefulSet while one of its pods is unavailable.
func reasonOutOfOrder(unavailable *corev1.Pod) string {
	return fmt.Sprintf("it creates its pods in order, and pod %s is not available", unavailable.Name)
}

// Pause tells the owner of a workload why a drain has stopped evicting the workload's pods.
type Pause struct {
	Owner  corev1.ObjectReference
	Node   string
	Reason string
}

// pausedPod is a pod that is not evicted because the evictions of its workload are paused.
type pausedPod struct {
	pod    *corev1.Pod
	reason string
}

func (p pausedPod) String() string {
	return fmt.Sprintf("the workload of pod %s may lose no further pod: %s", nameOf(p.pod), p.reason)
}

// pauseReason returns why the workload must not lose another Ready pod now, or "" if it may. Evictions pause while the workload does not
// replace its pods, even if its PodDisruptionBudget or its rollout strategy would allow more.
func (w *workloads) pauseReason(dr *nodeDrain, pod *corev1.Pod, workload eviction.Workload) string {
	status := w.replacementStatusOf(workload)
	if status.hasTooFewPods {
		return reasonReplicasMissing
	}
	if status.hasFailingNewPods(pod.Spec.NodeName) {
		return reasonNewPodsFail
	}
	if status.missingSuccessors <= 0 {
		return ""
	}
	if status.missingSuccessors > w.allowedMissingSuccessors(dr, pod, workload) {
		return reasonSuccessorUnavailable
	}
	return ""
}

// allowedMissingSuccessors returns how many earlier evictions may still lack a successor without blocking this pod's eviction.
//
// Normally each evicted pod needs an available successor before the next eviction. The result counts the exceptions:
//
//   - The pod's own recent eviction. If that attempt has failed, the retry must not wait for a successor that will never come.
//   - All evictions since this drain started, once the first successor is available. The workload has then shown that it replaces its pods.
func (w *workloads) allowedMissingSuccessors(dr *nodeDrain, pod *corev1.Pod, workload eviction.Workload) (count int) {
	s := w.step
	hasAvailableSuccessor := w.replacementStatusOf(workload).availableSuccessors > 0
	for uid, evictedAt := range s.evictionSeries[workload].evictedAt {
		isRetry := uid == pod.UID && s.evictions.wasAttempted(pod, s.now)
		isExpectedToBeReplaced := hasAvailableSuccessor && !evictedAt.Before(dr.startedAt)
		if isRetry || isExpectedToBeReplaced {
			count++
		}
	}
	return count
}

// lastingPauseReason returns why the pod's workload cannot spare the pod, and is unlikely to be able to soon. It returns "" if the workload
// is healthy or may still recover. The caller uses this to avoid starting a drain that would get stuck.
func (w *workloads) lastingPauseReason(pod *corev1.Pod, podInfo *eviction.Pod) string {
	rollout := w.cluster.RolloutOf(podInfo.Workload)
	if rollout.Ordered {
		if predecessor := w.findBrokenPredecessor(pod, podInfo.Workload, rollout); predecessor != nil {
			return reasonOutOfOrder(predecessor)
		}
	}
	if !podInfo.Serves() {
		return ""
	}
	reason := w.replacementFailureReason(pod, podInfo.Workload, rollout)
	if reason == "" {
		return ""
	}
	timeout := w.startupTimeout(pod) + rollout.MinReady
	if w.hasPodStartingElsewhere(podInfo.Workload, pod.Spec.NodeName, timeout) {
		return "" // the workload may still recover
	}
	return reason
}

// findBrokenPredecessor looks for a broken pod that would keep an ordered StatefulSet from recreating the given pod. That is a pod with a
// lower ordinal on another node. It returns nil if there is no such pod.
func (w *workloads) findBrokenPredecessor(pod *corev1.Pod, workload eviction.Workload, rollout eviction.Rollout) *corev1.Pod {
	for _, other := range w.podsOf(workload) {
		isOnOtherNode := other.Spec.NodeName != pod.Spec.NodeName
		if isOnOtherNode && rollout.Precedes(other, pod) && w.isBroken(other) {
			return other
		}
	}
	return nil
}

// replacementFailureReason returns a reason if the pod's workload is failing to replace its pods. Otherwise it returns "".
func (w *workloads) replacementFailureReason(pod *corev1.Pod, workload eviction.Workload, rollout eviction.Rollout) string {
	s := w.step
	status := w.replacementStatusOf(workload)
	// An ordered StatefulSet can lack pods without failing. It may just be waiting for an unready pod, which this drain would replace.
	if status.hasTooFewPods && !rollout.Ordered {
		return reasonReplicasMissing
	}
	if status.hasFailingNewPods(pod.Spec.NodeName) {
		return reasonNewPodsFail
	}
	// The failed successor may be on this node, and then the drain replaces it.
	isFailingHere := func(other *corev1.Pod) bool {
		return other.Spec.NodeName == pod.Spec.NodeName && !eviction.IsReady(other)
	}
	if status.missingSuccessors > 0 && !slices.ContainsFunc(w.podsOf(workload), isFailingHere) {
		waited := s.now.Sub(s.evictionSeries[workload].lastEvictionAt)
		if waited >= s.config.DrainDeadline.Duration {
			return reasonSuccessorUnavailable
		}
	}
	return ""
}

// orderedSetPauseReason returns why a pod of an ordered StatefulSet must not be evicted now. It returns "" if the StatefulSet would
// recreate the pod, or if the workload is not ordered. selectedPods are the pods that are about to be evicted.
//
// An ordered StatefulSet creates a pod only while all pods with lower ordinals are available. So two of its pods must not leave together:
// the second pod would depend on the successor of the first.
func (w *workloads) orderedSetPauseReason(pod *corev1.Pod, podInfo *eviction.Pod, selectedPods map[types.UID]bool) string {
	rollout := w.cluster.RolloutOf(podInfo.Workload)
	if !rollout.Ordered {
		return ""
	}
	for _, sibling := range w.siblingsOf(pod, podInfo) {
		isBeingEvicted := selectedPods[sibling.UID] || w.step.evictions.isEvicted(sibling, w.step.now)
		isShuttingDown := isTerminating(sibling) && !w.isBroken(sibling)
		if isBeingEvicted || isShuttingDown {
			return reasonOutOfOrder(sibling)
		}
		if rollout.Precedes(sibling, pod) && !w.isAvailable(sibling, rollout) {
			return reasonOutOfOrder(sibling)
		}
	}
	return ""
}

// reportPauses tells the owners of workloads why the drain has stopped evicting their pods. Each pause is reported once per drain, and only
// after it has lasted for podCreationTimeout. A shorter pause is normal while a controller creates a pod.
func (s *step) reportPauses(dr *nodeDrain, pausedPods []pausedPod) {
	previouslyPausedSince := dr.pausedSince
	dr.pausedSince = map[Pause]time.Time{}
	for _, paused := range pausedPods {
		pause := Pause{Owner: ownerOf(paused.pod, s.workloads.cluster), Node: dr.node.Name, Reason: paused.reason}
		since := timeutil.Earliest(previouslyPausedSince[pause], s.now)
		dr.pausedSince[pause] = since
		if s.reachedOrRequeue(since.Add(podCreationTimeout)) && !slices.Contains(dr.reportedPauses, pause) {
			dr.reportedPauses = append(dr.reportedPauses, pause)
			s.out.Pauses = append(s.out.Pauses, pause)
		}
	}
}
