package engine

import (
	"slices"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// searchPeriod is the usual pause between two searches for savings. The pause is shorter if Policy.ConsolidationDelay is short. See
	// consolidationSchedule.period.
	searchPeriod = time.Minute
	// mergePeriod is the minimum time between two searches for merges.
	mergePeriod = 10 * time.Minute
)

// Consolidation is paused while a cluster is growing. The planner avoids moving a pod twice, so machines that are merged too early could not
// be merged again with the machines that are launched later.
const (
	// growthStartFraction is the fraction of a cluster's machines that must be new for the cluster to count as growing.
	growthStartFraction = 0.1
	// minNewMachines is how many machines must be new for the cluster to count as growing.
	minNewMachines = 3
	// growthEndFraction ends the growth: a cluster no longer counts as growing once at most this fraction of its machines is new.
	growthEndFraction = 0.02
	// maxGrowthWait is the longest time that consolidation is paused for a growing cluster.
	maxGrowthWait = 15 * time.Minute
)

// consolidationSchedule decides when the plans of a cluster search for savings, and when they may move pods.
type consolidationSchedule struct {
	*scope.Scope
	brakes *brakes
	// searchedAt is the time of the last search for savings.
	searchedAt time.Time
	// mergeSearchedAt is the time of the last search for merges. It is not updated if the search found a saving that the plan was not yet
	// allowed to carry out.
	mergeSearchedAt time.Time
	// savingFoundAt is when a search first found that moving pods would save enough money. It is zero while there is no such saving.
	savingFoundAt time.Time
	// needsSurvey is true if the planner has asked for the list of pods on each machine, either to search for savings or to carry one out.
	needsSurvey bool
	// growingSince is when the cluster started to grow. It is zero if the cluster is not growing.
	growingSince time.Time
	// throttle delays the searches of a large cluster, whose search is spread over several plans.
	throttle scaledown.SearchThrottle
}

// addToPlanInput tells the planner whether to search for savings (in.Search), whether it may move pods (in.Consolidate), and how many machines
// it may empty (in.MaxMoves). If mustWait is true, the plan moves no pods.
func (c *consolidationSchedule) addToPlanInput(now time.Time, in *plan.Cluster, mustWait bool) {
	hasFoundSaving := !c.savingFoundAt.IsZero()
	growing := c.waitsForGrowth(now, in)
	paused := in.Held || mustWait || growing
	in.Consolidate = false
	if hasFoundSaving && !paused {
		delayIsOver := !c.RequeueIfBefore(now, c.savingFoundAt.Add(c.Policy.ConsolidationDelay))
		in.Consolidate = delayIsOver
	}
	if moves := c.brakes.allowedByBudgets(now, consolidation); moves != unlimited {
		in.Consolidate = in.Consolidate && moves > 0 // the planner would read a MaxMoves of 0 as no limit
		in.MaxMoves = moves
	}
	in.Search = &plan.SearchOptions{EvictionPrice: c.Policy.EvictionPrice, MaxReplacements: c.brakes.consolidationStep()}
	in.Search.BatchSize = c.throttle.Begin(in, IsLarge(in))
	if c.skipsSearch(now, in) {
		in.Search.Skip = true
		in.Consolidate = false
		for i := range in.Machines {
			in.Machines[i].SavingsHorizon = 0 // only a search reads it, and it would make each input differ from the last one
		}
		return
	}
	mergeIsDue := hasFoundSaving || now.Sub(c.mergeSearchedAt) >= mergePeriod
	blockedSoon := slices.ContainsFunc(c.Policy.DisruptionBudgets, func(b configv1alpha1.DisruptionBudget) bool { return blocksMergesSoon(now, b) })
	in.Search.Merge = mergeIsDue && !growing && !blockedSoon
}

