package admission

import (
	"fmt"
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/checks"
	"github.com/drover-sh/drover/kueue/internal/ledger"
)

// The count of a hint, UpcomingNodes and Nodes are separate objects, so for a moment a node may be in none of them. A launch has to stand
// still for settle before it counts as stuck, and for settleAfterFailure if one of its nodes has failed and may be replaced.
const settle, settleAfterFailure = ledger.Settle, time.Second

// launch is the state of the CapacityRequests of a waiting workload. It is read from them, so it survives a restart.
type launch struct {
	exists bool
	// start is when the oldest request was written.
	start time.Time
	// acknowledged: the autoscaler knows all requests.
	acknowledged bool
	// failed are the upcoming nodes of the cluster that have failed since the start.
	failed []*fleetv1alpha1.UpcomingNode
}

// underWay reports whether the workload has a launch that was not seen to fail. A check that is not active has not looked at it.
func (it *waiter) underWay() bool {
	r := it.history.reason
	return it.launch.exists && (r == ReasonProvisioning || r == checks.ReasonBadParameters || r == "")
}

// assess returns what the workload can get in its assigned flavors, with its launch. It changes only the workload's history.
func (it *waiter) assess(world World) assessment {
	a := it.assessLaunch(world)
	a.afterwards = afterOthers(&it.w, &a, world)
	return a
}

func (it *waiter) assessLaunch(world World) assessment {
	a := assessWith(&it.w, world, it.launch.exists)
	h := it.history
	switch {
	case a.outlook >= certainStock || a.never:
		return a
	case h.reason == reasonLaunchTimeout && world.Now.Sub(h.since) < it.w.Config.LaunchTimeout.Duration:
		// It still has its quota, like an elastic job that grows. A new launch at once would keep the nodes that were to be returned.
		a.outlook, a.reason, a.text = noCapacity, reasonLaunchTimeout, it.timedOut(&a)
		return a
	case !it.launch.exists:
		return a
	}
	learned := a.learning()
	still := h.advance(progress{a.found, a.found - a.ready, a.outlook == launchFirst, it.launch.acknowledged, learned != nil}, it.underWay(), world.Now)
	a.unseen = still < settle && it.launch.patience(a.hints) == 0
	switch need := needs(it.w.concerned()[0]); {
	case learned != nil && (a.outlook == launchFirst || a.reason == ReasonCapacityShort):
		a.outlook, a.reason = launchFirst, ReasonProvisioning
		a.text = need + "it waits until a node of " + learned.Name + " shows its devices"
	case a.reason == ReasonCapacityShort && (it.underWay() || h.deferred) && still < it.launch.patience(a.hints):
		a.outlook, a.reason, a.text, a.settling = launchFirst, ReasonProvisioning, need+"its nodes are launched first", true
	case a.outlook == launchFirst && a.found < a.wanted && it.launch.acknowledged && still >= settle:
		// The autoscaler knows the stock of each domain, and the limits of the cluster.
		a.outlook, a.reason, a.text, a.declined = noCapacity, ReasonCapacityShort, need+"the autoscaler launches no more nodes for it", true
		a.nodes = nil // others may have the stock that it does not use
	}
	collects := a.declined && h.proven && h.reason == reasonCollecting
	if !it.standing(&a) && !collects && !world.Now.Before(it.launchEnds()) {
		a.outlook, a.reason, a.text = noCapacity, reasonLaunchTimeout, it.timedOut(&a)
	}
	return a
}

// pursue decides whether a workload that stays in its flavors takes the room of other pods, is deferred, or collects.
func (it *waiter) pursue(a *assessment, world World) {
	if a.afterwards != nil {
		*a = *a.afterwards
		return
	}
	a.deferred = it.defers(a, world)
	it.deferred = a.deferred
	it.recordLaunch(a, world)
	collects := it.history.reason == reasonCollecting
	if a.deferred {
		a.reason = ReasonCapacityShort
		a.text = needs(it.w.concerned()[0]) + doubtedText
	} else {
		collects = it.collects(a, world)
	}
	if collects {
		a.reason = reasonCollecting
		a.text += "; it collects nodes as they become free"
	}
}

