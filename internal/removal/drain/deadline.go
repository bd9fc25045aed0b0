package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/eviction"
)

const (
	// startingFactor is how many deadlines a drain waits at least for a pod that has a node, and is starting.
	startingFactor = 4
	// longestStart is the longest time to become Ready that counts as a start. A pod that shows more has probably been Ready before.
	longestStart = 4 * time.Hour
)

// stalled reports whether a drain has made no progress for its deadline. Progress is that a pod leaves the node, that one is within its grace period,
// or that another drain evicts a pod of the same workload, as drains take turns.
func (w *workloads) stalled(dr *drain) bool {
	deadline := w.s.config.DrainDeadline.Duration
	if !w.s.reached(dr.advancedAt.Add(deadline)) {
		return false
	}
	advancedAt := dr.advancedAt
	for _, pod := range dr.pods {
		if terminating(pod) {
			advancedAt = timeutil.Latest(advancedAt, pod.DeletionTimestamp.Time)
			continue
		}
		if dr.evictErr != nil && !w.cluster.HasBudget(pod) { // the drain does not wait for its workload
			continue
		}
		workload := eviction.WorkloadOf(pod)
		advancedAt = timeutil.Latest(advancedAt, w.s.history[workload].evictedAt)
		limit := w.startLimit(pod) + w.cluster.RolloutOf(workload).MinReady
		if limit > deadline && slices.ContainsFunc(w.podsOf(workload), func(other *corev1.Pod) bool { return w.starts(other, dr.node.Name, limit) }) {
			deadline = limit
		}
	}
	return w.s.reached(advancedAt.Add(deadline))
}

// startLimit returns how long another pod of a pod's workload may take to become Ready. It may be 50% slower than the pod was.
func (w *workloads) startLimit(pod *corev1.Pod) time.Duration {
	limit := startingFactor * w.s.config.DrainDeadline.Duration
	if pod.Status.StartTime == nil || !eviction.IsReady(pod) {
		return limit
	}
	if took := eviction.ReadySince(pod).Sub(pod.Status.StartTime.Time); took > 0 && took <= longestStart {
		return max(limit, took+took/2)
	}
	return limit
}

// starts reports whether a pod that is younger than the limit is starting on another node than the drained one, or has only just become Ready.
func (w *workloads) starts(pod *corev1.Pod, drained string, limit time.Duration) bool {
	if pod.Spec.NodeName == "" || pod.Spec.NodeName == drained {
		return false
	}
	if terminating(pod) { // its successor may start only afterwards
		return w.s.now.Before(pod.DeletionTimestamp.Add(createdWithin))
	}
	if eviction.IsReady(pod) {
		return w.s.now.Sub(eviction.ReadySince(pod)) < createdWithin+w.cluster.RolloutOf(eviction.WorkloadOf(pod)).MinReady
	}
	return w.s.now.Sub(pod.CreationTimestamp.Time) < limit
}

// detachWithin bounds the wait for the volumes of an empty node. After six minutes, Kubernetes detaches them by force.
const detachWithin = 6 * time.Minute

// detaching reports whether an empty node still has to release the volumes or devices of evicted pods. If its machine were terminated now,
// their successors would wait until its Node is gone.
func (w *workloads) detaching(dr *drain) bool {
	if dr.instruction.Forced || !capacity.IsReady(dr.node) {
		return false
	}
	if !w.holdsVolumes(dr) && !slices.ContainsFunc(w.s.view.PodsOn(dr.node.Name), awaitsKubelet) {
		return false
	}
	dr.detachingSince = timeutil.Earliest(dr.detachingSince, w.s.now)
	return !w.s.reached(dr.detachingSince.Add(detachWithin))
}

// awaitsKubelet reports whether the containers of a deleted pod have stopped, but its kubelet has not removed it. That ends its grace
// period, also if a finalizer keeps the pod.
func awaitsKubelet(pod *corev1.Pod) bool {
	return capacity.IsTerminal(pod) && ptr.Deref(pod.DeletionGracePeriodSeconds, 0) > 0
}

func (w *workloads) holdsVolumes(dr *drain) bool {
	attached := sets.New(w.s.view.Attached(dr.node.Name)...)
	if attached.Len() == 0 {
		return false
	}
	for _, pod := range w.s.view.PodsOn(dr.node.Name) { // the pods of DaemonSets keep theirs
		for i := range pod.Spec.Volumes {
			if name := capacity.ClaimOf(pod, &pod.Spec.Volumes[i]); name != "" && !capacity.IsTerminal(pod) {
				attached.Delete(volumeNameOf(w.cluster, pod.Namespace, name))
			}
		}
	}
	return attached.Len() > 0
}
