package pass

import (
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// This file decides about a workload that waits for the admission check.

// processCheck decides about the workload, and adds the actions.
func (e *entry) processCheck() {
	if e.fallback.leaving[e.w.UID] { // by another of its checks
		return
	}
	d := e.decide()
	isOversizedVariant := d.Reason == ReasonTooManyPods && parentOf(e.object) != ""
	if isOversizedVariant || e.noVariantCanRun() {
		e.deactivateParent(d.Reason, d.Message)
	}
	e.reserve(&d)
	if e.revoke(d) {
		e.savePhase()
		return
	}

	var chain []Action
	if d.request != nil {
		chain = append(chain, *d.request)
	} else {
		e.history.refusal = refusal{}
	}
	d = keepQuota(e.item, keepPods(&e.w, d))
	if parentOf(e.object) != "" && d.State == kueue.CheckStateReady && !e.w.Running {
		chain = append(chain, UpdateParent{Variant: e.object, Key: e.w.Key, Check: e.check, Updates: d.Updates})
	}
	e.pass.addChain(append(chain, checkActions(e.pass.cluster, e.item, d)...)...)
	e.savePhase()
	if d.State == kueue.CheckStatePending || e.phase == phase.Awaiting {
		e.pass.requeueAt(e.nextDeadline())
	}
}

func (e *entry) decide() Decision {
	problem := e.pass.cluster.check(e.check).Problem
	if a, is := assess.WithoutCapacityNeeds(&e.w); is && (e.w.Running || problem == "") {
		e.transition(phase.NeedsNoCapacity)
		e.withdraw()
		return Decision{State: kueue.CheckStateReady, Reason: a.Reason, Message: a.Text}
	}
	if problem != "" {
		e.transition(phase.CheckInactive)
		return e.suspend(problem)
	}
	e.assess()
	if d, backsOff := e.backOffVariant(); backsOff {
		e.transition(phase.NeverFits)
		e.withdraw()
		return d
	}
	e.transition(e.findEvents()...)
	switch {
	case e.yieldReason != "":
		e.withdraw()
		return yielding(&e.w, &e.assessment, e.yieldReason)
	case e.phase == phase.Leaving:
		e.withdraw()
		return e.fallbackResult.move(&e.w)
	case e.phase == phase.Awaiting:
		return e.fallbackResult.stay(e.awaitOtherCheck(), e.world.Now)
	}
	e.applyPhase()
	d := e.fallbackResult.stay(e.act(), e.world.Now)
	d.start = e.start
	return d
}

// act returns the decision for a workload that stays in its flavors, and adds the actions of its phase.
func (e *entry) act() Decision {
	a := &e.assessment
	if a.Outlook < assess.CertainStock {
		a.Text += e.pass.cluster.ClaimFailure(e.w.WithClaims())
	}
	if e.phase == phase.Preempting {
		e.transition(phase.NodesReady)
	}
	switch {
	case e.isTooLarge():
		e.withdraw()
		return e.awaitLargerNode()
	case e.phase == phase.Passed, e.phase == phase.Unfit:
		e.withdraw()
		return decideWithoutRequests(&e.w, *a, e.world)
	case e.wantsRequests():
		return e.provision()
	case e.phase.Defers():
		e.assumeForPhase()
	case a.Reason != assess.ReasonNotAtomic: // then its requests stay, as another offering may be added soon
		e.assumeForPhase()
		e.withdraw()
	}
	return e.wait(a.Reason, a.Text)
}

// wantsRequests reports whether the workload is to have CapacityRequests.
func (e *entry) wantsRequests() bool {
	a := &e.assessment
	switch {
	case e.phase == phase.Launching, e.phase == phase.Stuck:
		return true
	case e.phase != phase.Waiting && e.phase != phase.Collecting:
		return false
	case e.keepsFreeNodes(), !a.LaunchMayHelp():
		return false
	case e.alwaysRequests(a):
		return !a.BehindOthers
	}
	// A workload that collects needs no requests to keep nodes, unless only they show that the autoscaler declines.
	return a.Launch == assess.Declined
}

// reserve records the nodes of a decision in the ledger, and in the updates for the pods.
func (e *entry) reserve(d *Decision) {
	e.pass.Ledger.Release(e.w.Key)
	if d.State != kueue.CheckStateReady || e.w.Running {
		return
	}
	if len(d.Nodes) > 0 {
		e.pass.Ledger.Reserve(ledger.Reservation{Key: e.w.Key, Nodes: d.Nodes, Since: e.world.Now})
	}
	assumeOptional(&e.w, 0, e.world)
	d.Updates = assess.WriteReservation(d.Updates, e.check, &e.w, d.Nodes)
}
