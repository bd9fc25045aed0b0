package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

const (
	// startupDeadlineFactor extends the deadline while a pod is starting on another node. The drain then waits at least this multiple of
	// DrainDeadline.
	startupDeadlineFactor = 4
	// maxStartupTime is the longest plausible time from a pod's start until it is Ready. A longer time in a pod's status probably means
	// that the pod lost its readiness and regained it.
	maxStartupTime = 4 * time.Hour
)

// isStalled reports whether a drain has made no progress within its deadline. If the deadline is still ahead, it schedules a step for that
// time. A drain makes progress:
//
//   - when a pod leaves the node;
//   - while a pod on the node is within its grace period;
//   - when another drain evicts a pod of the same workload, because drains take turns.
//
// The deadline is longer while a pod of the same workload is starting on another node.
func (w *workloads) isStalled(dr *nodeDrain) bool {
	deadline := w.step.config.DrainDeadline.Duration // the loop below may extend it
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
			// The eviction failed, and this pod has no PodDisruptionBudget. So waiting for the workload's other pods would not help.
			continue
		}
		workload := eviction.WorkloadOf(pod)
		lastProgressAt = timeutil.Latest(lastProgressAt, w.step.history[workload].lastEvictionAt)
		timeout := w.startupTimeout(pod) + w.minReadyWait(workload)
		if timeout > deadline && w.hasPodStartingElsewhere(workload, dr.node.Name, timeout) {
			deadline = timeout
		}
	}
	return w.step.reachedOrRequeue(lastProgressAt.Add(deadline))
}

// startupTimeout returns how long a new pod of the same workload may take to become Ready. That is 1.5 times the given pod's own startup
// time, but at least startupDeadlineFactor times DrainDeadline.
func (w *workloads) startupTimeout(pod *corev1.Pod) time.Duration {
	return max(startupDeadlineFactor*w.step.config.DrainDeadline.Duration, expectedStartup(pod))
}

// minReadyWait returns how much the minReadySeconds of a workload extend a deadline. That is limited, because a waiting drain uses the
// disruption budget of all namespaces.
func (w *workloads) minReadyWait(workload eviction.Workload) time.Duration {
	return min(w.cluster.RolloutOf(workload).MinReady, maxStartupTime)
}

// expectedStartup returns 1.5 times the time that the pod took to become Ready. It returns 0 if that is unknown.
func expectedStartup(pod *corev1.Pod) time.Duration {
	if pod.Status.StartTime == nil || !eviction.IsReady(pod) {
		return 0
	}
	startupTime := eviction.ReadySince(pod).Sub(pod.Status.StartTime.Time)
	if startupTime <= 0 || startupTime > maxStartupTime {
		return 0
	}
	return startupTime + startupTime/2
}

// hasPodStartingElsewhere reports whether the workload has a starting pod on a node other than drainedNode.
func (w *workloads) hasPodStartingElsewhere(workload eviction.Workload, drainedNode string, timeout time.Duration) bool {
	return slices.ContainsFunc(w.podsOf(workload), func(pod *corev1.Pod) bool {
		isOnOtherNode := pod.Spec.NodeName != "" && pod.Spec.NodeName != drainedNode
		return isOnOtherNode && w.isStarting(pod, timeout)
	})
}

// isStarting reports whether the pod is on its way to becoming available, so that a drain should wait for it. timeout is how long a new pod
// may take to become Ready.
func (w *workloads) isStarting(pod *corev1.Pod, timeout time.Duration) bool {
	now := w.step.now
	if isTerminating(pod) {
		// Some controllers create the successor only after the old pod is gone. So treat a terminating pod as a sign that a new one will
		// start.
		return now.Before(pod.DeletionTimestamp.Add(podCreationTimeout))
	}
	if eviction.IsReady(pod) {
		// A Ready pod counts as starting during its minReadySeconds, and for a short time after that.
		minReady := w.cluster.RolloutOf(eviction.WorkloadOf(pod)).MinReady
		return now.Sub(eviction.ReadySince(pod)) < podCreationTimeout+minReady
	}
	return now.Sub(pod.CreationTimestamp.Time) < timeout
}
