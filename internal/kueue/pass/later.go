package pass

import (
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/collect"
)

// This file finds the writes that can wait, so that a long queue does not delay the admission of other workloads.

// postpone returns the writes for a decision, as a Later if they give no workload capacity.
func postpone(it *item, d Decision, actions []Action) []Action {
	urgency, canWait := urgencyOf(it, d)
	if !canWait || len(actions) == 0 {
		return actions
	}
	if _, reports := actions[len(actions)-1].(Report); reports && urgency == Refresh {
		actions = actions[:len(actions)-1] // an Event is a write, too
	}
	return []Action{it.later(it.w.Key, urgency, actions...)}
}

func (it *item) later(key string, urgency Urgency, actions ...Action) Later {
	queue := it.fallbackState.Queue
	if admission := it.object.Status.Admission; admission != nil {
		queue = string(admission.ClusterQueue)
	}
	return Later{Key: key, Queue: queue, Urgency: urgency, Actions: actions}
}

// urgencyOf reports whether the writes for a decision can wait, and how urgent they are then.
func urgencyOf(it *item, d Decision) (urgency Urgency, canWait bool) {
	if d.State == kueue.CheckStateRetry {
		return BackOff, d.Reason != reasonMoving
	}
	if d.State == kueue.CheckStateReady || d.State == kueue.CheckStateRejected || it.checkState.State == kueue.CheckStateReady {
		return urgency, false
	}
	// The quota that follows the stock and the dispatcher rely on these reasons.
	readByOthers := d.Reason == assess.ReasonProvisioning || d.Reason == assess.ReasonPodsTerminating
	have := apimeta.FindStatusCondition(it.object.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	unexplained := it.checkState.State == kueue.CheckStatePending && it.checkState.Message == ""
	switch {
	case have == nil || have.LastTransitionTime.Time.Before(it.w.QuotaReservedAt) || have.Status == metav1.ConditionTrue || unexplained:
		return FirstReason, !readByOthers
	case have.Reason != d.Reason:
		return NewReason, !readByOthers
	case changesFirmStart(it.object, d.start):
		return NewReason, true
	}
	return Refresh, true
}

// changesFirmStart reports whether a workload gets or loses a start that users may rely on, or whether that start becomes later.
func changesFirmStart(wl *kueue.Workload, start shownStart) bool {
	have := apimeta.FindStatusCondition(wl.Status.Conditions, conditionFirmStart)
	wasFirm := have != nil && have.Status == metav1.ConditionTrue
	isFirm := !start.firmSince.IsZero() && start.protection == collect.Protected
	if wasFirm && isFirm {
		return start.text > have.Message // they differ only in a time, whose format sorts
	}
	return wasFirm != isFirm
}

// requestActions returns the write for a ProvisioningRequest that the pass has decided about.
func (it *item) requestActions() []Action {
	write := WriteRequest{Request: *it.request}
	if it.request.Change == nil {
		return []Action{write}
	}
	key := "request " + it.w.Key
	switch it.request.Change() {
	case booking.NoChange:
		return nil
	case booking.NewReason:
		return []Action{it.later(key, NewReason, write)}
	case booking.NewMessage:
		return []Action{it.later(key, Refresh, write)}
	}
	return []Action{write}
}
