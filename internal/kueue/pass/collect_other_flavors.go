package pass

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file has the collection periods of workloads that change their flavors.

// recordCollecting records that the workload collects the nodes of a choice of flavors. It does so even while it has no quota in these flavors.
func recordCollecting(w *assess.Workload, state *flavorfallback.State, choice string) {
	state.Collection = &flavorfallback.CollectionPeriod{In: choice, Since: periodStart(w, state).UTC()}
}

// periodSpentIn returns the choice in which the workload has spent most of its collection period. It is empty if the period is not over. Only a
// move updates state.Collection, so the result is the assigned choice if the workload has had that for most of the period.
func periodSpentIn(w *assess.Workload, state *flavorfallback.State, assigned string, now time.Time) string {
	switch {
	case !collector(w).Eligible(now) || mayCollectNow(w, state, now):
		return ""
	case state.Collection != nil && now.Sub(w.QuotaReservedAt) < w.QuotaReservedAt.Sub(state.Collection.Since):
		return state.Collection.In
	}
	return assigned
}

// needsPlaceholder reports whether a workload keeps the nodes of flavors in which it has no quota. It does so while it moves to these flavors,
// and while it tries one launch in other flavors, which may fail.
func needsPlaceholder(in *cluster, it *item, now time.Time) bool {
	state := it.fallbackState
	if state.Collection == nil || state.Check != it.check {
		return false
	}
	if !it.phase.HasQuota() {
		return state.InTransit(now) && !workloads.InBackoff(it.object, now)
	}
	state = flavorfallback.WithAdmission(in.fallbackStateOf(it.object), it.object, it.check, state.Class)
	q, _ := queueOf(in, state.Queue)
	assigned := flavors.Assigned(it.object.Status.Admission, q).Name()
	launchEnds := state.Moved.Add(it.w.Config.LaunchTimeout.Duration + flavorfallback.TransitTimeout)
	return !state.Ignored() && !state.CollectsIn(assigned) && now.Before(launchEnds)
}

// collectInOtherFlavors assumes and blocks the nodes that a workload collects in flavors in which it has no quota.
func collectInOtherFlavors(s *flavorAssessor, it *item, state *flavorfallback.State) {
	choices := s.cluster.choicesIn(state.Queue, it).allowed
	i := slices.IndexFunc(choices, func(choice flavors.Choice) bool { return state.CollectsIn(choice.Name()) })
	if i < 0 {
		return
	}
	w := movedTo(s.cluster, it, state, choices[i])
	if !mayCollectNow(&w, state, s.world.Now) {
		return
	}
	a := assess.Of(&w, s.world)
	a.Assume(s.world, ledger.Waiting)
	if a.Outlook < assess.CertainStock && a.Outlook != assess.Never {
		if a.Outlook == assess.LaunchFirst {
			a.Launch = assess.Declined // the rest of the stock is not needed
		}
		assess.BlockLacking("", it.check, &w, &a, s.world)
	}
}
