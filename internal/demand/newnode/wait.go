// Package newnode has the rules by which a pod waits for a new node instead of preempting pods that would lose work. It does no I/O, and has
// no clock.
//
// The scheduler plugin CapacityRequest begins a wait, and stores its end in the pod's CapacityRequest. The manager adds a condition to that
// request if the autoscaler launches no node for the pod. So a new leader of the scheduler finds all that it needs in the request.
//
// Start reading at Wait. pods.go decides which preemptors may wait and which victims lose work. offerings.go finds the offerings that start
// in time. refusals.go selects the requests that get no node.
package newnode

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Wait is the time in which a pod prefers a new node to a preemption. A pod has at most one Wait in its life.
type Wait struct {
	Until time.Time
	// Refused is true if no node is going to come, which ends the wait early.
	Refused bool
}

// Phase says how far a pod is in its Wait. It only grows.
type Phase int

// The phases, in their order.
const (
	NotBegun Phase = iota
	Waiting
	Over
)

// Begin returns a wait of this length. It ends at a whole second, as the API server stores no fractions.
func Begin(now time.Time, length time.Duration) Wait {
	return Wait{Until: now.Add(length).Add(time.Second - 1).Truncate(time.Second)}
}

// WaitOf returns the wait of a request's pod, if it has begun one. The request may be nil.
func WaitOf(request *fleetv1alpha1.CapacityRequest) (wait Wait, found bool) {
	if request == nil || request.Spec.PreemptAfter == nil {
		return Wait{}, false
	}
	conditions := ptr.Deref(request.Status.Conditions, nil)
	return Wait{
		Until:   request.Spec.PreemptAfter.Time,
		Refused: meta.IsStatusConditionTrue(conditions, fleetv1alpha1.ConditionLaunchRefused),
	}, true
}

// PhaseAt returns Waiting or Over.
func (w Wait) PhaseAt(now time.Time) Phase {
	if w.Refused || !now.Before(w.Until) {
		return Over
	}
	return Waiting
}

// Message tells the pod's owner what the pod waits for. It does not name the victims, which may belong to another tenant.
func (w Wait) Message() string {
	return fmt.Sprintf("the pod waits for a new node until %s, instead of preempting pods that would lose work", w.Until.UTC().Format(time.RFC3339))
}
