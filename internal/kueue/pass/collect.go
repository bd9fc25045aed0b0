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

// collector returns a workload for package collect. Its creation counts as its age, which a back-off does not change. One that has had no
// back-off since its turn, like a variant, pauses for long enough to get one.
func collector(w *assess.Workload) collect.Workload {
	pause := max(w.Config.BackoffMax.Duration, w.Config.Timeout.Duration) + w.Config.CheckPeriod.Duration
	out := collect.Workload{
		Policy: collect.OfCheck(w.Config.CollectAfter.Duration, pause), Created: timeutil.Earliest(w.Queued, w.Reserved),
		Interrupted: w.Interrupted, Basis: w.Basis,
	}
	if w.Awaits != "" {
		out.Shape = collect.Unapproved
	} else if w.HasPods {
		out.Shape = collect.Growth
	} else if !w.HasSeveralPods() {
		out.Shape = collect.SinglePod
	}
	return out
}

// hasTurn reports whether the workload may collect now.
func hasTurn(w *assess.Workload, c *flavorfallback.Course, now time.Time) bool {
	k := collector(w)
	k.Turn = collect.Turn{Number: int(w.Retries), Since: timeutil.Earliest(turnSince(w, c), now)} // Kueue's clock may be ahead
	return k.HasTurn(now)
}

// turnSince returns when the workload's turn began: when it got its quota, unless it has moved since.
func turnSince(w *assess.Workload, c *flavorfallback.Course) time.Time {
	if c.Turn != nil {
		return c.Turn.Since
	}
	return w.Reserved
}

// wouldFit reports whether the workload fits when the running pods have ended.
func (it *waiter) wouldFit(a *assess.Result, world assess.World) bool {
	return it.history.fit.Holds(world.Now) || world.Emptied.Of(it.check, &it.w).Suffices(a)
}

// canCollect reports whether the workload lacks capacity, and may collect it in its assigned flavors.
func (it *waiter) canCollect(a *assess.Result, world assess.World) bool {
	if a.Outlook != assess.NoCapacity || a.Reason == assess.ReasonLaunchTimeout || it.w.PodsMissing != "" {
		return false
	}
	return hasTurn(&it.w, &it.course, world.Now) && it.wouldFit(a, world)
}

// chanceOf returns the chance of a workload in its assigned flavors.
func chanceOf(it *waiter, assigned string, a *assess.Result, world assess.World) collect.Chance {
	if a.Afterwards != nil {
		return collect.Needless
	}
	if !it.canCollect(a, world) {
		return collect.NoChance
	}
	place := placeOf(&it.course, assigned, a)
	place.Begun = place.Begun || it.history.phase.Collects()
	return place.Chance()
}

// placeOf describes a choice of flavors in which a workload can collect.
func placeOf(c *flavorfallback.Course, choice string, a *assess.Result) collect.Place {
	return collect.Place{BehindOthers: a.Behind, Begun: c.CollectsIn(choice), TriedInVain: slices.Contains(c.InVain, choice)}
}

// confirmFit records whether this pass shows that the workload would fit.
func (t *turn) confirmFit() {
	switch then := t.world.Emptied.Of(t.check, &t.w); {
	case !then.Suffices(&t.got):
	case then.Outlook == assess.RoomOnNodes:
		t.history.fit.Confirm(collect.OnNodes, t.world.Now)
	default:
		t.history.fit.Confirm(collect.WithStock, t.world.Now)
	}
}

// collect takes from the world all that the workload can use, so that a later one collects none of the same nodes. A single pod takes only
// the node on which its start counts.
func (t *turn) collect() {
	a := &t.got
	a.LendsUntil = t.history.start.LendsUntil(t.round.cluster.forbidsBackfill(&t.w))
	a.Hold(t.world, ledger.Waiting)
	if t.w.HasSeveralPods() {
		assess.CloseIn("", t.check, &t.w, a, t.world)
		return
	}
	t.world.Taken.Close(ledger.Closure{Priority: t.w.PodPriority, Nodes: t.history.awaited, Until: a.LendsUntil})
	blockQueue(t.check, &t.w, &t.history.fit, a, t.world)
}

// guardStart keeps the nodes and the stock of a gang with a start closed while it tries a launch, or waits for terminating pods. A later
// workload could otherwise begin a launch, which comes first in the next pass, and take the collected nodes.
func (t *turn) guardStart() {
	tries := t.got.Outlook == assess.LaunchFirst && t.got.Found < t.got.Wanted
	if t.history.firmSince.IsZero() || t.w.StrictQueue != "" || !t.w.HasSeveralPods() || (!tries && t.phase != phase.Vacating) {
		return
	}
	all := &assess.Result{Lacking: t.w.Concerned()}
	for _, set := range all.Lacking {
		all.Hints = append(all.Hints, t.world.Matching(set)...)
	}
	assess.CloseIn("", t.check, &t.w, all, t.world)
}

// backfill returns the world in which a workload is served. If only that gives it capacity, it is the one in which the workload borrows
// what earlier ones collect, as its pods are gone before these could start.
func (t *turn) backfill() assess.World {
	world := t.world
	t.history.borrowsUntil = time.Time{}
	if !world.Taken.Lends() || t.round.cluster.forbidsBackfill(&t.w) || t.otherCheck() != "" {
		return world
	}
	if slices.ContainsFunc(t.w.PodSets, func(set assess.PodSet) bool { return set.Spread != nil }) {
		return world // a borrowed node is a copy, which does not show the pods in other domains
	}
	admitted := world.Now.Add(timeline.Admission)
	end := workloads.End(t.object, admitted)
	lent := world
	lent.Taken = world.Taken.EndingBy(end)
	if lent.Taken == world.Taken || assess.WithLaunch(&t.w, world, t.launch.exists()).Outlook > assess.NoCapacity {
		return world
	}
	a := assess.WithLaunch(&t.w, lent, t.launch.exists())
	if a.Outlook == assess.LaunchFirst {
		ready := cmp.Or(t.history.launched, world.Now).Add(t.launchTime())
		end = workloads.End(t.object, admitted.Add(max(ready.Sub(world.Now), 0)))
		lent.Taken = world.Taken.EndingBy(end)
		a = assess.WithLaunch(&t.w, lent, t.launch.exists())
	}
	if a.Lacks() {
		return world
	}
	t.history.borrowsUntil = end
	return lent
}
