package pass

import (
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file has the fallback for workloads without quota.

// classConfig is the configuration by which workloads of the ProvisioningRequest class are assessed. The class launches whatever the
// availability is.
var classConfig = fleetv1alpha1.CapacityCheckConfigSpec{
	Mode: fleetv1alpha1.CapacityCheckProvision, MinAvailability: fleetv1alpha1.AvailabilityLow,
}.WithDefaults()

// checkOf returns the check of a course; nil if it was deleted.
func checkOf(c *cluster, of *flavorfallback.Course) *checks.Check {
	if of.Class {
		k := &checks.Check{Object: &kueue.AdmissionCheck{}, Config: classConfig}
		k.Object.Name = of.Check
		return k
	}
	return c.check(of.Check)
}

// readResting returns the workloads without quota for which the fallback looks for capacity: they are restricted to some flavors, are in a
// back-off, or have just ended one. It also returns those whose course has ended.
func readResting(c *cluster) (resting []*item, ended []*kueue.Workload) {
	for _, wl := range workloads.SentBack(c.Workloads) {
		if wl.Annotations[flavorfallback.Annotation] == "" || wl.DeletionTimestamp != nil {
			continue
		}
		is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
		course := c.courseOf(wl)
		k := checkOf(c, &course)
		switch {
		case is(kueue.WorkloadFinished):
		case is(kueue.WorkloadAdmitted), k == nil, c.queues[course.Queue] == nil, course.LocalQueue != wl.Spec.QueueName, workloads.IsStopped(wl), workloads.IsParent(wl):
			ended = append(ended, wl)
		case k.Problem != "", parentOf(wl) != "", workloads.Reserved(wl):
		case course.Move != nil, !workloads.QueuedAgainAt(wl).IsZero(), c.Now.Before(course.Requeued.Add(flavorfallback.Transit)):
			resting = append(resting, restingItem(c, wl, k, course))
		}
	}
	return resting, ended
}

func restingItem(c *cluster, wl *kueue.Workload, k *checks.Check, course flavorfallback.Course) *item {
	it := &item{object: wl, check: course.Check, state: &kueue.AdmissionCheckState{}, course: course, phase: restingPhase(c, wl, &course)}
	it.w = c.workloadIn(wl, k, it.state, &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(course.Queue)}, noChoice)
	return it
}

// restingPhase reads the phase of a workload without quota. The requeueAt of a move is no back-off.
func restingPhase(c *cluster, wl *kueue.Workload, course *flavorfallback.Course) phase.Phase {
	switch due := workloads.QueuedAgainAt(wl); {
	case workloads.IsDormant(wl):
		return phase.Dormant
	case due.After(c.Now), !due.IsZero() && (course.Move == nil || due.After(course.Moved)):
		return phase.BackingOff
	case course.Move != nil:
		return phase.Moving
	}
	return phase.Queued
}

// heldInTransit returns the pods of the workloads that move, in the flavors to which they go.
func heldInTransit(c *cluster, resting []*item, now time.Time) (held []nodefit.Holding) {
	for _, it := range resting {
		if !it.course.InTransit(now) || workloads.InBackoff(it.object, now) {
			continue
		}
		choices := c.choicesIn(it.course.Queue, it).allowed
		if i := slices.IndexFunc(choices, func(to flavors.Choice) bool { return to.Name() == it.course.Move.To }); i >= 0 {
			w := movedTo(c, it, &it.course, choices[i])
			held = append(held, nodefit.Holding{PodSets: w.ForRoom(w.Concerned())})
		}
	}
	return held
}

// rest decides about a workload without quota: one on its way to other flavors, or one in a back-off. The result has the lines of its
// condition. It is a move if other flavors are to be allowed, or if the back-off is to end.
func (f *fallback) rest(it *item) Decision {
	c := it.course
	now := f.world.Now
	o := f.weigh(it, &c)
	paused := it.phase.BacksOff()
	if !paused && barWithoutQuota(it, &c, &o, now) {
		o = f.weigh(it, &c)
	}
	reachable := o
	if c.Ignored() && paused {
		reachable = f.onlyFirst(it, &c, o)
	}
	targets := reachable.open(collect.NoChance)
	if it.phase != phase.Moving {
		targets = reachable.open(collect.Begun) // a back-off also ends a turn at collecting, so only capacity ends it early
	}
	if len(targets) == 0 {
		f.waitsWithoutQuota(it, &reachable)
	}
	f.next = timeutil.Earliest(f.next, now.Add(it.w.Config.CheckPeriod.Duration))
	if paused && c.Move == nil && f.cluster.isStillTooLarge(it) {
		return Decision{Reason: assess.ReasonPodTooLarge, options: o.lines("", nil, "") + "\n" + messages.DormantUntilLargerNode}
	}
	if it.phase == phase.Dormant && len(targets) == 0 {
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, gateText) + "\n" + messages.DormantUntilStock}
	}
	if it.phase == phase.Queued { // Kueue is about to give it quota
		f.next = timeutil.Earliest(f.next, c.Requeued.Add(flavorfallback.Transit))
		if len(targets) > 0 {
			f.keep(targets[0], c.Queue)
		}
		return Decision{}
	}
	if c.InTransit(now) && !paused {
		f.next = timeutil.Earliest(f.next, c.Moved.Add(flavorfallback.Transit))
		if i := slices.IndexFunc(targets, func(o *option) bool { return o.Name() == c.Move.To }); i >= 0 {
			f.keep(targets[i], c.Queue)
			return Decision{}
		}
	}
	return f.redirect(it, c, &o, targets)
}

