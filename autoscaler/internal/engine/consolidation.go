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
	// searchPeriod is the minimum time between two searches for savings. If twice Policy.ConsolidationDelay is shorter, that time applies instead.
	searchPeriod = time.Minute
	// mergePeriod is the minimum time between two searches for merges.
	mergePeriod = 10 * time.Minute
)

// Savings wait while a cluster grows. Pods are moved only once, so an early merge would never include the machines that come later.
const (
	// Growth starts when at least growthStartShare of the machines, and at least minNewMachines, are new.
	growthStartShare = 0.1
	minNewMachines   = 3
	// Growth ends when at most growthEndShare of the machines are new.
	growthEndShare = 0.02
	// maxGrowthWait is the longest time that savings wait for the growth to end.
	maxGrowthWait = 15 * time.Minute
)

// consolidationSchedule decides when the plans of a cluster search for savings, and when they may move pods.
type consolidationSchedule struct {
	*scope.Scope
	brakes *brakes
	// searchedAt is the time of the last search for savings.
	searchedAt time.Time
	// mergeSearchedAt is the time of the last search for merges that left no saving waiting.
	mergeSearchedAt time.Time
	// wastefulSince is when a search first found that moving pods would save enough. It is zero if moving pods would not save enough.
	wastefulSince time.Time
	// needsSurvey is true if the last search that was due needed a survey.
	needsSurvey bool
	// growingSince is when the cluster started to grow. It is zero if the cluster does not grow.
	growingSince time.Time
	// throttle can skip searches in a cluster that is so large that its search takes several steps.
	throttle scaledown.SearchThrottle
}

// addToPlanInput sets Review, Consolidate and MaxMoves in the planner's input. If mustWait is true, the plan moves no pods.
func (c *consolidationSchedule) addToPlanInput(now time.Time, in *plan.Cluster, mustWait bool) {
	wasteful := !c.wastefulSince.IsZero()
	growing := c.waitsForGrowth(now, in)
	paused := in.Held || mustWait || growing
	in.Consolidate = wasteful && !paused && !c.RequeueIfBefore(now, c.wastefulSince.Add(c.Policy.ConsolidationDelay))
	if moves := c.brakes.allowedByBudgets(now, consolidation); moves != unlimited {
		in.Consolidate = in.Consolidate && moves > 0
		in.MaxMoves = moves
	}
	in.Review = &plan.Review{EvictionPrice: c.Policy.EvictionPrice, Step: c.brakes.consolidationStep()}
	in.Review.MaxLoads = c.throttle.Begin(in, IsLarge(in))
	if c.skipsSearch(now, in) {
		in.Review.Skip = true
		in.Consolidate = false
		return
	}
	mergeIsDue := wasteful || now.Sub(c.mergeSearchedAt) >= mergePeriod
	blockedSoon := slices.ContainsFunc(c.Policy.DisruptionBudgets, func(b configv1alpha1.DisruptionBudget) bool { return blocksMergesSoon(now, b) })
	in.Review.Merge = mergeIsDue && !growing && !blockedSoon
}

// skipsSearch reports whether the next plan skips the search for savings, because no search is due or because the throttle delays it.
// A search is always due if the plan may move pods.
func (c *consolidationSchedule) skipsSearch(now time.Time, in *plan.Cluster) bool {
	if !in.Consolidate && c.RequeueIfBefore(now, c.searchedAt.Add(c.period())) {
		c.throttle.NotDue()
		return true
	}
	throttledUntil := c.throttle.WaitsUntil(now, in, c.Stock.Remaining(), c.QueueEntry.Woken)
	return c.RequeueIfBefore(now, throttledUntil)
}

// mayYield reports whether a plan may be dropped for a new input, because it only takes a step of the search that can be taken later.
func (c *consolidationSchedule) mayYield(now time.Time, in *plan.Cluster) bool {
	return !in.Review.Skip && c.throttle.MayWait(now)
}

// period returns the minimum time between two searches.
func (c *consolidationSchedule) period() time.Duration {
	return max(min(searchPeriod, 2*c.Policy.ConsolidationDelay), c.throttle.Pause())
}

// recordPlan updates the schedule with the result of a plan.
func (c *consolidationSchedule) recordPlan(now time.Time, in *plan.Cluster, p *plan.Plan) {
	if hasMoreSteps := c.throttle.Record(now, in, p); hasMoreSteps {
		c.RequeueAfter(now, c.period())
	}
	if in.Review.Skip {
		return
	}
	c.needsSurvey = p.NeedsStanding && (!p.Reviewed || p.Wasteful)
	if !p.Reviewed {
		return
	}
	c.searchedAt = now
	savingWaits := p.Wasteful && !in.Consolidate
	if !savingWaits {
		c.wastefulSince = time.Time{}
		if in.Review.Merge {
			c.mergeSearchedAt = now
		}
	} else if c.wastefulSince.IsZero() {
		c.wastefulSince = now
		c.RequeueAfter(now, c.Policy.ConsolidationDelay)
	}
}

// waitsForGrowth updates growingSince, and reports whether savings have to wait because the cluster grows. A machine counts as new until the
// scheduler has had time to fill it. Machines for a consolidation or a trial never count as new.
func (c *consolidationSchedule) waitsForGrowth(now time.Time, in *plan.Cluster) bool {
	newMachines := 0
	for i := range in.Machines {
		m := &in.Machines[i]
		isFilling := !m.Settled && !m.Reused
		isForDemand := m.Allotment.Keeps == 0 && len(m.Trial) == 0
		if isFilling && isForDemand {
			newMachines++
		}
	}
	share := float64(newMachines) / float64(max(1, len(in.Machines)))
	manyAreNew := newMachines >= minNewMachines && share >= growthStartShare
	if share <= growthEndShare {
		c.growingSince = time.Time{}
	} else if manyAreNew && c.growingSince.IsZero() {
		c.growingSince = now
	}
	return !c.growingSince.IsZero() && c.RequeueIfBefore(now, c.growingSince.Add(maxGrowthWait))
}
