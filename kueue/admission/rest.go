package admission

import (
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/flavors"
	"github.com/drover-sh/drover/kueue/internal/ledger"
)

// rest decides about a workload without quota: one on its way to other flavors, or one in a back-off. The result has the lines of its
// condition. It is a move if other flavors are to be allowed, or if the back-off is to end.
func (f *fallback) rest(it *item) Decision {
	c, now := it.course, f.world.Now
	o, paused := f.weigh(it, &c), it.paused(now)
	if !paused && barWithoutQuota(it, &c, &o, now) {
		o = f.weigh(it, &c)
	}
	reachable := o
	if c.ignored() && paused {
		reachable = f.onlyFirst(it, &c, o)
	}
	targets := reachable.open(noChance)
	if paused || c.Move == nil {
		targets = reachable.open(begun) // a back-off also ends a turn at collecting, so only capacity ends it early
	}
	if len(targets) == 0 {
		f.waitsWithoutQuota(it, &reachable)
	}
	f.next = sooner(f.next, now.Add(it.w.Config.CheckPeriod.Duration))
	if it.dormant && len(targets) == 0 {
		return Decision{Reason: ReasonCapacityShort, options: o.lines("", nil, gateText) + "\n" + dormantText}
	}
	if !paused && c.Move == nil { // Kueue is about to give it quota
		f.next = sooner(f.next, c.Requeued.Add(transit))
		if len(targets) > 0 {
			f.keep(targets[0], c.Queue)
		}
		return Decision{}
	}
	if c.inTransit(now) && !paused {
		f.next = sooner(f.next, c.Moved.Add(transit))
		if i := slices.IndexFunc(targets, func(o *option) bool { return o.Name() == c.Move.To }); i >= 0 {
			f.keep(targets[i], c.Queue)
			return Decision{}
		}
	}
	return f.redirect(it, c, &o, targets)
}

// barWithoutQuota bars the flavors in which a moving workload has waited for quota in vain, and reports whether its time is over. Only Kueue
// knows whether there is quota to borrow or to preempt. If none comes, the workload gets as long a turn in the other flavors.
func barWithoutQuota(it *item, c *course, o *options, now time.Time) bool {
	patience := max(transit, it.w.Config.Timeout.Duration)
	if c.Move == nil || it.w.dispatched || min(now.Sub(c.Moved), now.Sub(it.w.Reserved)) < patience {
		return false
	}
	until := now.Add(patience + Backoff(it.w.Config, int32(c.Moves), func() float64 { return 0 }))
	for _, each := range o.open(noChance) {
		if flavors.Permits(flavors.Parse(c.Move.Allowed), each.Flavors...) {
			c.NoQuota = bar(c.NoQuota, each.Name(), now, until)
		}
	}
	return true
}

// redirect restricts a resting workload to the targets, which ends a back-off. Without targets, it lifts the restriction.
func (f *fallback) redirect(it *item, c course, o *options, targets []*option) Decision {
	now := f.world.Now
	paused := it.paused(now)
	var allowed, wanted string
	if c.Move != nil {
		allowed = c.Move.Allowed
	}
	if len(targets) > 0 {
		wanted = flavors.AnyOf(flavors.Compatible(choicesOf(targets))...)
	}
	switch next := c.nextMove(len(o.all), it.w.Config.CheckPeriod.Duration); {
	case it.w.dispatched:
		return Decision{}
	case paused && c.ignored() && wanted == "":
		return Decision{Reason: ReasonCapacityShort, options: o.lines("", nil, gateText)}
	case wanted == allowed && (!paused || wanted == ""):
		return Decision{Reason: ReasonCapacityShort, options: o.lines("", nil, "Kueue has not given it the quota")}
	case wanted != "" && targets[0].deferred:
		targets[0].hold(f.world, ledger.Waiting)
		return Decision{Reason: ReasonCapacityShort, options: o.lines("", nil, doubtedText)}
	case next.After(now) && wanted != "":
		f.next = sooner(f.next, next)
		return Decision{Reason: ReasonCapacityShort, options: o.lines("", nil, "the workload has just moved")}
	}
	d := Decision{State: kueue.CheckStateRetry, Reason: reasonMoving, course: &c}
	if len(targets) == 0 {
		c.moveTo(it.object, nil, now)
		// Any flavor may be the first to get capacity. A back-off goes on.
		d.options, d.RequeueAfter = o.lines("", nil, ""), max(0, queuedAgainAt(it.object).Sub(now))
		return d
	}
	f.leave(it, &c, targets)
	d.options = o.lines("", targets[0], laterText)
	return d
}

// waitsWithoutQuota keeps the place of a resting workload in a StrictFIFO queue, in the first flavors in which it could start. That
// ends after a turn, as the jobs for whose nodes it waits may never end.
func (f *fallback) waitsWithoutQuota(it *item, o *options) {
	if f.world.Now.Sub(it.w.Queued) >= firstTurn {
		return
	}
	for _, each := range o.others() {
		if blockQueue(it.check, each.workload, &history{}, &each.assessment, f.world) {
			return
		}
	}
}

// onlyFirst returns the options of a workload whose restriction Kueue ignores: the first that has quota.
func (f *fallback) onlyFirst(it *item, c *course, o options) options {
	i := slices.IndexFunc(o.all, func(each option) bool { return f.lacksQuota(it, c, each.Choice) == "" })
	if i < 0 {
		return options{}
	}
	return options{all: o.all[i : i+1]}
}