// barWithoutQuota bars the flavors in which a moving workload has waited for quota in vain, and reports whether its time is over. Only Kueue
// knows whether there is quota to borrow or to preempt. If none comes, the workload gets as long a turn in the other flavors.
func barWithoutQuota(it *item, c *flavorfallback.Course, o *options, now time.Time) bool {
	patience := max(flavorfallback.Transit, it.w.Config.Timeout.Duration)
	if c.Move == nil || it.w.Dispatched || min(now.Sub(c.Moved), now.Sub(it.w.Reserved)) < patience {
		return false
	}
	until := now.Add(patience + Backoff(it.w.Config, int32(c.Moves), func() float64 { return 0 }))
	for _, each := range o.open(collect.NoChance) {
		if flavors.Permits(flavors.Parse(c.Move.Allowed), each.Flavors...) {
			c.NoQuota = flavorfallback.Bar(c.NoQuota, each.Name(), now, until)
		}
	}
	return true
}

// redirect restricts a resting workload to the targets, which ends a back-off. Without targets, it lifts the restriction.
func (f *fallback) redirect(it *item, c flavorfallback.Course, o *options, targets []*option) Decision {
	now := f.world.Now
	paused := it.phase.BacksOff()
	var allowed, wanted string
	if c.Move != nil {
		allowed = c.Move.Allowed
	}
	if len(targets) > 0 {
		wanted = flavors.AnyOf(flavors.Compatible(choicesOf(targets))...)
	}
	switch next := c.NextMove(len(o.all), it.w.Config.CheckPeriod.Duration); {
	case it.w.Dispatched:
		return Decision{}
	case paused && c.Ignored() && wanted == "":
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, gateText)}
	case wanted == allowed && (!paused || wanted == ""):
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, "Kueue has not given it the quota")}
	case wanted != "" && targets[0].inDoubt:
		targets[0].Hold(f.world, ledger.Waiting)
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, doubtedText)}
	case next.After(now) && wanted != "":
		f.next = timeutil.Earliest(f.next, next)
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, "the workload has just moved")}
	}
	d := Decision{State: kueue.CheckStateRetry, Reason: reasonMoving, course: &c}
	if len(targets) == 0 {
		c.MoveTo(it.object, nil, now)
		// Any flavor may be the first to get capacity. A back-off goes on.
		d.options = o.lines("", nil, "")
		d.RequeueAfter = max(0, workloads.QueuedAgainAt(it.object).Sub(now))
		return d
	}
	f.leave(it, &c, targets)
	d.options = o.lines("", targets[0], laterText)
	return d
}

// waitsWithoutQuota keeps the place of a resting workload in a StrictFIFO queue, in the first flavors in which it could start. That
// ends after a turn, as the jobs for whose nodes it waits may never end.
func (f *fallback) waitsWithoutQuota(it *item, o *options) {
	if !collector(&it.w).KeepsPlace(f.world.Now) {
		return
	}
	for _, each := range o.others() {
		if blockQueue(it.check, &each.workload, &collect.Fit{}, &each.Result, f.world) {
			f.schedule.Block(each.workload.ForRoom(each.workload.Concerned()))
			return
		}
	}
}

// onlyFirst returns the options of a workload whose restriction Kueue ignores: the first that has quota.
func (f *fallback) onlyFirst(it *item, c *flavorfallback.Course, o options) options {
	i := slices.IndexFunc(o.all, func(each option) bool { return f.lacksQuota(it, c, each.Choice) == "" })
	if i < 0 {
		return options{}
	}
	return options{all: o.all[i : i+1]}
}
