package pass

import (
	"fmt"
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// A launch has to stand still for settle before it counts as stuck: no object says that the autoscaler has finished its answer, and Nodes are
// in no order with the feed. It is settleAfterFailure if one of its nodes has failed and may be replaced.
const (
	settle             = inflight.Settle
	settleAfterFailure = time.Second
)

// launch is the state of the CapacityRequests of a waiting workload. It is read from them, so it survives a restart.
type launch struct {
	requests requestState
	// start is when the oldest request was written.
	start time.Time
	// failed are the upcoming nodes of the cluster that have failed since the start.
	failed []*fleetv1alpha1.UpcomingNode
}

type requestState int

const (
	noRequests requestState = iota
	written
	// acknowledged: the autoscaler knows all requests.
	acknowledged
)

func (l *launch) exists() bool { return l.requests != noRequests }

// readLaunch reads the requests of a waiting workload. Those that pods have taken over are of an earlier admission.
func (it *waiter) readLaunch(c *cluster, failed []*fleetv1alpha1.UpcomingNode) launch {
	l := launch{start: c.Now}
	for _, cr := range c.Requests[it.w.Key] {
		if cr.Labels[fleetv1alpha1.LabelPodUID] != "" {
			continue
		}
		if cr.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged {
			l.requests = written
		} else if !l.exists() {
			l.requests = acknowledged
		}
		if cr.CreationTimestamp.Time.Before(l.start) {
			l.start = cr.CreationTimestamp.Time
		}
	}
	l.start = timeutil.Latest(l.start, it.w.Reserved)
	if !l.exists() && it.history.phase == phase.Launching {
		l.requests = written // the cache does not show them yet
	}
	if l.exists() {
		l.failed = slices.DeleteFunc(slices.Clone(failed), func(u *fleetv1alpha1.UpcomingNode) bool { return u.CreationTimestamp.Time.Before(l.start) })
	}
	return l
}

// underWay reports whether the workload has a launch that was not seen to fail. A check that is not active has not looked at it.
func (it *waiter) underWay() bool {
	last := it.history.phase
	return it.launch.exists() && (last == phase.Launching || last == phase.Suspended || last == phase.New)
}

// progress is what a launch has reached.
type progress struct {
	// found is how many pods have room, and upcoming how many of them on upcoming nodes.
	found, upcoming int32
	outlook         assess.Outlook
	requests        requestState
	// learns is the hint whose first node is to show its devices; empty if there is none.
	learns string
}

// advance records the progress of a launch, and returns how long it has stood still. Only the autoscaler moves a launch that is stuck: room
// that becomes free does not.
func (h *history) advance(p progress, underWay bool, now time.Time) time.Duration {
	last := h.progress
	changed := last == nil || p != *last
	byAutoscaler := last != nil &&
		(p.upcoming > last.upcoming || p.outlook != last.outlook || p.requests != last.requests)
	if (underWay && changed) || byAutoscaler {
		h.moved = now
	}
	h.progress = &p
	return now.Sub(h.moved)
}

// assessIn returns what the workload can get in its assigned flavors, with its launch. It changes only the workload's history.
func (it *waiter) assessIn(world assess.World) assess.Result {
	a := it.assessLaunch(world)
	a.Explain(&it.w, world)
	a.Afterwards = assess.AfterOthers(&it.w, &a, world)
	return a
}

func (it *waiter) assessLaunch(world assess.World) assess.Result {
	a := assess.WithLaunch(&it.w, world, it.launch.exists())
	h := it.history
	switch {
	case a.Outlook >= assess.CertainStock || a.Outlook == assess.Never:
	case h.phase == phase.TimedOut && world.Now.Sub(h.since) < it.w.Config.LaunchTimeout.Duration:
		// It still has its quota, like an elastic job that grows. A new launch at once would keep the nodes that were to be returned.
		it.timeOut(&a)
	case it.launch.exists():
		it.watchLaunch(&a, world.Now)
		collects := a.Launch == assess.Declined && h.fit.Evidence == collect.OnNodes && h.phase.Collects()
		if !it.standing(&a) && !collects && !world.Now.Before(it.launchEnds()) {
			it.timeOut(&a)
		}
	}
	return a
}

// watchLaunch corrects an assessment by the progress of the launch.
func (it *waiter) watchLaunch(a *assess.Result, now time.Time) {
	p := progress{found: a.Found, upcoming: a.Found - a.Ready, outlook: a.Outlook, requests: it.launch.requests}
	if hint := a.Learning(); hint != nil {
		p.learns = hint.Name
	}
	still := it.history.advance(p, it.underWay(), now)
	patience := it.launch.patience(a.Hints)
	switch need := it.w.Needs(); {
	case p.learns != "" && (a.Outlook == assess.LaunchFirst || a.Reason == assess.ReasonCapacityShort):
		a.Outlook = assess.LaunchFirst
		a.Reason = assess.ReasonProvisioning
		a.Text = need + "it waits until a node of " + p.learns + " shows its devices"
	case a.Reason == assess.ReasonCapacityShort && (it.underWay() || it.history.phase.Defers()) && still < patience:
		a.Launch = assess.Settling
		a.Outlook = assess.LaunchFirst
		a.Reason = assess.ReasonProvisioning
		a.Text = need + "its nodes are launched first"
	case a.Outlook == assess.LaunchFirst && a.Found < a.Wanted && p.requests == acknowledged && still >= settle:
		a.Launch = assess.Declined // the autoscaler knows the stock of each domain, and the limits of the cluster
		a.Outlook = assess.NoCapacity
		a.Reason = assess.ReasonCapacityShort
		a.Text = need + "the autoscaler launches no more nodes for it"
		a.Nodes = nil // others may have the stock that it does not use
	case still < settle && patience == 0:
		a.Launch = assess.JustSoldOut
	}
}

// timeOut changes the assessment of a launch that has not got its nodes in time.
func (it *waiter) timeOut(a *assess.Result) {
	a.Outlook = assess.NoCapacity
	a.Reason = assess.ReasonLaunchTimeout
	a.Text = fmt.Sprintf("%sits launch has timed out with Ready nodes for %d of %s", it.w.Needs(), a.Ready, describe.Count(a.Wanted, "pod"))
}

// patience returns how long the hints have to lack nodes for the launch before that cannot be its own doing. No launch uses up an unknown stock,
// but it may reach a limit.
func (l *launch) patience(hints []*assess.Hint) time.Duration {
	switch {
	case !slices.ContainsFunc(hints, func(h *assess.Hint) bool {
		return h.Stock != fleetv1alpha1.StockUnknown || h.AtLimit() || (h.Count > 0 && h.Availability != fleetv1alpha1.AvailabilityNone)
	}):
		return 0
	case slices.ContainsFunc(l.failed, func(u *fleetv1alpha1.UpcomingNode) bool {
		return slices.ContainsFunc(hints, func(h *assess.Hint) bool { return h.Template.Yields(u.Spec.Labels) })
	}):
		return settleAfterFailure
	}
	return settle
}

// standing reports whether the workload requests nodes whatever the stock is, as long as it has quota. In mode Provision the autoscaler is to
// see the demand, as it may take machines from other clusters for it. But it cannot keep a gang whole whose nodes come one by one.
// The requests of a workload that keeps its quota without end do not stand: they would keep too few nodes idle forever.
func (it *waiter) standing(a *assess.Result) bool {
	return it.w.Config.Mode == fleetv1alpha1.CapacityCheckProvision && !a.OneByOne && (!it.keepsQuota() || a.Outlook >= assess.CertainStock)
}

// launchEnds returns when a launch that is not standing is returned. The time in which the workload has collected nodes that suffice does not count.
func (it *waiter) launchEnds() time.Time {
	if h := it.history; h.fit.Evidence == collect.OnNodes && h.fit.At.After(it.launch.start) {
		return h.fit.At.Add(it.w.Config.LaunchTimeout.Duration)
	}
	return it.launch.start.Add(it.w.Config.LaunchTimeout.Duration)
}

func (it *item) keepsQuota() bool {
	return it.w.HasPods || it.w.PartialGroup || it.w.KeepsApproval || parentOf(it.object) != ""
}

// stuck reports whether the workload has a launch without capacity that keeps its nodes until it ends, as the stock may come back. One that
// has no nodes ends when that is sure, unless only its requests show that it is stuck.
func (it *waiter) stuck(a *assess.Result) bool {
	if !a.Lacks() || !a.LaunchMayHelp() || !it.launch.exists() || it.standing(a) {
		return false
	}
	return a.Found > 0 || a.Launch == assess.JustSoldOut || a.Launch == assess.Declined || a.Reason == assess.ReasonHintsStale
}
