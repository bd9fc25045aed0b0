package drain

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// This file tracks whether evicted pods have been replaced. It looks only at the pods, so it works regardless of why a successor fails to
// run.

// unknownReplicasTimeout limits how long the Drainer waits for successors if it cannot read the desired replicas of a workload. The
// successors might never come, because the workload may have been scaled down.
const unknownReplicasTimeout = 24 * time.Hour

// evictionSeries records consecutive evictions from one workload, to tell how many successors are still missing.
//
// The Drainer keeps a series until these successors are available, even after the drains have ended. Otherwise a workload that cannot
// replace its pods would lose another pod with each new drain.
type evictionSeries struct {
	// originalPods are the pods that the workload had when the series began.
	originalPods sets.Set[types.UID]
	// evictedAt maps each original pod that has been evicted to the time of its eviction.
	evictedAt map[types.UID]time.Time
	// lastEvictionAt is the time of the latest eviction in the series.
	lastEvictionAt time.Time
	// originalReplicas is how many pods the workload wanted when the series began. If that is unknown, it is how many pods the workload had.
	originalReplicas int
	// originallyUnavailable is how many replicas were already unavailable when the series began.
	originallyUnavailable int
	// inherited counts the successors that were missing when the Drainer took the series over from an earlier Drainer.
	inherited int
	// timeout is how long the successors may take to become available, once no evicted pod is in their way.
	timeout time.Duration
	// failsAt is when that time ends. It is zero while an evicted pod is in their way.
	failsAt time.Time
	// isolated is true if a failure of the successors is no sign of a cause that other workloads share.
	isolated bool
}

// hasFailed reports whether successors that are still missing have had their time.
func (e *evictionSeries) hasFailed(now time.Time) bool {
	return !e.failsAt.IsZero() && !now.Before(e.failsAt)
}

// addToEvictionSeries records that the evictions of these pods are starting, so that the Drainer expects their successors.
func (w *workloads) addToEvictionSeries(pods []*corev1.Pod) {
	s := w.step
	for _, pod := range pods {
		podInfo := eviction.Of(pod)
		if !podInfo.Serves() {
			continue
		}
		series := s.evictionSeries[podInfo.Workload]
		if series == nil {
			series = w.newEvictionSeries(podInfo.Workload)
			s.evictionSeries[podInfo.Workload] = series
		}
		series.lastEvictionAt = s.now
		series.failsAt = time.Time{}
		series.timeout = w.successorTimeout(pod)
		// Skip the pods that were created during the series. Evicting one lowers the count of available successors, so recording it here
		// would count the loss twice.
		if series.originalPods.Has(pod.UID) {
			series.evictedAt[pod.UID] = s.now
		}
		delete(w.statuses, podInfo.Workload) // the cached status is outdated
	}
}

// successorTimeout returns how long the successor of a pod may take to become available.
func (w *workloads) successorTimeout(pod *corev1.Pod) time.Duration {
	return max(w.step.config.DrainDeadline.Duration, expectedStartup(pod)) + w.minReadyWait(eviction.WorkloadOf(pod))
}

// newEvictionSeries returns a series that begins with the current pods of the workload.
func (w *workloads) newEvictionSeries(workload eviction.Workload) *evictionSeries {
	series := &evictionSeries{originalPods: sets.New[types.UID](), evictedAt: map[types.UID]time.Time{}}
	rollout := w.cluster.RolloutOf(workload)
	staying := int32(0)
	available := 0
	for _, pod := range w.podsOf(workload) {
		series.originalPods.Insert(pod.UID)
		if !isTerminating(pod) && !Released(pod) {
			staying++
		}
		if w.isAvailable(pod, rollout) {
			available++
		}
		if pod.Spec.NodeName != "" && w.isBroken(pod) {
			series.isolated = w.step.mayExcuseAnother() // its pods did not work before the eviction
		}
	}
	series.originalReplicas = int(ptr.Deref(rollout.Replicas, staying))
	series.originallyUnavailable = max(0, series.originalReplicas-available)
	return series
}

// pruneEvictionSeries removes the series that have ended. A series ends when no drain is working on its workload and all successors are
// available. If the workload's desired replicas are unknown, it waits for their creation for at most unknownReplicasTimeout.
func (w *workloads) pruneEvictionSeries() {
	s := w.step
	maps.DeleteFunc(s.evictionSeries, func(workload eviction.Workload, series *evictionSeries) bool {
		neededByDrain := !s.history[workload].lastDrainingAt.IsZero()
		if neededByDrain {
			return false
		}
		replicasUnknown := w.cluster.RolloutOf(workload).Replicas == nil
		isFailedSuccessor := func(pod *corev1.Pod) bool { return !series.originalPods.Has(pod.UID) && !eviction.IsReady(pod) }
		mayBeScaledDown := replicasUnknown && !slices.ContainsFunc(w.podsOf(workload), isFailedSuccessor)
		if mayBeScaledDown && s.now.Sub(series.lastEvictionAt) >= unknownReplicasTimeout {
			return true
		}
		if replicasUnknown && len(w.podsOf(workload)) == 0 {
			return true // the workload was deleted
		}
		status := w.replacementStatusOf(workload)
		if status.missingSuccessors <= 0 && status.availableSuccessors > 0 {
			s.failures.workedAt = timeutil.Latest(s.failures.workedAt, series.lastEvictionAt)
		}
		return status.missingSuccessors <= 0
	})
	clear(w.statuses) // the cached statuses may depend on a removed series
}

