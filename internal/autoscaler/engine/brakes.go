package engine

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/removal"
)

// brakes decides how many removals may start in a cluster. A brake is a rule that delays or prevents a removal, such as a disruption
// budget. The table in package removal says which brakes apply to each kind of removal.
//
// If a brake will end at a known time, checking it also schedules a plan for that time. See Scope.RequeueIfBefore.
type brakes struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *lifecycle.Machines
	reclaims *reclaims
	groups   *nodeGroups
	// holdReason says why removals were on hold in the last pass, because of the Disabled brake or the Hold brake. It is empty if neither
	// brake applied.
	holdReason string
	// recentStarts lists the removals that count against Policy.MaxReclaimsPerMinute.
	recentStarts []checkpoint.Grant
}

// reclaimWindow is the period in which removals count against Policy.MaxReclaimsPerMinute.
const reclaimWindow = time.Minute

// disabledReason returns why all removals are disabled, or "" if they are not.
func (b *brakes) disabledReason() string {
	switch {
	case b.Policy.DryRun:
		return "dry run"
	case b.Policy.DisableReclaim:
		return "the removal of nodes is disabled"
	case b.Unreachable:
		return unreachableReason
	}
	return ""
}

// updateHold sets holdReason. Removals are held back if they are disabled, or if the demand cannot be trusted.
func (b *brakes) updateHold(now time.Time) {
	collapseReason, collapseEnd := b.demand.Collapsed(now)
	b.RequeueIfBefore(now, collapseEnd) // plans again when the hold ends
	blockedReason := b.demand.Blocked(now)
	noRollUpReason := ""
	if !b.demand.Reported {
		noRollUpReason = "no demand report since the autoscaler started"
	}
	b.holdReason = cmp.Or(b.disabledReason(), noRollUpReason, blockedReason, collapseReason)
}

// stops reports whether the Disabled, Hold or Silence brake blocks this kind of removal. These three brakes also stop a removal that has
// already begun, whereas all other brakes only delay its start.
func (b *brakes) stops(kind removal.Removal) bool {
	disabled := kind.Obeys(removal.Disabled) && b.disabledReason() != ""
	held := kind.Obeys(removal.Hold) && b.holdReason != ""
	silent := kind.Obeys(removal.Silence) && b.demand.Silent
	return disabled || held || silent
}

// allowed returns how many more removals of the given kind may start now.
func (b *brakes) allowed(now time.Time, kind removal.Removal) int32 {
	if b.stops(kind) {
		return 0
	}
	return min(b.allowedByRate(now, kind), b.allowedByBudgets(now, kind), b.allowedByMaxReplacements(kind))
}

// groupsWithoutStock returns the node groups whose replacements are paused by the NoStock brake. A group is paused if one of its replacements
// was recently postponed because the machine's pods had nowhere else to run.
//
// The whole group is paused because each attempt needs a new plan. Otherwise a group that has reached its limit would try to replace each of
// its machines in turn.
func (b *brakes) groupsWithoutStock(now time.Time, kind removal.Removal) map[string]bool {
	paused := map[string]bool{}
	if !kind.Obeys(removal.NoStock) {
		return paused
	}
	for _, m := range b.machines.Sorted() {
		recentlyPostponed := b.RequeueIfBefore(now, m.Pauses.Get().PostponedAt.Add(replanPeriod))
		if recentlyPostponed {
			paused[m.GroupName()] = true
		}
	}
	return paused
}

// recordStart counts n new removals against Policy.MaxReclaimsPerMinute, if that limit applies to their kind.
func (b *brakes) recordStart(now time.Time, kind removal.Removal, n int32) {
	if kind.Obeys(removal.Rate) {
		b.recentStarts = append(b.recentStarts, checkpoint.Grant{At: now, Count: n})
		b.ScheduleSaveAndPublish()
	}
}

// isDelayed reports whether the Delay brake still holds back a removal. If so, it schedules a plan for delayEnd.
func (b *brakes) isDelayed(now time.Time, kind removal.Removal, delayEnd time.Time) bool {
	return kind.Obeys(removal.Delay) && b.RequeueIfBefore(now, delayEnd)
}

// allowedByRate returns how many more removals Policy.MaxReclaimsPerMinute allows now. It also forgets the removals that are too old to
// count.
func (b *brakes) allowedByRate(now time.Time, kind removal.Removal) int32 {
	if !kind.Obeys(removal.Rate) {
		return unlimited
	}
	hasExpired := func(g checkpoint.Grant) bool { return !b.RequeueIfBefore(now, g.At.Add(reclaimWindow)) }
	b.recentStarts = slices.DeleteFunc(b.recentStarts, hasExpired)
	left := b.Policy.MaxReclaimsPerMinute
	for _, g := range b.recentStarts {
		left -= g.Count
	}
	return max(left, 0)
}

// allowedByBudgets returns how many more removals the policy's disruption budgets allow now.
func (b *brakes) allowedByBudgets(now time.Time, kind removal.Removal) int32 {
	if !kind.Obeys(removal.Budget) {
		return unlimited
	}
	left := int32(unlimited)
	for _, budget := range b.Policy.DisruptionBudgets {
		size := budgetSize(now, b.Scope, budget, b.machines.Count((*machine.Machine).Up))
		if size != unlimited {
			left = max(0, min(left, size-b.reclaims.totalToDrain()))
		}
	}
	return left
}

// allowedByMaxReplacements returns how many more removals Policy.MaxReplacements allows now.
func (b *brakes) allowedByMaxReplacements(kind removal.Removal) int32 {
	if !kind.Obeys(removal.Replacements) {
		return unlimited
	}
	limit, inProgress := b.maxReplacements()
	return int32(max(limit-inProgress, 0))
}

// maxReplacements returns how many machines may be replaced at a time, and how many are being replaced now.
//
// If Policy.MaxReplacements is a percentage, it is a percentage of the machines that are not being replaced. Otherwise an old machine and its
// replacement could both be counted.
func (b *brakes) maxReplacements() (limit, inProgress int) {
	inProgress = b.machines.Count(func(m *machine.Machine) bool { return m.IsReplaced() && !m.InGracePeriod() })
	otherMachines := b.machines.Count((*machine.Machine).Up) - inProgress
	// Ignore the error, because the configuration has been validated. An invalid value would give a limit of 0.
	limit, _ = intstr.GetScaledValueFromIntOrPercent(&b.Policy.MaxReplacements, max(otherMachines, 1), true)
	return limit, inProgress
}
