package engine

import (
	"slices"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scaledown"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity/plan"
)

const (
	// searchPeriod is the least time between two searches for savings, unless twice consolidationDelay is less. mergePeriod is that for merges.
	searchPeriod = time.Minute
	mergePeriod  = 10 * time.Minute
	// A cluster grows from when growthShare of its machines are new, and at least fewestNew, until restShare are. Savings wait meanwhile, for at
	// most longestGrowth: pods move only once, so an early merge would leave out the later machines for good.
	growthStartShare = 0.1
	growthEndShare   = 0.02
	minNewMachines   = 3
	maxGrowthWait    = 15 * time.Minute
)

// consolidationSchedule decides when the plans of a cluster search for savings, and when they may move pods.
type consolidationSchedule struct {
	*scope.Scope
	brakes *brakes
	// searchedAt and mergedAt are the times of the last search, and of the last one for merges that found none.
	searchedAt, mergeSearchedAt time.Time
	// wastefulSince is since when moving pods would save enough; zero: it would not.
	wastefulSince time.Time
	// needsSurvey: the last search that was due needed one.
	needsSurvey bool
	// growingSince is when many machines were new; zero if few still are.
	growingSince time.Time
	// throttle can skip further searches of a cluster that takes several steps.
	throttle scaledown.SearchThrottle
}

// describe sets Review, Consolidate and MaxMoves. With wait, no pods move.
func (r *consolidationSchedule) describe(now time.Time, in *plan.Cluster, wait bool) {
	wasteful := !r.wastefulSince.IsZero()
	grows := r.waitsForGrowth(now, in)
	in.Consolidate = wasteful && !in.Held && !wait && !grows && !r.RequeueIfBefore(now, r.wastefulSince.Add(r.Policy.ConsolidationDelay))
	if moves := r.brakes.allowedByBudgets(now, consolidation); moves != unlimited {
		in.Consolidate = in.Consolidate && moves > 0
		in.MaxMoves = moves
	}
	in.Review = &plan.Review{EvictionPrice: r.Policy.EvictionPrice, Step: r.brakes.defaultStep()}
	in.Review.MaxLoads = r.throttle.Begin(in, IsLarge(in))
	skip := !in.Consolidate && r.RequeueIfBefore(now, r.searchedAt.Add(r.period()))
	if skip {
		r.throttle.NotDue()
	} else {
		skip = r.RequeueIfBefore(now, r.throttle.WaitsUntil(now, in, r.Stock.Remaining(), r.QueueEntry.Woken))
		in.Consolidate = in.Consolidate && !skip
	}
	mergeDue := wasteful || now.Sub(r.mergeSearchedAt) >= mergePeriod
	closes := slices.ContainsFunc(r.Policy.DisruptionBudgets, func(b configv1alpha1.DisruptionBudget) bool { return blocksMergesSoon(now, b) })
	in.Review.Skip = skip
	in.Review.Merge = !skip && mergeDue && !grows && !closes
}

// mayYield reports whether a plan is made only for a step that can be taken later.
func (r *consolidationSchedule) mayYield(now time.Time, in *plan.Cluster) bool {
	return !in.Review.Skip && r.throttle.MayWait(now)
}

func (r *consolidationSchedule) period() time.Duration {
	return max(min(searchPeriod, 2*r.Policy.ConsolidationDelay), r.throttle.Pause())
}

// record takes the result of a plan.
func (r *consolidationSchedule) record(now time.Time, in *plan.Cluster, p *plan.Plan) {
	if r.throttle.Record(now, in, p) {
		r.RequeueAfter(now, r.period())
	}
	if in.Review.Skip {
		return
	}
	r.needsSurvey = p.NeedsStanding && (!p.Reviewed || p.Wasteful)
	if !p.Reviewed {
		return
	}
	r.searchedAt = now
	switch {
	case !p.Wasteful || in.Consolidate:
		r.wastefulSince = (time.Time{})
		if in.Review.Merge {
			r.mergeSearchedAt = now
		}
	case r.wastefulSince.IsZero():
		r.wastefulSince = now
		r.RequeueAfter(now, r.Policy.ConsolidationDelay)
	}
}

// waitsForGrowth updates growingSince, and reports whether savings wait. A machine is new until the scheduler has had time to fill it, unless it was
// launched for a saving or a trial.
func (r *consolidationSchedule) waitsForGrowth(now time.Time, in *plan.Cluster) bool {
	recent := 0
	for i := range in.Machines {
		if m := &in.Machines[i]; !m.Settled && !m.Reused && m.Allotment.Keeps == 0 && len(m.Trial) == 0 {
			recent++
		}
	}
	share := float64(recent) / float64(max(1, len(in.Machines)))
	switch {
	case share <= growthEndShare:
		r.growingSince = time.Time{}
	case r.growingSince.IsZero() && recent >= minNewMachines && share >= growthStartShare:
		r.growingSince = now
	}
	return !r.growingSince.IsZero() && r.RequeueIfBefore(now, r.growingSince.Add(maxGrowthWait))
}
