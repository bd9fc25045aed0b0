package engine

import (
	"math"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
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

// blocksMergesSoon reports whether a scheduled budget of 0 nodes starts within mergeTime. No merge should begin then, because the budget would
// stop its drains, and its new nodes would stay empty.
//
// There is one exception, so that merges are possible in a short maintenance window. The function returns false during the first half of the
// time in which the budget is inactive.
func blocksMergesSoon(now time.Time, budget configv1alpha1.DisruptionBudget) bool {
	schedule, valid := parseSchedule(budget)
	size, _ := intstr.GetScaledValueFromIntOrPercent(&budget.Nodes, 1, true)
	if !valid || size > 0 {
		return false
	}
	nextStart := schedule.Next(now.UTC())
	timeLeft := nextStart.Sub(now)
	if nextStart.IsZero() || timeLeft >= mergeTime {
		return false
	}
	// Half of the window has passed if the budget has already been inactive for timeLeft. That is the case if the budget has not
	// started since lookBackTo.
	lookBackTo := now.UTC().Add(-timeLeft - budget.Duration.Duration)
	inSecondHalf := schedule.Next(lookBackTo).After(now)
	return inSecondHalf
}
