package pass

import (
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// This file has the turn of a workload of the check.

// serveCheck decides about the workload, and adds the actions.
func (t *turn) serveCheck() {
	if t.fallback.leaving[t.w.UID] { // by another of its checks
		return
	}
	d := t.decide()
	if (d.Reason == ReasonTooManyPods && parentOf(t.object) != "") || (t.got.Outlook == assess.Never && t.fallback.neverRuns(t.waiter)) {
		t.deactivateParent(d.Reason, d.Message)
	}
	t.promise(&d)
	if t.revoke(d) {
		t.end()
		return
	}

	var chain []Action
	if d.request != nil {
		chain = append(chain, *d.request)
	} else {
		t.history.refusal = refusal{}
	}
	d = keepQuota(t.item, keepPods(&t.w, d))
	if parentOf(t.object) != "" && d.State == kueue.CheckStateReady && !t.w.Running {
		chain = append(chain, UpdateParent{Variant: t.object, Key: t.w.Key, Check: t.check, Updates: d.Updates})
	}
	t.round.do(append(chain, stateActions(t.round.cluster, t.item, d)...)...)
	t.end()
	if d.State == kueue.CheckStatePending || t.phase == phase.Awaiting {
		t.round.againAt(t.next())
	}
}

func (t *turn) decide() Decision {
	problem := t.round.cluster.check(t.check).Problem
	if a, is := assess.Trivial(&t.w); is && (t.w.Running || problem == "") {
		t.enter(phase.NeedsNoCapacity)
		t.withdraw()
		return Decision{State: kueue.CheckStateReady, Reason: a.Reason, Message: a.Text}
	}
	if problem != "" {
		t.enter(phase.CheckInactive)
		return t.suspend(problem)
	}
	t.assess()
	if d, backsOff := t.backOffVariant(); backsOff {
		t.enter(phase.NeverFits)
		t.withdraw()
		return d
	}
	t.enter(t.examine()...)
	switch {
	case t.yieldsFor != "":
		t.withdraw()
		return yielding(&t.w, &t.got, t.yieldsFor)
	case t.phase == phase.Leaving:
		t.withdraw()
		return t.verdict.move(&t.w)
	case t.phase == phase.Awaiting:
		return t.verdict.stay(t.awaitOtherCheck(), t.world.Now)
	}
	t.pursue()
	d := t.verdict.stay(t.act(), t.world.Now)
	d.start = t.start
	return d
}

// act does what the phase of a workload that stays in its flavors calls for.
func (t *turn) act() Decision {
	a := &t.got
	if a.Outlook < assess.CertainStock {
		a.Text += t.round.cluster.ClaimFailure(t.w.WithClaims())
	}
	if t.phase == phase.Preempting {
		t.enter(phase.NodesReady)
	}
	switch {
	case t.isTooLarge():
		t.withdraw()
		return t.awaitLargerNode()
	case t.phase == phase.Passed, t.phase == phase.Unfit:
		t.withdraw()
		return conclude(&t.w, *a, t.world)
	case t.wantsRequests():
		return t.provision()
	case t.phase.Defers():
		t.keep()
	case a.Reason != assess.ReasonNotAtomic: // then its requests stay, as another offering may be added soon
		t.keep()
		t.withdraw()
	}
	return t.wait(a.Reason, a.Text)
}

// wantsRequests reports whether the workload is to have CapacityRequests.
func (t *turn) wantsRequests() bool {
	a := &t.got
	switch {
	case t.phase == phase.Launching, t.phase == phase.Stuck:
		return true
	case t.phase != phase.Waiting && t.phase != phase.Collecting, t.keepsFreeNodes(), !a.LaunchMayHelp():
		return false
	case t.standing(a):
		return !a.Behind
	}
	// A workload that collects needs no requests to keep nodes, unless only they show that the autoscaler declines.
	return a.Launch == assess.Declined
}

// promise records the nodes of a decision in the ledger, and in the updates for the pods.
func (t *turn) promise(d *Decision) {
	t.round.Ledger.Release(t.w.Key)
	if d.State != kueue.CheckStateReady || t.w.Running {
		return
	}
	if len(d.Nodes) > 0 {
		t.round.Ledger.Promise(ledger.Promise{Key: t.w.Key, Nodes: d.Nodes, Since: t.world.Now})
	}
	holdOptional(&t.w, 0, t.world)
	d.Updates = assess.WritePromise(d.Updates, t.check, &t.w, d.Nodes)
}
