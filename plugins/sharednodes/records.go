package sharednodes

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// preemptionRecord is what the tracker knows about preemption for one pod.
type preemptionRecord struct {
	// since is the start of the pod's last failed attempt without a nomination. Only such an attempt preempts a first set of pods.
	since time.Time
	// node is the last node for which the pod was nominated since then. It stays if the scheduler clears the nomination, as it does when it
	// rejects a gang.
	node string
	// hasVictims is true if pods were preempted on that node. The scheduler also nominates a pod that waits for its volumes or its gang.
	hasVictims bool
	// roomTaken is true if other schedulers' pods have taken the room that was made for the pod.
	roomTaken bool
}

// preemptionOf returns the record of a pod that has failed.
func (t *tracker) preemptionOf(pod *corev1.Pod) preemptionRecord {
	t.mu.Lock()
	defer t.mu.Unlock()
	record := t.records[pod.UID]
	if record == nil {
		// An earlier leader may have preempted for the pod, at any time since its first failure.
		record = &preemptionRecord{
			since:      lastScheduledTransition(pod),
			hasVictims: preemption.AsPreemptor(pod) != nil,
			roomTaken:  preemption.IsRoomTaken(pod),
		}
	}
	record.node = cmp.Or(pod.Status.NominatedNodeName, record.node)
	if t.lastVictimAt[record.node].After(record.since) {
		record.hasVictims = true
	}
	if t.isPending(pod) {
		t.records[pod.UID] = record
	}
	return *record
}

// recordFailure records a failed attempt that may go on to preempt pods. start is zero if the attempt has ended before this plugin's PreFilter.
func (t *tracker) recordFailure(pod *corev1.Pod, start time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	mayPreemptFirstSet := pod.Status.NominatedNodeName == "" && !start.IsZero()
	if mayPreemptFirstSet && t.records[pod.UID] != nil {
		t.records[pod.UID] = &preemptionRecord{since: start}
	}
}

// recordRoomTaken records that no more pods may be preempted for the pod.
func (t *tracker) recordRoomTaken(uid types.UID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if record := t.records[uid]; record != nil {
		record.roomTaken = true
	}
}

// isBoundByOtherSince reports whether another scheduler has bound the pod at the given time or later.
func (t *tracker) isBoundByOtherSince(pod *corev1.Pod, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.profiles.Has(pod.Spec.SchedulerName) {
		return false
	}
	if boundAt, seen := t.boundAt[pod.UID]; seen {
		return !boundAt.Before(since)
	}
	return !lastScheduledTransition(pod).Before(since.Truncate(time.Second))
}

// lastScheduledTransition returns when the pod was bound or, if it is pending, when it first failed. It is zero if neither is known.
func lastScheduledTransition(pod *corev1.Pod) time.Time {
	if c := conditions.OfPod(pod, corev1.PodScheduled); c != nil {
		return c.LastTransitionTime.Time
	}
	return time.Time{}
}