// startSuccessorTimeouts sets failsAt in each series whose evicted pods are no longer in the way of their successors.
func (w *workloads) startSuccessorTimeouts() {
	for workload, series := range w.step.evictionSeries {
		isInTheWay := func(pod *corev1.Pod) bool {
			if isTerminating(pod) { // only a ReplicaSet replaces a pod that is still terminating
				return !workload.Replicated() && !w.isBroken(pod)
			}
			_, isEvicted := series.evictedAt[pod.UID]
			return (isEvicted && w.step.evictions.wasAttempted(pod, w.step.now)) || (w.isOnDepartingNode(pod) && !w.outlastsEviction(pod))
		}
		if slices.ContainsFunc(w.podsOf(workload), w.isDeniedByKueue) {
			series.isolated = true // a full queue says nothing about the new nodes
		}
		switch {
		case w.awaitsOnlyProtectedPods(workload):
			series.failsAt = time.Time{}
		case series.failsAt.IsZero() && !slices.ContainsFunc(w.podsOf(workload), isInTheWay):
			series.failsAt = w.step.now.Add(series.timeout)
		}
	}
}

// successorHasFailed reports whether an evicted pod of the workload has had no available successor in time.
func (w *workloads) successorHasFailed(workload eviction.Workload) bool {
	return w.replacementStatusOf(workload).missingSuccessors > 0 && w.step.evictionSeries[workload].hasFailed(w.step.now)
}

// replacementStatus says how well a workload has replaced its evicted pods.
type replacementStatus struct {
	// availableSuccessors counts the available pods that were created after the workload's evictionSeries began.
	availableSuccessors int
	// missingSuccessors counts the evicted pods that have no available successor yet. It is negative if the workload has more available pods
	// than expected.
	missingSuccessors int
	// hasTooFewPods is true if the workload has fewer pods than it wants. It is computed from the cluster alone, so it is still correct after a
	// restart.
	hasTooFewPods bool
	// brokenNewPodNodes lists the node of each broken pod that is newer than all available pods of the workload. It is computed from the
	// cluster alone, so it is still correct after a restart.
	brokenNewPodNodes []string
}

// replacementStatusOf returns the status of a workload, and caches it for the step.
func (w *workloads) replacementStatusOf(workload eviction.Workload) replacementStatus {
	status, cached := w.statuses[workload]
	if !cached {
		status = w.computeReplacementStatus(workload)
		w.statuses[workload] = status
	}
	return status
}

func (w *workloads) computeReplacementStatus(workload eviction.Workload) replacementStatus {
	rollout := w.cluster.RolloutOf(workload)
	existing := int32(0)
	available := sets.New[types.UID]()
	for _, pod := range w.podsOf(workload) {
		// A ReplicaSet replaces a terminating pod at once. For other controllers, such a pod still counts as a replica.
		if !isTerminating(pod) || !workload.Replicated() {
			existing++
		}
		if w.isAvailable(pod, rollout) {
			available.Insert(pod.UID)
		}
	}
	status := replacementStatus{
		hasTooFewPods:     existing < ptr.Deref(rollout.Replicas, 0),
		brokenNewPodNodes: w.findBrokenNewPodNodes(workload, available),
	}
	if series := w.step.evictionSeries[workload]; series != nil {
		status.availableSuccessors, status.missingSuccessors = series.countSuccessors(available, rollout)
	}
	return status
}

// countSuccessors returns how many successors are available, and how many are still missing.
func (e *evictionSeries) countSuccessors(availablePods sets.Set[types.UID], rollout eviction.Rollout) (available, missing int) {
	available = availablePods.Difference(e.originalPods).Len()
	// If an evicted pod is still available, its eviction has failed. It needs no successor.
	evicted := sets.KeySet(e.evictedAt).Difference(availablePods).Len()
	notReplaced := evicted + e.inherited - available

	// A workload that was scaled down needs fewer successors. So cap the result at the number of replicas that have become unavailable
	// since the series began.
	replicas := int(ptr.Deref(rollout.Replicas, int32(e.originalReplicas)))
	newlyUnavailable := replicas - availablePods.Len() - e.originallyUnavailable
	return available, min(notReplaced, newlyUnavailable)
}

// findBrokenNewPodNodes returns the node of each broken pod that is newer than all available pods of the workload. A node appears once per
// pod.
func (w *workloads) findBrokenNewPodNodes(workload eviction.Workload, available sets.Set[types.UID]) (nodes []string) {
	var newestAvailable time.Time
	for _, pod := range w.podsOf(workload) {
		if available.Has(pod.UID) {
			newestAvailable = timeutil.Latest(newestAvailable, pod.CreationTimestamp.Time)
		}
	}
	for _, pod := range w.podsOf(workload) {
		if pod.Spec.NodeName == "" || isTerminating(pod) {
			continue
		}
		if pod.CreationTimestamp.After(newestAvailable) && w.isBroken(pod) {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	return nodes
}

// hasFailingNewPods reports whether at least two of the workload's newest pods are broken. A single broken pod may be a one-off failure. Pods on
// drainedNode do not count, because the drain replaces them anyway.
func (r replacementStatus) hasFailingNewPods(drainedNode string) bool {
	onOtherNodes := filter(r.brokenNewPodNodes, func(node string) bool { return node != drainedNode })
	return len(onOtherNodes) > 1
}
