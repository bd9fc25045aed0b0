package engine

import (
	"math"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
)

// unlimited is how many machines a brake allows if it does not apply.
const unlimited = math.MaxInt32

// budgetSize returns how many of some machines a budget allows to remove at a time. An invalid one allows none.
func budgetSize(now time.Time, s *scope.Scope, budget configv1alpha1.DisruptionBudget, machines int) int32 {
	if budget.Schedule != "" {
		schedule, valid := parseSchedule(budget)
		if !valid {
			return 0
		}
		s.RequeueIfBefore(now, schedule.Next(now.UTC()))
		began := schedule.Next(now.UTC().Add(-budget.Duration.Duration))
		if began.IsZero() || began.After(now) || !s.RequeueIfBefore(now, began.Add(budget.Duration.Duration)) {
			return unlimited
		}
	}
	n, _ := intstr.GetScaledValueFromIntOrPercent(&budget.Nodes, machines, true)
	return int32(max(n, 0))
}

func parseSchedule(budget configv1alpha1.DisruptionBudget) (_ cron.Schedule, valid bool) {
	schedule, err := cron.ParseStandard(budget.Schedule)
	return schedule, err == nil && budget.Duration != nil
}

// mergeTime is how long the drains of a merge may take.
const mergeTime = 30 * time.Minute

// blocksMergesSoon reports whether a scheduled budget of 0 begins too soon for a merge, whose new nodes would then stay empty. That is so in the
// last mergeTime before it, or in the second half of a shorter window.
func blocksMergesSoon(now time.Time, budget configv1alpha1.DisruptionBudget) bool {
	schedule, valid := parseSchedule(budget)
	if size, _ := intstr.GetScaledValueFromIntOrPercent(&budget.Nodes, 1, true); !valid || size > 0 {
		return false
	}
	closes := schedule.Next(now.UTC())
	left := closes.Sub(now)
	if closes.IsZero() || left >= mergeTime {
		return false
	}
	// The window is in its first half if the budget was in force less than the same time ago.
	return schedule.Next(now.UTC().Add(-left - budget.Duration.Duration)).After(now)
}
