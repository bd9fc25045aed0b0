package admission

import (
	"fmt"
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// settle is how long a launch has to stand still before it counts as failed. The count of a hint, UpcomingNodes and Nodes are separate
// objects, so for a moment a node may be in none of them.
const settle = 5 * time.Second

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
	return it.launch.exists && (r == ReasonProvisioning || r == reasonBadParameters || r == "")
}

// assess returns what the workload can get in its assigned flavors, with its launch. It changes only the workload's history.
func (it *waiter) assess(world World) assessment {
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
	if p := (progress{a.found, a.outlook == launchFirst, it.launch.acknowledged}); p != h.progress {
		h.progress, h.moved = p, world.Now
	}
	settled := world.Now.Sub(h.moved) >= settle
	switch need := needs(it.w.concerned()[0]); {
	case a.reason == ReasonCapacityShort && it.underWay() && !settled && !it.launch.soldOut(a.hints):
		a.outlook, a.reason, a.text = launchFirst, ReasonProvisioning, need+"its nodes are launched first"
	case a.outlook == launchFirst && a.found < a.wanted && it.launch.acknowledged && settled:
		// The autoscaler knows the stock of each domain, and the limits of the cluster.
		a.outlook, a.reason, a.text, a.declined = noCapacity, ReasonCapacityShort, need+"the autoscaler launches no more nodes for it", true
	}
	if !it.standing(&a) && !world.Now.Before(it.launchEnds()) {
		a.outlook, a.reason, a.text = noCapacity, reasonLaunchTimeout, it.timedOut(&a)
	}
	return a
}

// timedOut returns the message for a launch that has not got its nodes in time.
func (it *waiter) timedOut(a *assessment) string {
	return fmt.Sprintf("%sits launch has timed out with Ready nodes for %d of %d pods", needs(it.w.concerned()[0]), a.ready, a.wanted)
}

// soldOut reports whether it is known at once that the hints have too few nodes, and that this is not the launch's own doing: one of
// their nodes has failed, or they are all unknown stock that has run out.
func (l *launch) soldOut(hints []*Hint) bool {
	if slices.ContainsFunc(l.failed, func(u *fleetv1alpha1.UpcomingNode) bool {
		return slices.ContainsFunc(hints, func(h *Hint) bool { return h.Template.Yields(u.Spec.Labels) })
	}) {
		return true
	}
	return !slices.ContainsFunc(hints, func(h *Hint) bool {
		return h.stock != fleetv1alpha1.StockUnknown || h.Count > 0 && h.Availability != fleetv1alpha1.AvailabilityNone
	})
}

// standing reports whether the workload requests nodes whatever the stock is, as long as it has quota. In mode Provision the autoscaler is to
// see the demand, as it may take machines from other clusters for it. But it cannot keep a gang whole whose nodes come one by one.
func (it *waiter) standing(a *assessment) bool {
	return it.w.Config.Mode == fleetv1alpha1.CapacityCheckProvision && !a.oneByOne
}

// requests reports whether the workload is to have CapacityRequests.
func (it *waiter) requests(a *assessment) bool {
	switch {
	case a.outlook >= certainStock:
		return it.launch.exists || it.standing(a)
	case a.outlook == launchFirst:
		return true
	case a.never, a.reason == ReasonNotAtomic, a.reason == reasonLaunchTimeout:
		return false
	case it.standing(a):
		return !a.behind
	}
	// A launch that has got stuck keeps its nodes until it ends, as the stock may come back. One that has none ends at once, unless only its
	// requests show that it is stuck. A gang that collects needs no requests to keep nodes.
	return it.launch.exists && (a.declined || a.reason == ReasonHintsStale || a.found > 0 && a.reason != reasonCollecting)
}

// suspend returns the decision while the check has a problem. A launch goes on and keeps its nodes, so that nothing is lost if the problem
// is mended in time.
func (it *waiter) suspend(world World, problem string) Decision {
	why := "the admission check is not active: " + problem
	if !it.launch.exists || !world.Now.Before(it.launchEnds()) {
		return wait(&it.w, world, reasonBadParameters, why)
	}
	a := assessWith(&it.w, world, true)
	a.hold(world)
	return pending(&it.w, reasonBadParameters, why)
}

// launchEnds returns when a launch that is not standing is returned.
func (it *waiter) launchEnds() time.Time {
	return it.launch.start.Add(it.w.Config.LaunchTimeout.Duration)
}

// wait returns Pending for a workload that has to wait, or Retry when its time is over. requested is whether it keeps CapacityRequests.
func (it *waiter) wait(a *assessment, world World, requested bool, why string) Decision {
	w, limit := &it.w, it.w.Config.LaunchTimeout.Duration
	switch {
	case a.reason == reasonLaunchTimeout:
		return retry(w, world, a.reason, why, limit)
	case a.reason == reasonCollecting, requested && !it.standing(a):
		return pending(w, a.reason, why)
	}
	since := world.Now
	if it.history.reason == ReasonProvisioning {
		since = it.history.since
	}
	// The timeout applies, unless it leaves no time for the launch: it is 0s, or the workload has spent it on collecting.
	if a.reason == ReasonProvisioning && (w.Config.Timeout.Duration == 0 || w.mayCollect(since)) && world.Now.Sub(since) < limit {
		return pending(w, a.reason, why)
	}
	return wait(w, world, a.reason, why)
}

// next returns when the decision about a Pending workload may change without an event.
func (it *waiter) next(world World) (next time.Time) {
	w := &it.w
	times := []time.Time{world.Now.Add(w.Config.CheckPeriod.Duration), w.Reserved.Add(w.Config.Timeout.Duration), world.hintsCompleteAt(), w.collectsFrom()}
	if it.launch.exists || it.history.reason == ReasonProvisioning {
		times = append(times, it.launchEnds(), it.history.moved.Add(settle))
	}
	for _, t := range times {
		if t.After(world.Now) {
			next = sooner(next, t)
		}
	}
	return next
}
