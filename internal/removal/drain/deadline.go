package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/eviction"
)

const (
	// startupDeadlineFactor extends the deadline of a drain while it waits for a pod that is starting on another node. The drain then waits
	// for at least this multiple of DrainDeadline.
	startupDeadlineFactor = 4
	// maxStartupTime is the longest believable time from a pod's start until it is Ready. If a pod's status shows a longer time, the pod
	// has probably been Ready before.
	maxStartupTime = 4 * time.Hour
)

// isStalled reports whether a drain has made no progress within its deadline. A drain makes progress:
//
//   - when a pod leaves the node;
//   - while a pod on the node is within its grace period;
//   - when another drain evicts a pod of the same workload, because drains take turns.
//
// The deadline is longer while a pod of the same workload is starting on another node.
func (w *workloads) isStalled(dr *nodeDrain) bool {
	deadline := w.step.config.DrainDeadline.Duration
	if !w.step.reachedOrRequeue(dr.lastProgressAt.Add(deadline)) {
		return false
	}
	lastProgressAt := dr.lastProgressAt
	for _, pod := range dr.pods {
		if isTerminating(pod) {
			lastProgressAt = timeutil.Latest(lastProgressAt, pod.DeletionTimestamp.Time)
			continue
		}
		if dr.evictErr != nil && !w.cluster.HasBudget(pod) {
			continue // the eviction has failed, and no PodDisruptionBudget is the cause, so waiting for the workload would not help
		}
		workload := eviction.WorkloadOf(pod)
		lastProgressAt = timeutil.Latest(lastProgressAt, w.step.history[workload].lastEvictionAt)
		timeout := w.startupTimeout(pod) + w.cluster.RolloutOf(workload).MinReady
		if timeout > deadline && w.hasPodStartingElsewhere(workload, dr.node.Name, timeout) {
			deadline = timeout
		}
	}
	return w.step.reachedOrRequeue(lastProgressAt.Add(deadline))
}

// startupTimeout returns how long a new pod of the same workload may take to become Ready. The new pod may be 50% slower than the given
// pod was, and it always gets at least startupDeadlineFactor times DrainDeadline.
func (w *workloads) startupTimeout(pod *corev1.Pod) time.Duration {
	minTimeout := startupDeadlineFactor * w.step.config.DrainDeadline.Duration
	if pod.Status.StartTime == nil || !eviction.IsReady(pod) {
		return minTimeout
	}
	startupTime := eviction.ReadySince(pod).Sub(pod.Status.StartTime.Time)
	if startupTime <= 0 || startupTime > maxStartupTime {
		return minTimeout
	}
	return max(minTimeout, startupTime+startupTime/2)
}

// hasPodStartingElsewhere reports whether the workload has a starting pod on a node other than drainedNode.
func (w *workloads) hasPodStartingElsewhere(workload eviction.Workload, drainedNode string, timeout time.Duration) bool {
	return slices.ContainsFunc(w.podsOf(workload), func(pod *corev1.Pod) bool {
		isOnOtherNode := pod.Spec.NodeName != "" && pod.Spec.NodeName != drainedNode
		return isOnOtherNode && w.isStarting(pod, timeout)
	})
}

// isStarting reports whether a drain should treat the pod as starting, and so wait for it.
func (w *workloads) isStarting(pod *corev1.Pod, timeout time.Duration) bool {
	now := w.step.now
	if isTerminating(pod) { // its successor may be created only after the pod is gone
		return now.Before(pod.DeletionTimestamp.Add(podCreationTimeout))
	}
	if eviction.IsReady(pod) { // it still counts if it has only just become available
		minReady := w.cluster.RolloutOf(eviction.WorkloadOf(pod)).MinReady
		return now.Sub(eviction.ReadySince(pod)) < podCreationTimeout+minReady
	}
	return now.Sub(pod.CreationTimestamp.Time) < timeout
}
