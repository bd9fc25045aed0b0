package admission

import (
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/timeline"
)

// progress is what a launch has reached.
type progress struct {
	// found is how many pods have room, and upcoming how many of them on upcoming nodes.
	found, upcoming int32
	// enough: the hints have nodes for the others.
	enough, acknowledged bool
	// learning: a node is to show its devices first.
	learning bool
}

// history is what earlier passes have seen of a waiting workload since it got its quota.
type history struct {
	reserved time.Time
	// reason is that of the last decision, and since is when it was first given.
	reason string
	since  time.Time
	// progress is that of its launch, and moved is when that last changed.
	progress *progress
	moved    time.Time
	// fitted is when it was last seen to fit the nodes that it collects.
	fitted time.Time
	// proven: it was seen to fit existing nodes alone, so it does not depend on the domains of the stock.
	proven bool
	// deferred is that of the last assessment. The autoscaler may launch for its requests meanwhile.
	deferred bool
	// uninvited: the autoscaler may have launched for its requests while no pass had stock for it.
	uninvited bool
	// behind is when its ProvisioningRequest was last withheld to wait for capacity.
	behind time.Time
	// scattered: its launch has given up the domain that its pods prefer.
	scattered bool
	// start is its latest start. scheduled: that follows from time limits. protected: no later workload can delay it.
	start                timeline.Estimate
	scheduled, protected bool
	// firmSince is since when it collects with such a start; zero: it does not. awaited are the nodes on which the start counts.
	firmSince time.Time
	awaited   []string
	// launched is since when all machines of its launch are on their way; zero: they are not.
	launched time.Time
	// backfills: it has got capacity that an earlier workload lends.
	backfills bool
	refusal   refusal
}

// refusal is the error with which the workload's requests were not written, in so many passes in a row.
type refusal struct {
	text  string
	times int
}

// keeps reports whether the workload keeps nodes even without a launch.
func (h *history) keeps() bool {
	return h.deferred || h.reason == reasonCollecting || h.reason == reasonPodsTerminating
}

// advance records the progress of a launch, and returns how long it has stood still. Only the autoscaler moves a launch that is stuck: room
// that becomes free does not.
func (h *history) advance(p progress, underWay bool, now time.Time) time.Duration {
	if last := h.progress; last != nil && p != *last &&
		(underWay || p.upcoming > last.upcoming || p.enough != last.enough || p.acknowledged != last.acknowledged) || last == nil && underWay {
		h.moved = now
	}
	h.progress = &p
	return now.Sub(h.moved)
}

// historyOf returns the history that a workload's status has, for the first pass after a restart.
func historyOf(it *item, now time.Time) *history {
	h := &history{reserved: it.w.Reserved, moved: now}
	cond := apimeta.FindStatusCondition(it.object.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	// Times have whole seconds, so a condition of the same second may be about the flavor that the workload has just left.
	if cond != nil && cond.LastTransitionTime.After(it.w.Reserved) {
		h.reason, h.since, h.moved = cond.Reason, cond.LastTransitionTime.Time, time.Time{}
	}
	if it.w.interrupted {
		h.fitted = it.w.Reserved // it has run, and the lost machine may return to the stock
	}
	if h.reason == reasonCollecting {
		h.fitted, h.proven = now, true
		h.scheduled = timeline.Firm(cond.Message)
	}
	if h.scheduled && it.w.strictQueue == "" {
		h.firmSince = h.since
	}
	return h
}

// waiter is a waiting workload in one pass.
type waiter struct {
	*item
	launch  launch
	history *history
	// old: it has waited long enough to collect.
	old bool
	// away: it only stands for the nodes that the workload collects in flavors that it does not have. The workload has an earlier waiter, too.
	away bool
	// yields: Kueue has preempted it, and the workload for which it may have done so still waits.
	yields bool
	// start describes when it starts; empty if it need not wait.
	start string
	// refusal is that of the last pass. surprised: the write of this pass has had another outcome.
	refusal   refusal
	surprised bool
	// deferred is that of this pass.
	deferred bool
}

// waitersOf returns the waiting workloads of a queue in the order of decision.
func waitersOf(c *cluster, waiting []*item, histories map[string]*history, now time.Time) []*waiter {
	var failed []*fleetv1alpha1.UpcomingNode
	for i := range c.Upcoming {
		if c.Upcoming[i].Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
			failed = append(failed, &c.Upcoming[i])
		}
	}
	out := make([]*waiter, 0, len(waiting))
	for _, it := range waiting {
		w := &waiter{item: it, history: &history{}}
		if !it.resting {
			if w.history = histories[it.w.Key]; w.history == nil || !w.history.reserved.Equal(it.w.Reserved) {
				w.history = historyOf(it, now)
			}
		}
		it.w.scheduled = w.history.scheduled
		w.old = isOld(it, now)
		w.yields = c.yieldsTo(it, waiting, now)
		if out = append(out, w); isAway(c, it, now) {
			out = append(out, &waiter{item: it, history: &history{}, old: true, away: true})
		}
		if it.resting {
			continue
		}
		w.launch = launchOf(c.Requests[it.w.Key], it.w.Reserved, now)
		l := &w.launch
		if l.exists = l.exists || w.history.reason == ReasonProvisioning; l.exists { // the cache may not show the requests yet
			l.failed = slices.DeleteFunc(slices.Clone(failed), func(u *fleetv1alpha1.UpcomingNode) bool { return u.CreationTimestamp.Time.Before(l.start) })
		}
	}
	slices.SortStableFunc(out, byTurn(now))
	return out
}

// launchOf reads the requests of a waiting workload. Those that pods have taken over are of an earlier admission.
func launchOf(requests map[string]*fleetv1alpha1.CapacityRequest, reserved, now time.Time) launch {
	l, unknown := launch{start: now}, false
	for _, cr := range requests {
		if cr.Labels[fleetv1alpha1.LabelPodUID] != "" {
			continue
		}
		l.exists, unknown = true, unknown || cr.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged
		if cr.CreationTimestamp.Time.Before(l.start) {
			l.start = cr.CreationTimestamp.Time
		}
	}
	if l.acknowledged = l.exists && !unknown; l.start.Before(reserved) {
		l.start = reserved
	}
	return l
}