// keep takes from the world what a workload without a promise launches or collects. Requests that only show the demand to the autoscaler
// keep nothing.
func (it *waiter) keep(a *assessment, world World) {
	switch {
	case a.reason == reasonCollecting:
		it.collect(a, world)
	case a.deferred, a.reason == reasonPodsTerminating, a.reason == reasonPreempting:
		a.hold(world, ledger.Waiting)
	default:
		if a.outlook != noCapacity || it.stuck(a) {
			a.hold(world, ledger.Launching)
		}
		blockQueue(it.check, &it.w, it.history, a, world)
	}
	it.guardStart(a, world)
}

// timedOut returns the message for a launch that has not got its nodes in time.
func (it *waiter) timedOut(a *assessment) string {
	return fmt.Sprintf("%sits launch has timed out with Ready nodes for %d of %d pods", needs(it.w.concerned()[0]), a.ready, a.wanted)
}

// patience returns how long the hints have to lack nodes for the launch before that cannot be its own doing. No launch uses up an unknown stock.
func (l *launch) patience(hints []*Hint) time.Duration {
	switch {
	case !slices.ContainsFunc(hints, func(h *Hint) bool {
		return h.stock != fleetv1alpha1.StockUnknown || h.Count > 0 && h.Availability != fleetv1alpha1.AvailabilityNone
	}):
		return 0
	case slices.ContainsFunc(l.failed, func(u *fleetv1alpha1.UpcomingNode) bool {
		return slices.ContainsFunc(hints, func(h *Hint) bool { return h.Template.Yields(u.Spec.Labels) })
	}):
		return settleAfterFailure
	}
	return settle
}

// standing reports whether the workload requests nodes whatever the stock is, as long as it has quota. In mode Provision the autoscaler is to
// see the demand, as it may take machines from other clusters for it. But it cannot keep a gang whole whose nodes come one by one.
// An elastic job and a variant keep their quota without end, so their requests do not stand: they would keep too few nodes idle forever.
func (it *waiter) standing(a *assessment) bool {
	keepsQuota := it.w.hasPods || parentOf(it.object) != ""
	return it.w.Config.Mode == fleetv1alpha1.CapacityCheckProvision && !a.oneByOne && (!keepsQuota || a.outlook >= certainStock)
}

// requests reports whether the workload is to have CapacityRequests.
func (it *waiter) requests(a *assessment) bool {
	switch {
	case a.reason == reasonPreempting, a.keepsFreeNodes():
		return false
	case a.outlook >= certainStock:
		return it.launch.exists || it.standing(a)
	case a.outlook == launchFirst:
		return true
	case a.never, a.waitsForClaim(), a.reason == ReasonNotAtomic, a.reason == reasonLaunchTimeout:
		return false
	case it.standing(a):
		return !a.behind
	}
	// A launch that has got stuck keeps its nodes until it ends, as the stock may come back. One that has none ends when that is sure, unless only
	// its requests show that it is stuck. A gang that collects needs no requests to keep nodes.
	return it.launch.exists && (a.declined || a.reason == ReasonHintsStale || (a.found > 0 || a.unseen) && a.reason != reasonCollecting)
}

// launchEnds returns when a launch that is not standing is returned. The time in which the workload has collected nodes that suffice does not count.
func (it *waiter) launchEnds() time.Time {
	if h := it.history; h.proven && h.fitted.After(it.launch.start) {
		return h.fitted.Add(it.w.Config.LaunchTimeout.Duration)
	}
	return it.launch.start.Add(it.w.Config.LaunchTimeout.Duration)
}

// stuck reports whether the workload has a launch without capacity that keeps its nodes until it ends.
func (it *waiter) stuck(a *assessment) bool {
	return a.outlook == noCapacity && it.launch.exists && !it.standing(a) && it.requests(a)
}
