package pass

import (
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// entry is one workload with quota while the pass decides about it. The workload gets its phase, and assumes its capacity. This file has the
// steps that the check and the class share.
type entry struct {
	*waiter
	pass     *pass
	fallback *fallback
	// world has what the workload may borrow, too.
	world assess.World
	// assessment is what the workload can get in its assigned flavors. fallbackResult is what it can get in other flavors; nil if these were not
	// considered.
	assessment     assess.Result
	fallbackResult *fallbackResult
	// yieldReason is why it leaves the nodes to another variant; empty if it does not.
	yieldReason string
	start       shownStart
	// victims are evicted for it in this pass.
	victims []*kueue.Workload
	// topsUp: it waits for the nodes of its history's topUp.
	topsUp bool
}

// assess finds what the workload can get.
func (e *entry) assess() {
	e.world = e.backfill()
	e.assessment = e.assessIn(e.world)
	e.pass.cluster.explainUnused(&e.w, &e.assessment)
}

// findEvents returns the events that are true of an assessed workload. The table in package phase says which of them applies.
func (e *entry) findEvents() (events []phase.Event) {
	a := &e.assessment
	e.yieldReason = e.fallback.yields(e.waiter)
	if e.yieldReason != "" && a.Reason == assess.ReasonLaunchTimeout {
		return []phase.Event{phase.LaunchTooLong} // the pause before its next launch has to pass meanwhile
	}
	if e.yieldReason != "" {
		return []phase.Event{phase.OtherVariantLeads}
	}
	e.fallbackResult = e.fallback.consider(e.waiter, a)
	e.findVictims()

	found := func(event phase.Event, isTrue bool) {
		if isTrue {
			events = append(events, event)
		}
	}
	found(phase.BetterFlavors, e.fallbackResult.moves())
	found(phase.OtherCheckPending, e.awaitsOtherCheck())
	found(phase.CanPreempt, a.AfterPodsLeave != nil && a.AfterPodsLeave.Reason == assess.ReasonPreempting)
	found(phase.PodsAreLeaving, a.AfterPodsLeave != nil && a.AfterPodsLeave.Reason == assess.ReasonPodsTerminating)
	found(phase.StockUnconfirmed, e.awaitsConfirmation(a, e.world))
	found(phase.CanCollect, e.canCollect(a, e.world))
	found(phase.NeverFits, a.Outlook == assess.Never)
	found(phase.LaunchTooLong, a.Reason == assess.ReasonLaunchTimeout)
	found(phase.CapacityCertain, a.Outlook >= assess.CertainStock && !e.launch.exists() && !e.alwaysRequests(a))
	found(phase.CapacityPossible, !a.LacksCapacity())
	found(phase.LaunchStalled, e.stuck(a))
	found(phase.NoCapacity, a.LacksCapacity())
	return events
}

// transition changes the phase for the first of the events that applies.
func (e *entry) transition(events ...phase.Event) { e.phase = e.phase.After(events...) }

// applyPhase is called for a workload that stays in its flavors. It gives the assessment the reason of the phase, estimates the start, and adds
// the evictions and the spare requests of the phase.
func (e *entry) applyPhase() {
	a := &e.assessment
	if e.phase == phase.Preempting || e.phase == phase.Vacating {
		*a = *a.AfterPodsLeave
		e.evictVictims()
	} else {
		e.recordLaunch(a, e.world)
	}
	if e.phase == phase.Collecting {
		e.confirmFit()
	}
	if e.phase.Defers() {
		a.Reason = assess.ReasonCapacityShort
		a.Text = e.w.NeedsText() + unconfirmedText
	}
	if e.phase.Collects() {
		a.Reason = reasonCollecting
		a.Text += "; nodes are held for it as they become free"
	}
	e.estimateStart()
	if e.topsUp && e.phase == phase.Vacating {
		e.pass.wantSpare(e.item, []nodefit.PodSet{e.history.topUp.pods})
	} else if e.keepsFreeNodes() {
		e.keepFreeNodes()
	}
}

// assumeForPhase assumes the capacity that a workload without a reservation keeps in its phase.
func (e *entry) assumeForPhase() {
	switch e.phase {
	case phase.Collecting, phase.CollectingDeferred:
		e.collect()
	case phase.Deferred, phase.Vacating, phase.Preempting:
		e.assessment.Assume(e.world, ledger.Waiting)
	case phase.Launching, phase.Stuck:
		e.assessment.Assume(e.world, ledger.Launching)
		e.noteLaunch()
		blockQueue(e.check, &e.w, &e.history.fit, &e.assessment, e.world)
	default:
		blockQueue(e.check, &e.w, &e.history.fit, &e.assessment, e.world)
	}
	e.protectStart()
}

// savePhase saves the phase for the next pass.
func (e *entry) savePhase() {
	e.pass.histories[e.w.Key] = e.history
	if e.history.phase != e.phase {
		e.history.phase = e.phase
		e.history.since = e.world.Now
	}
}
