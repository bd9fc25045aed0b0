package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/nodetemplate"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// start runs before each plan. It updates which machines have to be replaced, closes machines, and starts the repairs. Then it starts as
// many replacements as the budgets allow.
//
// Starting a replacement only marks the machine as leaving. The plan then moves its pods, and requestDrains asks for the drain.
func (r replacer) start(now time.Time) {
	r.daemons.Update(now)
	withoutRoom := r.daemons.Due(now)
	var candidates []*machine.Machine
	for _, m := range r.machines.Sorted() {
		r.cancelIfObsolete(m)
		_, lacksRoom := withoutRoom[m]
		r.updateDueState(now, m, lacksRoom)
		blockedByPods := m.DueState.Get().Held
		if !m.Due() || blockedByPods || m.Leaving() {
			continue
		}
		r.takeOverDrain(now, m)
		if r.isCandidate(now, m) {
			candidates = append(candidates, m)
		}
	}
	r.closing.update(now)
	r.repairs.run(now)
	if len(candidates) > 0 {
		r.sortCandidates(candidates)
		r.startWithinBudgets(now, candidates, withoutRoom)
	}
}

// takeOverDrain handles a machine that has to be replaced, but is already being drained to save cost. It changes the cause to Replaced,
// because new demand would cancel a saving, but does not cancel a replacement.
func (r replacer) takeOverDrain(now time.Time, m *machine.Machine) {
	evictsPods := m.State == machine.Reclaiming && !m.WasEmpty
	if evictsPods && r.brakes.hasNonZeroReplacementBudget(now, m) {
		m.Replaced = m.DueState.Get().DueFor
		r.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
	}
}

// isCandidate reports whether the replacement of a machine could start now, if the budgets allow it. The machine must be Active, its pods
// must be known, and the cluster must not have refused its drain recently.
func (r replacer) isCandidate(now time.Time, m *machine.Machine) bool {
	if m.State != machine.Active || !r.knowsPods(now, m, m.DueState.Get().DueFor.Kind) {
		return false
	}
	recentlyRefused := r.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil)
	return !recentlyRefused
}

// sortCandidates sorts machines in the order in which they are replaced. Closed machines come first. Machines whose replacement was
// postponed or refused come last, so that they do not block other machines. Among equal machines, empty machines come first.
func (r replacer) sortCandidates(candidates []*machine.Machine) {
	groups := r.brakes.groups
	slices.SortStableFunc(candidates, func(a, b *machine.Machine) int {
		pausesA := a.Pauses.Get()
		pausesB := b.Pauses.Get()
		return cmp.Or(
			capacity.CompareBools(b.Closed, a.Closed),
			pausesA.PostponedAt.Compare(pausesB.PostponedAt),
			cmp.Compare(pausesA.Refusals, pausesB.Refusals),
			capacity.CompareBools(groups.isEmpty(b), groups.isEmpty(a)),
		)
	})
}

// startWithinBudgets starts to replace as many candidates as the brakes and the budgets of their groups allow. withoutRoom maps a machine to the
// DaemonSet whose pod has no room on it.
func (r replacer) startWithinBudgets(now time.Time, candidates []*machine.Machine, withoutRoom map[*machine.Machine]nodetemplate.Daemon) {
	groups := r.brakes.groups
	withoutStock := r.brakes.groupsWithoutStock(now, replacement)
	allowed := r.brakes.allowed(now, replacement)
	groupBudget := groups.cachedBudgets(now)
	startedInGroup := map[*provider.NodeGroup]int32{}
	defaultBudgetLeft := r.brakes.allowedByDefaultBudget(now)
	for _, m := range candidates {
		// Empty surplus machines get the group's budget before replacements do.
		keptForEmpty := min(groups.queuedEmpty[m.GroupName()], groupBudget(m, capacity.RemovalSurplus))
		usedInGroup := startedInGroup[m.NodeGroup] + keptForEmpty
		if allowed == 0 || usedInGroup >= groupBudget(m, replacement.Cause) {
			continue
		}
		if withoutStock[m.GroupName()] || r.renewals.delays(m) {
			continue
		}
		if r.brakes.hasDefaultBudget(m, replacement) {
			if defaultBudgetLeft == 0 {
				continue
			}
			defaultBudgetLeft--
		}
		allowed--
		startedInGroup[m.NodeGroup]++
		r.markAsLeaving(now, m, withoutRoom[m])
	}
}

// markAsLeaving starts the replacement of one machine. pendingDaemon is used only if the machine is replaced because it has no room for
// that DaemonSet's pod.
func (r replacer) markAsLeaving(now time.Time, m *machine.Machine, pendingDaemon nodetemplate.Daemon) {
	m.Replaced = m.DueState.Get().DueFor
	if m.Replaced.Kind == machine.ReplacedNoRoom {
		r.daemons.Started(now, pendingDaemon)
		// The scheduler may have placed pods differently from the plan. Update the planned pods to the running pods, so that the new
		// nodes suit the pods that really have to move.
		r.machines.FollowSurvey(r.demand.Last.Standing)
	}
	r.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
}

// cancelIfObsolete cancels the replacement of a machine if its reason is gone, or if pods now block it. It does nothing once the drain has
// started.
func (r replacer) cancelIfObsolete(m *machine.Machine) {
	if !m.AwaitsReplacement() {
		return
	}
	kind := m.Replaced.Kind
	switch {
	case kind == machine.ReplacedNoRoom && r.demand.Reported && !r.daemons.WaitFor(m):
		r.cancel(m, "no pod of a DaemonSet waits for room on it")
	case kind == machine.ReplacedOutdated && m.Outdated == "":
		r.cancel(m, "it is no longer outdated")
	case r.heldByPods(m, kind):
		r.cancel(m, "it has protected pods")
	}
}
