package engine

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/removal"
)

// defaultBudget is the disruption budget that applies if the user has configured none. It covers only machines that have pods: it limits their
// drains, and is a percentage of their number.
var defaultBudget = intstr.FromString("10%")

// hasDefaultBudget reports whether the default budget applies to the removal of a machine. It applies if the machine has pods, and the
// user has configured no budget for it.
func (b *brakes) hasDefaultBudget(m *machine.Machine, kind removal.Removal) bool {
	return !b.hasUserBudget(m, kind) && b.demand.HasPods(m)
}

// hasUserBudget reports whether the user has configured a budget for the removal of a machine.
func (b *brakes) hasUserBudget(m *machine.Machine, kind removal.Removal) bool {
	hasPolicyBudget := len(b.Policy.DisruptionBudgets) > 0
	hasGroupBudget := m.NodeGroup != nil && len(m.NodeGroup.Budgets) > 0
	// If the user has changed replacement.maxNodes from its default, that value is the budget for replacements.
	hasReplacementBudget := kind.Cause == capacity.RemovalReplaced && b.Policy.MaxReplacements != defaultBudget
	return hasPolicyBudget || hasGroupBudget || hasReplacementBudget
}

// emptyCount returns how many drains of an instruction are exempt from the default budget only because their machines seemed empty. The
// cluster must not use these drains for machines with pods. draining and selectable are the instruction's candidates.
func (b *brakes) emptyCount(inst *instruction, draining, selectable []*machine.Machine) int32 {
	// Without a survey, the autoscaler would never learn that such a machine has pods, and its drain would wait for ever.
	if hasSurvey := len(b.demand.Last.Standing) > 0; !hasSurvey || !inst.isSaving() {
		return 0
	}
	hasUserBudget := func(m *machine.Machine) bool { return b.hasUserBudget(m, inst.Removal) }
	if slices.ContainsFunc(draining, hasUserBudget) || slices.ContainsFunc(selectable, hasUserBudget) {
		return 0
	}
	count := min(inst.LeftToSelect, inst.exemptCandidates, int32(len(selectable)))
	for _, m := range draining {
		if m.WasEmpty {
			count++
		}
	}
	return count
}

// maySubstitute reports whether the cluster may drain m in place of the surplus machine that the plan chose. It may not if m has pods and the
// default budget applies to m. The plan's machine may have been empty, in which case the removal was never checked against that budget.
func (b *brakes) maySubstitute(m *machine.Machine) bool {
	runningPods := b.demand.Last.Standing[m.ID]
	return len(runningPods) == 0 || !b.hasDefaultBudget(m, surplusRemoval)
}

// updateStoppingSince sets Machine.StoppingSince when a drain has evicted all pods of a machine. It clears the time if the machine has
// pods again, or is no longer being drained. Released pods are not stopping: they run until their successors are available, or the cluster
// gives the drain up.
func (b *brakes) updateStoppingSince(now time.Time) {
	for _, m := range b.machines.Sorted() {
		if m.State != machine.Reclaiming || b.demand.HasPodsToEvict(m) {
			m.StoppingSince = time.Time{}
		} else if m.StoppingSince.IsZero() {
			m.StoppingSince = now
		}
	}
}

// allowedByDefaultBudget returns how many more machines with pods may be drained under the default budget.
func (b *brakes) allowedByDefaultBudget(now time.Time) int32 {
	withPods := 0
	draining := 0
	for _, m := range b.machines.Sorted() {
		// A machine that has just become Ready may be missing in the survey. The pods that are planned there may never come.
		isNewerThanSurvey := len(b.demand.Last.Standing) > 0 && !b.demand.Last.Surveys(m.ID)
		if m.Up() && b.demand.HasPods(m) && !isNewerThanSurvey {
			withPods++
		}
		if b.usesDefaultBudget(now, m) {
			draining++
		}
	}
	for _, inst := range b.reclaims.all {
		if inst.isSaving() {
			// The cluster first drains the candidates that are exempt from the budget, such as empty machines. Only the drains beyond these
			// will use the budget.
			draining += int(max(inst.LeftToSelect-inst.exemptCandidates, 0))
		}
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&defaultBudget, max(withPods, 1), true)
	return int32(max(size-draining, 0))
}

// usesDefaultBudget reports whether the drain of a machine counts against the default budget.
func (b *brakes) usesDefaultBudget(now time.Time, m *machine.Machine) bool {
	// The roll-up that showed a machine as empty may have been outdated.
	hadPods := !m.WasEmpty || b.demand.HasPodsToEvict(m)
	evictsPods := m.State == machine.Reclaiming && hadPods && !m.Drained
	willEvictPods := m.AwaitsReplacement() && b.demand.HasPodsToEvict(m)
	if !evictsPods && !willEvictPods {
		return false
	}
	// A drain no longer counts if its evicted pods have been stopping for a long time.
	if !m.StoppingSince.IsZero() {
		deadlinePassed := !b.RequeueIfBefore(now, m.StoppingSince.Add(configv1alpha1.DefaultDrainDeadline))
		if deadlinePassed {
			return false
		}
	}
	// The drain of a Node that is not Ready disrupts nothing, and may never end.
	return !m.Unready(now)
}

// consolidationStep returns how many machines a consolidation may replace with new nodes at a time. The result is the size of the default
// budget, but at least 3. Any further new nodes would sit idle until that budget allowed more drains.
//
// It returns 0, which means no limit, if the default budget applies to no machine.
func (b *brakes) consolidationStep() int32 {
	const minStep = 3 // one machine for each of three zones
	machines := b.machines.Count(func(m *machine.Machine) bool { return m.Up() && b.hasDefaultBudget(m, consolidation) })
	if machines == 0 {
		return 0
	}
	size, _ := intstr.GetScaledValueFromIntOrPercent(&defaultBudget, machines, true)
	return int32(max(size, minStep))
}

// hasNonZeroReplacementBudget reports whether the policy and the machine's group each allow at least one replacement at a time. It ignores
// the removals that are in progress.
func (b *brakes) hasNonZeroReplacementBudget(now time.Time, m *machine.Machine) bool {
	if b.replacementsAtOnce(now) <= 0 {
		return false
	}
	return m.NodeGroup == nil || b.groups.budgetSize(now, m.NodeGroup, replacement.Cause) > 0
}

// replacementsAtOnce returns how many machines may be replaced at a time under the policy. That is the smallest of Policy.MaxReplacements and
// the disruption budgets, or 0 while removals are disabled. Removals in progress are not subtracted.
func (b *brakes) replacementsAtOnce(now time.Time) int32 {
	if b.disabledReason() != "" {
		return 0
	}
	limit, _ := b.maxReplacements()
	allowed := int32(limit)
	for _, budget := range b.Policy.DisruptionBudgets {
		allowed = min(allowed, budgetSize(now, b.Scope, budget, b.machines.Count((*machine.Machine).Up)))
	}
	return allowed
}
