package engine

import (
	"math"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
)

// unlimited is the number of removals that a brake or a budget allows if it does not apply.
const unlimited = math.MaxInt32

// budgetSize returns how many machines a budget allows to remove at a time. A percentage refers to totalMachines. The result is
// unlimited outside the budget's schedule, and 0 if the budget is invalid. The cluster is planned again when the budget starts or ends.
func budgetSize(now time.Time, s *scope.Scope, budget configv1alpha1.DisruptionBudget, totalMachines int) int32 {
	if budget.Schedule != "" {
		schedule, valid := parseSchedule(budget)
		if !valid {
			return 0
		}
		s.RequeueIfBefore(now, schedule.Next(now.UTC()))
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

func parseSchedule(budget configv1alpha1.DisruptionBudget) (_ cron.Schedule, valid bool) {
	schedule, err := cron.ParseStandard(budget.Schedule)
	return schedule, err == nil && budget.Duration != nil
}

// mergeTime is how long the drains of a merge may take.
const mergeTime = 30 * time.Minute

// blocksMergesSoon reports whether a scheduled budget of 0 starts too soon for a merge to finish. The new nodes of the merge would stay empty.
//
// That is the case during the last mergeTime before the budget starts. If the budget is inactive only for a short window, merges are
// still allowed in the first half of that window.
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
	// The window is in its second half if the budget has been inactive for at least timeLeft.
	inSecondHalf := schedule.Next(now.UTC().Add(-timeLeft - budget.Duration.Duration)).After(now)
	return inSecondHalf
}
