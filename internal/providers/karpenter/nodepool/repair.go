package nodepool

import (
	"slices"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// reasonUnhealthy is the disruption reason of node repair.
const reasonUnhealthy = "Unhealthy"

func (b budget) namesUnhealthy() bool { return slices.Contains(b.Reasons, reasonUnhealthy) }

// ForbidsRepairs reports whether a budget of 0 keeps Karpenter 1.15 from repairing nodes now.
func (p *Pool) ForbidsRepairs(now time.Time) bool {
	return slices.ContainsFunc(p.repairBudgets, func(b configv1alpha1.DisruptionBudget) bool {
		nodes, _ := intstr.GetScaledValueFromIntOrPercent(&b.Nodes, 1, true) // an invalid number is 0
		return nodes <= 0 && active(b, now)
	})
}

func active(b configv1alpha1.DisruptionBudget, now time.Time) bool {
	schedule, err := cron.ParseStandard(b.Schedule)
	if err != nil { // it has no schedule
		return true
	}
	began := schedule.Next(now.UTC().Add(-b.Duration.Duration))
	return !began.IsZero() && !began.After(now)
}
