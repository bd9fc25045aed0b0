package pass

import (
	"cmp"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file describes workloads to package collect, and takes what they collect or borrow.

// collector describes a workload to package collect. Its age counts from its creation, which a back-off does not change. The pause is long
// enough for a back-off to begin. It matters for a workload that has had none since its collection period, such as a variant.
func collector(w *assess.Workload) collect.Workload {
	pause := max(w.Config.BackoffMax.Duration, w.Config.Timeout.Duration) + w.Config.CheckPeriod.Duration
	out := collect.Workload{
		Policy: collect.OfCheck(w.Config.CollectAfter.Duration, pause), Created: timeutil.Earliest(w.QueuedAt, w.QuotaReservedAt),
		Interrupted: w.Interrupted, Basis: w.StartBasis,
	}
	if w.AwaitedCheck != "" {
		out.Shape = collect.Unapproved
	} else if w.HasPods {
		out.Shape = collect.Growth
	} else if !w.HasSeveralPods() {
		out.Shape = collect.SinglePod
	}
	return out
}

// mayCollectNow reports whether the workload may collect now.
func mayCollectNow(w *assess.Workload, state *flavorfallback.State, now time.Time) bool {
	collecting := collector(w)
	collecting.Period = collect.Period{Number: int(w.Retries), Since: timeutil.Earliest(periodStart(w, state), now)} // Kueue's clock may be ahead
	return collecting.CollectsNow(now)
}

// periodStart returns when the workload's collection period began: when it got its quota, unless it has moved since.
func periodStart(w *assess.Workload, state *flavorfallback.State) time.Time {
	if state.Collection != nil {
		return state.Collection.Since
	}
	return w.QuotaReservedAt
}

// wouldFit reports whether the workload fits when the running pods have ended.
func (it *waiter) wouldFit(a *assess.Result, world assess.World) bool {
	return it.history.fit.IsRecent(world.Now) || world.AfterJobsEnd.Of(it.check, &it.w).Suffices(a)
}

// canCollect reports whether the workload lacks capacity, and may collect it in its assigned flavors.
func (it *waiter) canCollect(a *assess.Result, world assess.World) bool {
	if a.Outlook != assess.NoCapacity || a.Reason == assess.ReasonLaunchTimeout || it.w.PodsMissing != "" {
		return false
	}
	return mayCollectNow(&it.w, &it.fallbackState, world.Now) && it.wouldFit(a, world)
}

// chanceOf returns the chance of a workload in its assigned flavors.
func chanceOf(it *waiter, assigned string, a *assess.Result, world assess.World) collect.Chance {
	if a.AfterPodsLeave != nil {
		return collect.NotNeeded
	}
	if !it.canCollect(a, world) {
		return collect.NoChance
	}
	place := placeOf(&it.fallbackState, assigned, a)
	place.Begun = place.Begun || it.history.phase.Collects()
	return place.Chance()
}

// placeOf describes a choice of flavors in which a workload can collect.
func placeOf(state *flavorfallback.State, choice string, a *assess.Result) collect.Place {
	return collect.Place{BehindOthers: a.BehindOthers, Begun: state.CollectsIn(choice), Failed: slices.Contains(state.FailedCollections, choice)}
}

// confirmFit records whether this pass shows that the workload would fit.
func (e *entry) confirmFit() {
	switch prediction := e.world.AfterJobsEnd.Of(e.check, &e.w); {
	case !prediction.Suffices(&e.assessment):
	case prediction.Outlook == assess.RoomOnNodes:
		e.history.fit.Confirm(collect.OnNodes, e.world.Now)
	default:
		e.history.fit.Confirm(collect.WithStock, e.world.Now)
	}
}

// collect assumes all capacity that the workload can use, so that no later workload collects the same nodes. A single pod blocks only the node
// on which it is expected to start.
func (e *entry) collect() {
	a := &e.assessment
	a.LendsUntil = e.history.start.LendsUntil(e.pass.cluster.forbidsBackfill(&e.w))
	a.Assume(e.world, ledger.Waiting)
	if e.w.HasSeveralPods() {
		assess.BlockLacking("", e.check, &e.w, a, e.world)
		return
	}
	e.world.Taken.Block(ledger.Block{Priority: e.w.PodPriority, Nodes: e.history.awaitedNodes, LendsUntil: a.LendsUntil})
	blockQueue(e.check, &e.w, &e.history.fit, a, e.world)
}

// protectStart blocks the nodes and the stock of a gang that has a firm start, while it tries a launch or waits for terminating pods. Otherwise
// a later workload could begin a launch. That workload would come first in the next pass, and would take the collected nodes.
func (e *entry) protectStart() {
	isGangWithFirmStart := !e.history.firmSince.IsZero() && e.w.HasSeveralPods()
	if !isGangWithFirmStart || e.w.StrictQueue != "" {
		return
	}
	triesLaunch := e.assessment.Outlook == assess.LaunchFirst && e.assessment.Found < e.assessment.Wanted
	if !triesLaunch && e.phase != phase.Vacating {
		return
	}
	all := &assess.Result{Lacking: e.w.ConcernedSets()}
	for _, set := range all.Lacking {
		all.Offerings = append(all.Offerings, e.world.Matching(set)...)
	}
	assess.BlockLacking("", e.check, &e.w, all, e.world)
}

// backfill returns the world in which a workload is assessed. That is usually the world of the pass. But a workload without capacity may borrow
// the nodes that earlier workloads collect, if its pods end before these workloads could start. If that gives it capacity, backfill returns a
// world in which these nodes are free.
func (e *entry) backfill() assess.World {
	world := e.world
	e.history.borrowsUntil = time.Time{}
	if !world.Taken.Lends() || e.pass.cluster.forbidsBackfill(&e.w) || e.otherCheck() != "" {
		return world
	}
	if slices.ContainsFunc(e.w.PodSets, func(set assess.PodSet) bool { return set.Spread != nil }) {
		return world // a borrowed node is a copy, which does not show the pods in other domains
	}
	admitted := world.Now.Add(timeline.Admission)
	end := workloads.End(e.object, admitted)
	lent := world
	lent.Taken = world.Taken.EndingBy(end)
	if lent.Taken == world.Taken {
		return world // nothing is lent for long enough
	}
	if assess.WithLaunch(&e.w, world, e.launch.exists()).Outlook > assess.NoCapacity {
		return world // it need not borrow
	}
	a := assess.WithLaunch(&e.w, lent, e.launch.exists())
	if a.Outlook == assess.LaunchFirst {
		ready := cmp.Or(e.history.launchedAt, world.Now).Add(e.launchTime())
		end = workloads.End(e.object, admitted.Add(max(ready.Sub(world.Now), 0)))
		lent.Taken = world.Taken.EndingBy(end)
		a = assess.WithLaunch(&e.w, lent, e.launch.exists())
	}
	if a.LacksCapacity() {
		return world
	}
	e.history.borrowsUntil = end
	return lent
}
