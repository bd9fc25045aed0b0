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

// checkOf returns the check that a fallback state names; nil if it was deleted.
func checkOf(c *cluster, state *flavorfallback.State) *checks.Check {
	if state.Class {
		k := &checks.Check{Object: &kueue.AdmissionCheck{}, Config: classConfig}
		k.Object.Name = state.Check
		return k
	}
	return c.check(state.Check)
}

// readWithoutQuota returns the workloads without quota for which the fallback looks for capacity: they are restricted to some flavors, are in a
// back-off, or have just ended one. It also returns the workloads whose fallback state is no longer needed.
func readWithoutQuota(c *cluster) (withoutQuota []*item, ended []*kueue.Workload) {
	for _, wl := range workloads.SentBack(c.Workloads) {
		if wl.Annotations[flavorfallback.Annotation] == "" || wl.DeletionTimestamp != nil {
			continue
		}
		is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
		fallbackState := c.fallbackStateOf(wl)
		k := checkOf(c, &fallbackState)
		isOutdated := k == nil || c.queues[fallbackState.Queue] == nil || fallbackState.LocalQueue != wl.Spec.QueueName
		wasJustRequeued := c.Now.Before(fallbackState.Requeued.Add(flavorfallback.TransitTimeout))
		switch {
		case is(kueue.WorkloadFinished):
		case is(kueue.WorkloadAdmitted), workloads.IsStopped(wl), workloads.IsParent(wl), isOutdated:
			ended = append(ended, wl)
		case k.Problem != "", parentOf(wl) != "", workloads.HasActiveQuota(wl): // the fallback has nothing to decide
		case fallbackState.Move != nil, !workloads.QueuedAgainAt(wl).IsZero(), wasJustRequeued:
			withoutQuota = append(withoutQuota, itemWithoutQuota(c, wl, k, fallbackState))
		}
	}
	return withoutQuota, ended
}

func itemWithoutQuota(c *cluster, wl *kueue.Workload, k *checks.Check, fallbackState flavorfallback.State) *item {
	it := &item{object: wl, check: fallbackState.Check, checkState: &kueue.AdmissionCheckState{}, fallbackState: fallbackState, phase: phaseWithoutQuota(c, wl, &fallbackState)}
	it.w = c.workloadIn(wl, k, it.checkState, &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(fallbackState.Queue)}, noChoice)
	return it
}

// phaseWithoutQuota reads the phase of a workload without quota. The requeueAt of a move is no back-off.
func phaseWithoutQuota(c *cluster, wl *kueue.Workload, fallbackState *flavorfallback.State) phase.Phase {
	switch due := workloads.QueuedAgainAt(wl); {
	case workloads.IsInadmissible(wl):
		return phase.Inadmissible
	case due.After(c.Now), !due.IsZero() && (fallbackState.Move == nil || due.After(fallbackState.Moved)):
		return phase.BackingOff
	case fallbackState.Move != nil:
		return phase.Moving
	}
	return phase.Queued
}

// reservedInTransit returns the pods of the workloads that move, in the flavors to which they go.
func reservedInTransit(c *cluster, withoutQuota []*item, now time.Time) (reserved []nodefit.ReservedRoom) {
	for _, it := range withoutQuota {
		if !it.fallbackState.InTransit(now) || workloads.InBackoff(it.object, now) {
			continue
		}
		choices := c.choicesIn(it.fallbackState.Queue, it).allowed
		if i := slices.IndexFunc(choices, func(to flavors.Choice) bool { return to.Name() == it.fallbackState.Move.To }); i >= 0 {
			w := movedTo(c, it, &it.fallbackState, choices[i])
			reserved = append(reserved, nodefit.ReservedRoom{PodSets: w.ForRoom(w.ConcernedSets())})
		}
	}
	return reserved
}

