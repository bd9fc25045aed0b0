// Package preemption reads from pods how far a scheduler has come with preempting other pods for them. The scheduler's plugins and the
// manager use it to agree on when such a pod needs a new node. It does no I/O.
//
// Start reading at WaitEnd.
package preemption

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/conditions"
)

const (
	// MaxWait is the longest that a preemption keeps a pod from getting a new node. It counts from the preemption, and not from the
	// pod's first failed attempt, because a pod may have had a scheduling gate for hours.
	MaxWait = time.Minute
	// bindingTime is how long it may take after a victim's grace period until the kubelet has removed the victim, and the scheduler has
	// bound the preemptor.
	bindingTime = 5 * time.Second
)

// A Preemptor is an unschedulable pod that is nominated for a node.
type Preemptor struct {
	// Node is the name of the nominated node.
	Node               string
	priority           int32
	unschedulableSince time.Time
}

// AsPreemptor returns nil unless the pod is unschedulable and nominated for a node. Only its victims show that the nomination comes from a
// preemption.
func AsPreemptor(pod *corev1.Pod) *Preemptor {
	isNominated := pod.Spec.NodeName == "" && pod.Status.NominatedNodeName != ""
	if !isNominated || !conditions.IsUnschedulable(pod) {
		return nil
	}
	return &Preemptor{
		Node:               pod.Status.NominatedNodeName,
		priority:           corev1helpers.PodPriority(pod),
		unschedulableSince: conditions.Unscheduled(pod).LastTransitionTime.Time,
	}
}

// A Victim is a pod that a scheduler has preempted, and that is still stopping.
type Victim struct {
	priority       int32
	preemptedAt    time.Time
	gracePeriodEnd time.Time
}

// AsVictim returns nil unless the pod was preempted and is still stopping.
func AsVictim(pod *corev1.Pod) *Victim {
	if pod.DeletionTimestamp == nil || !conditions.IsPreempted(pod) {
		return nil
	}
	return &Victim{
		priority:       corev1helpers.PodPriority(pod),
		preemptedAt:    conditions.OfPod(pod, corev1.DisruptionTarget).LastTransitionTime.Time,
		gracePeriodEnd: pod.DeletionTimestamp.Time,
	}
}

// IsVictimOf reports whether the pod is a victim that may have been preempted for a pod of this priority.
func IsVictimOf(pod *corev1.Pod, priority int32) bool {
	victim := AsVictim(pod)
	return victim != nil && victim.priority < priority
}

// WaitEnd returns until when the preemptor waits for the victims on its node, and needs no new node. That is a moment after the last grace
// period has ended, or after MaxWait. It returns the zero time if no victim has a lower priority than the preemptor.
func (p *Preemptor) WaitEnd(victims []Victim) time.Time {
	var firstPreemption, lastStop time.Time
	for _, victim := range victims {
		if victim.priority < p.priority {
			firstPreemption = timeutil.Earliest(firstPreemption, victim.preemptedAt)
			lastStop = timeutil.Latest(lastStop, victim.gracePeriodEnd)
		}
	}
	if lastStop.IsZero() {
		return time.Time{}
	}
	// The victims may be older than the preemptor, if they were preempted for another pod.
	start := timeutil.Latest(firstPreemption, p.unschedulableSince)
	return timeutil.Earliest(lastStop.Add(bindingTime), start.Add(MaxWait))
}

// WaitEnd is Preemptor.WaitEnd for a pod and the pods on its nominated node. It returns the zero time if the pod is no preemptor.
func WaitEnd(pod *corev1.Pod, podsOnNode []*corev1.Pod) time.Time {
	preemptor := AsPreemptor(pod)
	if preemptor == nil {
		return time.Time{}
	}
	var victims []Victim
	for _, other := range podsOnNode {
		if victim := AsVictim(other); victim != nil {
			victims = append(victims, *victim)
		}
	}
	return preemptor.WaitEnd(victims)
}

// RoomTakenMessage is what drover-scheduler says about a pod for which it has given up preemption.
//
// The scheduler stores the text in the pod's condition PodScheduled, in the same write that clears the nomination. A restarted scheduler
// finds it there, so the text must not change between releases.
const RoomTakenMessage = "pods of another scheduler took the room that preemption made for this pod, so no more pods are preempted for it"

// RoomTakenKey is in the scheduler's cycle state if preemption was given up for the pod. Its value has no meaning.
const RoomTakenKey = "SharedNodes/roomTaken"

// IsRoomTaken reports whether drover-scheduler has given up preemption for the pod.
func IsRoomTaken(pod *corev1.Pod) bool {
	return strings.Contains(conditions.SchedulerMessage(pod), RoomTakenMessage)
}