// skipsSearch decides whether the next plan skips the search for savings. It does if the last search was too recent, or if the throttle
// delays the search. In both cases, skipsSearch schedules a plan for when the wait ends.
func (c *consolidationSchedule) skipsSearch(now time.Time, in *plan.Cluster) bool {
	// A plan that may move pods has to search, however recent the last search was.
	if !in.Consolidate {
		searchedRecently := c.RequeueIfBefore(now, c.searchedAt.Add(c.period()))
		if searchedRecently {
			c.throttle.NotDue()
			return true
		}
	}
	throttledUntil := c.throttle.WaitsUntil(now, in, c.Stock.Remaining(), c.QueueEntry.Woken)
	isThrottled := c.RequeueIfBefore(now, throttledUntil)
	return isThrottled
}

// mayBeCancelled reports whether the runner may cancel a plan when a new input arrives. It may if the plan searches a large cluster for
// savings, and the search is not overdue.
func (c *consolidationSchedule) mayBeCancelled(now time.Time, in *plan.Cluster) bool {
	return !in.Search.Skip && c.throttle.MayWait(now)
}

// period returns the minimum time between two searches. That is searchPeriod or twice Policy.ConsolidationDelay, whichever is shorter. The
// throttle can extend it.
func (c *consolidationSchedule) period() time.Duration {
	return max(min(searchPeriod, 2*c.Policy.ConsolidationDelay), c.throttle.Pause())
}

// recordPlan updates the schedule with the result of a plan. If the plan found a saving but was not allowed to move pods, recordPlan starts
// the wait for Policy.ConsolidationDelay.
func (c *consolidationSchedule) recordPlan(now time.Time, in *plan.Cluster, p *plan.Plan) {
	if hasMoreSteps := c.throttle.Record(now, in, p); hasMoreSteps {
		c.RequeueAfter(now, c.period())
	}
	if in.Search.Skip {
		return
	}
	asksForRunningPods := p.NeedsPodsByNode
	hasSearched := p.Searched // false if the planner first needs to know where the pods run
	hasFoundSaving := p.FoundSavings
	c.needsSurvey = asksForRunningPods && (!hasSearched || hasFoundSaving)
	if !hasSearched {
		return
	}
	c.searchedAt = now
	if savingMustWait := hasFoundSaving && !in.Consolidate; savingMustWait {
		if c.savingFoundAt.IsZero() {
			c.savingFoundAt = now
			c.RequeueAfter(now, c.Policy.ConsolidationDelay)
		}
		return
	}
	c.savingFoundAt = time.Time{}
	if in.Search.Merge {
		c.mergeSearchedAt = now
	}
}

// waitsForGrowth updates growingSince, and reports whether consolidation has to wait because the cluster is growing. The wait ends after
// maxGrowthWait, even if the cluster is still growing.
func (c *consolidationSchedule) waitsForGrowth(now time.Time, in *plan.Cluster) bool {
	newMachines := countNewMachines(in.Machines)
	newFraction := float64(newMachines) / float64(max(1, len(in.Machines)))
	manyAreNew := newMachines >= minNewMachines && newFraction >= growthStartFraction
	if newFraction <= growthEndFraction {
		c.growingSince = time.Time{}
	} else if manyAreNew && c.growingSince.IsZero() {
		c.growingSince = now
	}
	isGrowing := !c.growingSince.IsZero()
	return isGrowing && c.RequeueIfBefore(now, c.growingSince.Add(maxGrowthWait))
}

// countNewMachines counts the machines that the scheduler has not had time to fill yet. It skips machines that were launched for a
// consolidation or a trial, because they are no sign of growing demand.
func countNewMachines(machines []plan.Machine) (count int) {
	for i := range machines {
		m := &machines[i]
		isFilling := !m.Settled && !m.Reused
		isConsolidationTarget := m.Assignment.TargetUsage != 0
		isTrial := len(m.Trial) > 0
		if isFilling && !isConsolidationTarget && !isTrial {
			count++
		}
	}
	return count
}
