package engine

import (
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

// defaultBudget is the share of a cluster's machines with pods that may be drained at a time, if the user has configured no budget.
var defaultBudget = intstr.FromString("10%")

// hasDefaultBudget reports whether the default budget applies to the removal of a machine. It applies to machines with pods for which the user
// has configured no budget. For a replacement, a value of replacement.maxNodes other than the default counts as a configured budget.
func (b *brakes) hasDefaultBudget(m *machine.Machine, kind removal.Removal) bool {
	hasPolicyBudget := len(b.Policy.DisruptionBudgets) > 0
	hasGroupBudget := m.NodeGroup != nil && len(m.NodeGroup.Budgets) > 0
	hasReplacementBudget := kind.Cause == capacity.RemovalReplaced && b.Policy.MaxReplacements != defaultBudget
	if hasPolicyBudget || hasGroupBudget || hasReplacementBudget {
		return false
	}
	return b.demand.HasPods(m)
}

// maySubstitute reports whether the cluster may drain a machine in place of a surplus machine. It may not if the drain would evict pods under
// the default budget, because the surplus machine may be empty and so exempt from that budget.
func (b *brakes) maySubstitute(m *machine.Machine) bool {
	return len(b.demand.Last.Standing[m.ID]) == 0 || !b.hasDefaultBudget(m, surplusRemoval)
}

// updateStoppingSince records, for each machine that is being drained, since when all its pods are evicted.
func (b *brakes) updateStoppingSince(now time.Time) {
	for _, m := range b.machines.Sorted() {
		if m.State != machine.Reclaiming || b.demand.HasPods(m) {
			m.StoppingSince = time.Time{}
		} else if m.StoppingSince.IsZero() {
			m.StoppingSince = now
		}
	}
}

// allowedByDefaultBudget returns how many more machines with pods the default budget allows to drain.
func (b *brakes) allowedByDefaultBudget(now time.Time) int32 {
	withPods := 0
	draining := 0
	for _, m := range b.machines.Sorted() {
		if m.Up() && b.demand.HasPods(m) {
			withPods++
		}
		if b.usesDefaultBudget(now, m) {
			draining++
		}
	}
	for _, inst := range b.reclaims.all {
		if inst.isSaving() {
			draining += int(max(inst.LeftToSelect-inst.exemptCandidates, 0))
		}
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&defaultBudget, max(withPods, 1), true)
	return int32(max(size-draining, 0))
}

// usesDefaultBudget reports whether the drain of a machine counts against the default budget.
func (b *brakes) usesDefaultBudget(now time.Time, m *machine.Machine) bool {
	evictsPods := m.State == machine.Reclaiming && !m.WasEmpty && !m.Drained
	willEvictPods := m.AwaitsReplacement() && b.demand.HasPods(m)
	if !evictsPods && !willEvictPods {
		return false
	}
	// A drain no longer counts if its evicted pods have been stopping for a long time.
	if !m.StoppingSince.IsZero() && !b.RequeueIfBefore(now, m.StoppingSince.Add(configv1alpha1.DefaultDrainDeadline)) {
		return false
	}
	// The drain of a Node that is not Ready disrupts nothing, and may never end.
	return !m.Unready(now)
}

// consolidationStep returns for how many machines at a time a consolidation may launch new nodes. That is the size of the default budget, but at
// least 3. It returns 0, which means no limit, if the default budget applies to no machine.
func (b *brakes) consolidationStep() int32 {
	const minStep = 3 // one machine for each of three zones
	machines := b.machines.Count(func(m *machine.Machine) bool { return m.Up() && b.hasDefaultBudget(m, consolidation) })
	if machines == 0 {
		return 0
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&defaultBudget, machines, true)
	return int32(max(size, minStep))
}

// hasNonZeroReplacementBudget reports whether the budgets would allow replacing a machine if no other removal were in progress.
func (b *brakes) hasNonZeroReplacementBudget(now time.Time, m *machine.Machine) bool {
	if b.replacementsAtOnce(now) <= 0 {
		return false
	}
	return m.NodeGroup == nil || b.groups.budgetSize(now, m.NodeGroup, replacement.Cause) > 0
}

// replacementsAtOnce returns how many machines the policy allows to replace at a time. It does not subtract the removals in progress.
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
