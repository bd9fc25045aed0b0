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

// A launch counts as stuck only after it has made no progress for settle. No object says that the autoscaler has finished its answer, and Nodes
// and the feed arrive in any order. If a node of the launch has failed and may be replaced, settleAfterFailure applies instead.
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
	l.start = timeutil.Latest(l.start, it.w.QuotaReservedAt)
	if !l.exists() && it.history.phase == phase.Launching {
		l.requests = written // the cache does not show them yet
	}
	if l.exists() {
		l.failed = slices.DeleteFunc(slices.Clone(failed), func(u *fleetv1alpha1.UpcomingNode) bool { return u.CreationTimestamp.Time.Before(l.start) })
	}
	return l
}

// hasActiveLaunch reports whether the workload has a launch that was not seen to fail. A check that is not active has not looked at it.
func (it *waiter) hasActiveLaunch() bool {
	last := it.history.phase
	return it.launch.exists() && (last == phase.Launching || last == phase.Suspended || last == phase.New)
}

// progress is what a launch has reached.
type progress struct {
	// found is how many pods have room, and upcoming how many of them on upcoming nodes.
	found, upcoming int32
	outlook         assess.Outlook
	requests        requestState
	// awaitsDevicesOf is the offering whose first node will show its devices; empty if there is none.
	awaitsDevicesOf string
}

// recordProgress records the progress of a launch, and returns for how long it has not changed. For a launch that is not active, only changes by
// the autoscaler count as progress. Room that becomes free does not.
func (h *history) recordProgress(p progress, isActive bool, now time.Time) time.Duration {
	last := h.progress
	changed := last == nil || p != *last
	byAutoscaler := last != nil &&
		(p.upcoming > last.upcoming || p.outlook != last.outlook || p.requests != last.requests)
	if (isActive && changed) || byAutoscaler {
		h.progressAt = now
	}
	h.progress = &p
	return now.Sub(h.progressAt)
}

// assessIn returns what the workload can get in its assigned flavors, with its launch. It changes only the workload's history.
func (it *waiter) assessIn(world assess.World) assess.Result {
	a := it.assessLaunch(world)
	a.Explain(&it.w, world)
	a.AfterPodsLeave = assess.AfterPodsLeave(&it.w, &a, world)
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
		it.applyLaunchProgress(&a, world.Now)
		collectsExistingNodes := a.Launch == assess.Declined && h.fit.Evidence == collect.OnNodes && h.phase.Collects()
		hasTimeout := !it.alwaysRequests(&a) && !collectsExistingNodes
		if hasTimeout && !world.Now.Before(it.launchEnds()) {
			it.timeOut(&a)
		}
	}
	return a
}

// applyLaunchProgress corrects an assessment by the progress of the launch.
func (it *waiter) applyLaunchProgress(a *assess.Result, now time.Time) {
	p := progress{found: a.Found, upcoming: a.Found - a.Ready, outlook: a.Outlook, requests: it.launch.requests}
	if o := a.AwaitedDevices(); o != nil {
		p.awaitsDevicesOf = o.Name
	}
	stalledFor := it.history.recordProgress(p, it.hasActiveLaunch(), now)
	timeout := it.launch.settleTime(a.Offerings)
	switch need := it.w.NeedsText(); {
	case p.awaitsDevicesOf != "" && (a.Outlook == assess.LaunchFirst || a.Reason == assess.ReasonCapacityShort):
		a.Outlook = assess.LaunchFirst
		a.Reason = assess.ReasonProvisioning
		a.Text = need + "it waits until a node of " + p.awaitsDevicesOf + " shows its devices"
	case a.Reason == assess.ReasonCapacityShort && (it.hasActiveLaunch() || it.history.phase.Defers()) && stalledFor < timeout:
		a.Launch = assess.Settling
		a.Outlook = assess.LaunchFirst
		a.Reason = assess.ReasonProvisioning
		a.Text = need + "its nodes are launched first"
	case a.Outlook == assess.LaunchFirst && a.Found < a.Wanted && p.requests == acknowledged && stalledFor >= settle:
		a.Launch = assess.Declined // the autoscaler knows the stock of each domain, and the limits of the cluster
		a.Outlook = assess.NoCapacity
		a.Reason = assess.ReasonCapacityShort
		a.Text = need + "the autoscaler launches no more nodes for it"
		a.Nodes = nil // others may have the stock that it does not use
	case stalledFor < settle && timeout == 0:
		a.Launch = assess.JustSoldOut
	}
}

// timeOut changes the assessment of a launch that has not got its nodes in time.
func (it *waiter) timeOut(a *assess.Result) {
	a.Outlook = assess.NoCapacity
	a.Reason = assess.ReasonLaunchTimeout
	a.Text = fmt.Sprintf("%sits launch has timed out with Ready nodes for %d of %s", it.w.NeedsText(), a.Ready, describe.Count(a.Wanted, "pod"))
}

// settleTime returns for how long the offerings may lack nodes only because the launch itself has used them. No launch uses up an unknown stock,
// but it may reach a limit.
func (l *launch) settleTime(offerings []*assess.Offering) time.Duration {
	mayBeUsedUp := func(o *assess.Offering) bool {
		isAvailable := o.Count > 0 && o.Availability != fleetv1alpha1.AvailabilityNone
		return o.Stock != fleetv1alpha1.StockUnknown || o.AtLimit() || isAvailable
	}
	isOfOfferings := func(u *fleetv1alpha1.UpcomingNode) bool {
		return slices.ContainsFunc(offerings, func(o *assess.Offering) bool { return o.Template.Yields(u.Spec.Labels) })
	}
	switch {
	case !slices.ContainsFunc(offerings, mayBeUsedUp):
		return 0
	case slices.ContainsFunc(l.failed, isOfOfferings):
		return settleAfterFailure
	}
	return settle
}

// alwaysRequests reports whether the workload requests nodes whatever the stock is, as long as it has quota. In mode Provision the autoscaler
// has to see the demand, as it may take machines from other clusters for it. There are two exceptions. The autoscaler cannot keep a gang whole
// whose nodes come one by one. And a workload that never releases its quota would keep an incomplete set of nodes idle forever.
func (it *waiter) alwaysRequests(a *assess.Result) bool {
	if it.w.Config.Mode != fleetv1alpha1.CapacityCheckProvision || a.OneByOne {
		return false
	}
	return !it.keepsQuota() || a.Outlook >= assess.CertainStock
}

// launchEnds returns when a launch times out, unless the workload always requests nodes. The time that the workload has spent on collecting
// enough existing nodes does not count.
func (it *waiter) launchEnds() time.Time {
	if h := it.history; h.fit.Evidence == collect.OnNodes && h.fit.At.After(it.launch.start) {
		return h.fit.At.Add(it.w.Config.LaunchTimeout.Duration)
	}
	return it.launch.start.Add(it.w.Config.LaunchTimeout.Duration)
}

func (it *item) keepsQuota() bool {
	return it.w.HasPods || it.w.PartialGroup || it.w.KeepsApproval || parentOf(it.object) != ""
}

// stuck reports whether the workload has a launch that gets no more nodes, and that continues because the stock may come back. A launch without
// any nodes ends instead, unless the shortage is not certain yet, or only its requests show the shortage.
func (it *waiter) stuck(a *assess.Result) bool {
	if !a.LacksCapacity() || !a.LaunchMayHelp() || !it.launch.exists() || it.alwaysRequests(a) {
		return false
	}
	return a.Found > 0 || a.Launch == assess.JustSoldOut || a.Launch == assess.Declined || a.Reason == assess.ReasonHintsStale
}
