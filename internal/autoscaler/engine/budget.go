package engine

import (
	"math"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

// unlimited is the number of allowed removals if a brake or a budget does not apply.
const unlimited = math.MaxInt32

// budgetSize returns how many machines may be removed at the same time under a disruption budget. A percentage refers to totalMachines. It
// returns 0 if the budget is invalid.
//
// If the budget has a schedule, budgetSize returns unlimited while the budget is inactive. It also schedules a plan for the time at which the
// budget next starts or ends.
func budgetSize(now time.Time, s *scope.Scope, budget configv1alpha1.DisruptionBudget, totalMachines int) int32 {
	if budget.Schedule != "" {
		schedule, valid := parseSchedule(budget)
		if !valid {
			return 0
		}
		nextStart := schedule.Next(now.UTC())
		s.RequeueIfBefore(now, nextStart)
		// The budget is active if it has started within the last budget.Duration.
		start := schedule.Next(now.UTC().Add(-budget.Duration.Duration))
		hasStarted := !start.IsZero() && !start.After(now)
		isActive := hasStarted && s.RequeueIfBefore(now, start.Add(budget.Duration.Duration))
		if !isActive {
			return unlimited
		}
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&budget.Nodes, totalMachines, true)
	return int32(max(size, 0))
}

// parseSchedule parses the cron schedule of a budget. A schedule without a duration is invalid.
func parseSchedule(budget configv1alpha1.DisruptionBudget) (_ cron.Schedule, valid bool) {
	schedule, err := cron.ParseStandard(budget.Schedule)
	return schedule, err == nil && budget.Duration != nil
}

// mergeTime is how long the drains of a merge may take. A merge replaces several machines with cheaper new machines.
const mergeTime = 30 * time.Minute

// blocksMergesSoon reports whether a scheduled budget of 0 nodes will become active within mergeTime. No merge should begin in that case: the
// budget would stop the merge's drains, and the new nodes would stay empty.
//
// As an exception, it returns false during the first half of the window in which the budget is inactive. This keeps merges possible in a short
// maintenance window.
func blocksMergesSoon(now time.Time, budget configv1alpha1.DisruptionBudget) bool {
	schedule, valid := parseSchedule(budget)
	// Only a size of 0 matters here. Percentages are rounded up, so a total of 1 machine is enough to detect it.
	size, _ := intstr.GetScaledValueFromIntOrPercent(&budget.Nodes, 1, true)
	if !valid || size > 0 {
		return false
	}
	nextStart := schedule.Next(now.UTC())
	timeLeft := nextStart.Sub(now)
	if nextStart.IsZero() || timeLeft >= mergeTime {
		return false
	}
	// The window is at least half over if the budget has already been inactive for as long as timeLeft. That is true if the schedule has not
	// fired since lookBackTo.
	lookBackTo := now.UTC().Add(-timeLeft - budget.Duration.Duration)
	inSecondHalf := schedule.Next(lookBackTo).After(now)
	return inSecondHalf
}
