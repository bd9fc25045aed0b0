package engine

import (
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

// defaultBudget is the part of a cluster's machines with pods that are drained at a time, unless the user has said how many.
var defaultBudget = intstr.FromString("10%")

// hasDefaultBudget reports whether the default budget applies to the removal of a machine. Another replacement.maxNodes than its default
// is the user's budget for replacements.
func (b *brakes) hasDefaultBudget(m *machine.Machine, r removal.Removal) bool {
	configured := len(b.Policy.DisruptionBudgets) > 0 || (m.NodeGroup != nil && len(m.NodeGroup.Budgets) > 0) ||
		(r.Cause == capacity.RemovalReplaced && b.Policy.MaxReplacements != defaultBudget)
	return !configured && b.demand.HasPods(m)
}

// maySubstitute reports whether the cluster may drain a machine in place of a surplus one. That may be empty, and so outside the default budget.
func (b *brakes) maySubstitute(m *machine.Machine) bool {
	return len(b.demand.Last.Standing[m.ID]) == 0 || !b.hasDefaultBudget(m, surplusRemoval)
}

// updateStoppingSince updates StoppingSince of all machines.
func (b *brakes) updateStoppingSince(now time.Time) {
	for _, m := range b.machines.Sorted() {
		if m.State != machine.Reclaiming || b.demand.HasPods(m) {
			m.StoppingSince = time.Time{}
		} else if m.StoppingSince.IsZero() {
			m.StoppingSince = now
		}
	}
}

// allowedByDefaultBudget returns how many more machines with pods it allows to drain. The drain of a dead node disrupts nothing, and may never end.
// Nor does one count whose pods have only been stopping for long.
func (b *brakes) allowedByDefaultBudget(now time.Time) int32 {
	withPods := 0
	draining := 0
	for _, m := range b.machines.Sorted() {
		if m.Up() && b.demand.HasPods(m) {
			withPods++
		}
		drains := (m.State == machine.Reclaiming && !m.WasEmpty && !m.Drained) || (m.AwaitsReplacement() && b.demand.HasPods(m))
		lingers := drains && !m.StoppingSince.IsZero() && !b.RequeueIfBefore(now, m.StoppingSince.Add(configv1alpha1.DefaultDrainDeadline))
		if drains && !lingers && !m.Unready(now) {
			draining++
		}
	}
	for _, r := range b.reclaims.all {
		if r.fromPlan() {
			draining += int(max(r.Want-r.exempt, 0))
		}
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&defaultBudget, max(withPods, 1), true)
	return int32(max(size-draining, 0))
}

// defaultStep returns for how many machines a saving has new nodes at a time: as many as the default budget drains, and at least
// one for each of three zones. It is 0 if that budget applies to none.
func (b *brakes) defaultStep() int32 {
	const least = 3
	machines := b.machines.Count(func(m *machine.Machine) bool { return m.Up() && b.hasDefaultBudget(m, consolidation) })
	if machines == 0 {
		return 0
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&defaultBudget, machines, true)
	return int32(max(size, least))
}

// mayEverReplace reports whether a machine may be replaced as soon as others have been.
func (b *brakes) mayEverReplace(now time.Time, m *machine.Machine) bool {
	return b.replacementsAtOnce(now) > 0 && (m.NodeGroup == nil || b.groups.budgetSize(now, m.NodeGroup, replacement.Cause) > 0)
}

// replacementsAtOnce returns how many machines the policy allows to replace at a time, whatever is in progress.
func (b *brakes) replacementsAtOnce(now time.Time) int32 {
	if b.disabledReason() != "" {
		return 0
	}
	limit, _ := b.maxReplacements()
	most := int32(limit)
	for _, budget := range b.Policy.DisruptionBudgets {
		most = min(most, budgetSize(now, b.Scope, budget, b.machines.Count((*machine.Machine).Up)))
	}
	return most
}