// decideWithoutQuota decides about a workload that is on its way to other flavors, or is in a back-off. The result has the lines of its
// condition. It is a move if other flavors are to be allowed, or if the back-off is to end.
func (f *fallback) decideWithoutQuota(it *item) Decision {
	state := it.fallbackState
	now := f.world.Now
	o := f.assessFlavors(it, &state)
	backsOff := it.phase.BacksOff()
	if !backsOff && excludeFlavorsWithoutQuota(it, &state, &o, now) {
		o = f.assessFlavors(it, &state)
	}
	reachable := o
	if state.Ignored() && backsOff {
		reachable = f.onlyFirst(it, &state, o)
	}
	targets := reachable.targets(collect.NoChance)
	if it.phase != phase.Moving {
		targets = reachable.targets(collect.Begun) // a back-off also ends a collection period, so only capacity ends it early
	}
	if len(targets) == 0 {
		f.keepPlaceInQueue(it, &reachable)
	}
	f.next = timeutil.Earliest(f.next, now.Add(it.w.Config.CheckPeriod.Duration))
	if backsOff && state.Move == nil && f.cluster.isStillTooLarge(it) {
		return Decision{Reason: assess.ReasonPodTooLarge, options: o.lines("", nil, "") + "\n" + messages.InadmissibleUntilLargerNode}
	}
	if it.phase == phase.Inadmissible && len(targets) == 0 {
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, gateText) + "\n" + messages.InadmissibleUntilStock}
	}
	if it.phase == phase.Queued { // Kueue is about to give it quota
		f.next = timeutil.Earliest(f.next, state.Requeued.Add(flavorfallback.TransitTimeout))
		if len(targets) > 0 {
			f.assume(targets[0], state.Queue)
		}
		return Decision{}
	}
	if state.InTransit(now) && !backsOff {
		f.next = timeutil.Earliest(f.next, state.Moved.Add(flavorfallback.TransitTimeout))
		if i := slices.IndexFunc(targets, func(o *option) bool { return o.Name() == state.Move.To }); i >= 0 {
			f.assume(targets[i], state.Queue)
			return Decision{}
		}
	}
	return f.redirect(it, state, &o, targets)
}

// excludeFlavorsWithoutQuota excludes the flavors in which a moving workload has waited too long for quota, and reports whether it has waited
// that long. Only Kueue knows whether there is quota to borrow or to preempt. If none comes, the workload gets the same time in the other
// flavors.
func excludeFlavorsWithoutQuota(it *item, state *flavorfallback.State, o *options, now time.Time) bool {
	timeout := max(flavorfallback.TransitTimeout, it.w.Config.Timeout.Duration)
	if state.Move == nil || it.w.Dispatched || min(now.Sub(state.Moved), now.Sub(it.w.QuotaReservedAt)) < timeout {
		return false
	}
	until := now.Add(timeout + Backoff(it.w.Config, int32(state.Moves), func() float64 { return 0 }))
	for _, each := range o.targets(collect.NoChance) {
		if flavors.Permits(flavors.Parse(state.Move.Allowed), each.Flavors...) {
			state.NoQuota = flavorfallback.Exclude(state.NoQuota, each.Name(), now, until)
		}
	}
	return true
}

// redirect restricts a workload without quota to the targets, which ends a back-off. Without targets, it lifts the restriction.
func (f *fallback) redirect(it *item, state flavorfallback.State, o *options, targets []*option) Decision {
	now := f.world.Now
	backsOff := it.phase.BacksOff()
	var allowed, wanted string
	if state.Move != nil {
		allowed = state.Move.Allowed
	}
	if len(targets) > 0 {
		wanted = flavors.AnyOf(flavors.Compatible(choicesOf(targets))...)
	}
	switch next := state.NextMove(len(o.all), it.w.Config.CheckPeriod.Duration); {
	case it.w.Dispatched:
		return Decision{}
	case backsOff && state.Ignored() && wanted == "":
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, gateText)}
	case wanted == allowed && (!backsOff || wanted == ""):
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, "Kueue has not given it the quota")}
	case wanted != "" && targets[0].unconfirmed:
		targets[0].Assume(f.world, ledger.Waiting)
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, unconfirmedText)}
	case next.After(now) && wanted != "":
		f.next = timeutil.Earliest(f.next, next)
		return Decision{Reason: assess.ReasonCapacityShort, options: o.lines("", nil, "the workload has just moved")}
	}
	d := Decision{State: kueue.CheckStateRetry, Reason: reasonMoving, fallbackState: &state}
	if len(targets) == 0 {
		state.MoveTo(it.object, nil, now)
		// Any flavor may be the first to get capacity. A back-off goes on.
		d.options = o.lines("", nil, "")
		d.RequeueAfter = max(0, workloads.QueuedAgainAt(it.object).Sub(now))
		return d
	}
	f.leave(it, &state, targets)
	d.options = o.lines("", targets[0], laterText)
	return d
}

// keepPlaceInQueue keeps the place of a workload without quota in a StrictFIFO queue, in the first flavors in which it could start. That ends
// after one collection period, as the jobs for whose nodes it waits may never end.
func (f *fallback) keepPlaceInQueue(it *item, o *options) {
	if !collector(&it.w).KeepsPlace(f.world.Now) {
		return
	}
	for _, each := range o.others() {
		if blockQueue(it.check, &each.workload, &collect.Fit{}, &each.Result, f.world) {
			f.schedule.Block(each.workload.ForRoom(each.workload.ConcernedSets()))
			return
		}
	}
}

// onlyFirst returns the options of a workload whose restriction Kueue ignores: the first that has quota.
func (f *fallback) onlyFirst(it *item, state *flavorfallback.State, o options) options {
	i := slices.IndexFunc(o.all, func(each option) bool { return f.lacksQuota(it, state, each.Choice) == "" })
	if i < 0 {
		return options{}
	}
	return options{all: o.all[i : i+1]}
}
