package pass

import (
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// turn is the part of a pass in which one workload with quota gets its phase, and takes its capacity. This file has what the check and the
// class share.
type turn struct {
	*waiter
	round    *round
	fallback *fallback
	// world has what the workload may borrow, too.
	world assess.World
	// got is what it can get in its assigned flavors, and verdict what in the others; nil if they were not considered.
	got     assess.Result
	verdict *verdict
	// yieldsFor is why it leaves the nodes to another variant; empty if it does not.
	yieldsFor string
	start     shownStart
	// victims are evicted for it in this pass.
	victims []*kueue.Workload
	// topsUp: it waits for the nodes of its history's topUp.
	topsUp bool
}

// assess finds what the workload can get.
func (t *turn) assess() {
	t.world = t.backfill()
	t.got = t.assessIn(t.world)
	t.round.cluster.explainUnused(&t.w, &t.got)
}

// examine returns the events that are true of an assessed workload. The table in package phase says which of them applies.
func (t *turn) examine() (events []phase.Event) {
	a := &t.got
	t.yieldsFor = t.fallback.yields(t.waiter)
	if t.yieldsFor != "" && a.Reason == assess.ReasonLaunchTimeout {
		return []phase.Event{phase.LaunchTooLong} // the pause before its next launch has to pass meanwhile
	}
	if t.yieldsFor != "" {
		return []phase.Event{phase.OtherVariantLeads}
	}
	t.verdict = t.fallback.consider(t.waiter, a)
	t.findVictims()

	found := func(e phase.Event, isTrue bool) {
		if isTrue {
			events = append(events, e)
		}
	}
	found(phase.BetterFlavors, t.verdict.moves())
	found(phase.OtherCheckPending, t.awaitsOtherCheck())
	found(phase.CanPreempt, a.Afterwards != nil && a.Afterwards.Reason == assess.ReasonPreempting)
	found(phase.PodsAreLeaving, a.Afterwards != nil && a.Afterwards.Reason == assess.ReasonPodsTerminating)
	found(phase.StockInDoubt, t.defers(a, t.world))
	found(phase.CanCollect, t.canCollect(a, t.world))
	found(phase.NeverFits, a.Outlook == assess.Never)
	found(phase.LaunchTooLong, a.Reason == assess.ReasonLaunchTimeout)
	found(phase.CapacityCertain, a.Outlook >= assess.CertainStock && !t.launch.exists() && !t.standing(a))
	found(phase.CapacityPossible, !a.Lacks())
	found(phase.LaunchStalled, t.stuck(a))
	found(phase.NoCapacity, a.Lacks())
	return events
}

// enter changes the phase for the first of the events that applies.
func (t *turn) enter(events ...phase.Event) { t.phase = t.phase.After(events...) }

// pursue gives the assessment of a workload that stays in its flavors the reason of its phase, and finds its start.
func (t *turn) pursue() {
	a := &t.got
	if t.phase == phase.Preempting || t.phase == phase.Vacating {
		*a = *a.Afterwards
		t.evictVictims()
	} else {
		t.recordLaunch(a, t.world)
	}
	if t.phase == phase.Collecting {
		t.confirmFit()
	}
	if t.phase.Defers() {
		a.Reason = assess.ReasonCapacityShort
		a.Text = t.w.Needs() + doubtedText
	}
	if t.phase.Collects() {
		a.Reason = reasonCollecting
		a.Text += "; it collects nodes as they become free"
	}
	t.foresee()
	if t.topsUp && t.phase == phase.Vacating {
		t.round.wantSpare(t.item, []nodefit.PodSet{t.history.topUp.pods})
	} else if t.keepsFreeNodes() {
		t.keepFreeNodes()
	}
}

// keep takes from the world what a workload without a promise keeps in its phase.
func (t *turn) keep() {
	switch t.phase {
	case phase.Collecting, phase.CollectingDeferred:
		t.collect()
	case phase.Deferred, phase.Vacating, phase.Preempting:
		t.got.Hold(t.world, ledger.Waiting)
	case phase.Launching, phase.Stuck:
		t.got.Hold(t.world, ledger.Launching)
		t.noteLaunch()
		blockQueue(t.check, &t.w, &t.history.fit, &t.got, t.world)
	default:
		blockQueue(t.check, &t.w, &t.history.fit, &t.got, t.world)
	}
	t.guardStart()
}

// end leaves the phase for the next pass.
func (t *turn) end() {
	t.round.histories[t.w.Key] = t.history
	if t.history.phase != t.phase {
		t.history.phase = t.phase
		t.history.since = t.world.Now
	}
}
