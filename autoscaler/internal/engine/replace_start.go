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

// start selects the machines to replace. A machine whose Node is not Ready is terminated. Any other selected machine gets no more planned pods,
// and is drained once its pods fit elsewhere.
func (r replacer) start(now time.Time) {
	r.daemons.Update(now)
	withoutRoom := r.daemons.Due(now)
	var candidates []*machine.Machine
	for _, m := range r.machines.Sorted() {
		r.cancelIfObsolete(m)
		_, lacksRoom := withoutRoom[m]
		r.updateDueState(now, m, lacksRoom)
		if !m.Due() || m.DueState.Get().Held || m.Leaving() {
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

// takeOverDrain turns the running drain of a machine that is due into a replacement, so that new demand does not cancel the drain.
func (r replacer) takeOverDrain(now time.Time, m *machine.Machine) {
	evictsPods := m.State == machine.Reclaiming && !m.WasEmpty
	if evictsPods && r.brakes.hasNonZeroReplacementBudget(now, m) {
		m.Replaced = m.DueState.Get().DueFor
		r.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
	}
}

// isCandidate reports whether the replacement of a machine that is due could start now, apart from the budgets.
func (r replacer) isCandidate(now time.Time, m *machine.Machine) bool {
	if m.State != machine.Active || !r.knowsPods(now, m, m.DueState.Get().DueFor.Kind) {
		return false
	}
	return !r.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil)
}

// sortCandidates puts closed machines first. Machines whose replacement was postponed or refused come last. Among equal machines, the empty
// machines come first.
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
		keptForEmpty := min(groups.queuedEmpty[m.GroupName()], groupBudget(m, capacity.RemovalSurplus))
		if allowed == 0 || startedInGroup[m.NodeGroup]+keptForEmpty >= groupBudget(m, replacement.Cause) {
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
		m.Replaced = m.DueState.Get().DueFor
		if m.Replaced.Kind == machine.ReplacedNoRoom {
			r.daemons.Started(now, withoutRoom[m])
			// The scheduler may have placed pods differently from the plan. The new nodes have to suit the pods that really leave.
			r.machines.FollowSurvey(r.demand.Last.Standing)
		}
		r.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
	}
}

// cancelIfObsolete cancels a replacement whose drain has not started, if its reason is gone or pods forbid it now.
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
