package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// start runs before each plan. It finds the machines that have to be replaced, closes machines to new pods, and starts repairs. Then it starts
// as many replacements as the budgets allow.
//
// Starting a replacement only marks the machine as leaving. The plan then moves its pods, and requestDrains asks for the drain.
func (r replacer) start(now time.Time) {
	r.daemons.Update(now)
	pendingDaemons := r.daemons.Due(now)
	for _, m := range r.machines.Sorted() {
		_, lacksRoom := pendingDaemons[m]
		r.updateDueState(now, m, lacksRoom)
	}
	var candidates []*machine.Machine
	for _, m := range r.machines.Sorted() {
		r.cancelIfObsolete(now, m)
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
		r.startWithinBudgets(now, candidates, pendingDaemons)
	}
}

// takeOverDrain handles a machine that has to be replaced, but is already being drained to save cost. It changes the cause to Replaced, so that
// the drain is not cancelled if the demand grows again.
func (r replacer) takeOverDrain(now time.Time, m *machine.Machine) {
	evictsPods := m.State == machine.Reclaiming && !m.WasEmpty
	if evictsPods && r.brakes.hasNonZeroReplacementBudget(now, m) {
		m.Replaced = m.DueState.Get().DueFor
		r.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
	}
}

// isAboutToReplace reports whether a machine with pods has expired, and only waits for its turn. No saving moves these pods meanwhile,
// because a saving may leave a successor pending until the old Node is gone.
func (r replacer) isAboutToReplace(now time.Time, m *machine.Machine) bool {
	due := m.DueState.Get()
	return due.DueFor.Kind == machine.ReplacedExpired && !due.Held && r.demand.HasPods(m) && r.brakes.hasNonZeroReplacementBudget(now, m)
}

// isCandidate reports whether the replacement of a machine could start now, if the budgets allow it. The machine must be Active, its pods
// must be known and free to move, and the cluster must not have refused its drain recently. After such a refusal, it schedules a plan for the
// end of the pause.
func (r replacer) isCandidate(now time.Time, m *machine.Machine) bool {
	if m.State != machine.Active || r.brakes.keepsPods(m) || !r.hasCurrentPodInfo(now, m, m.DueState.Get().DueFor.Kind) {
		return false
	}
	recentlyRefused := r.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil)
	return !recentlyRefused
}

// sortCandidates sorts machines in the order in which they are replaced. Machines that are closed to new pods come first. Machines whose
// replacement was postponed or refused come last, so that they do not block other machines. Remaining ties are broken in favor of empty
// machines.
func (r replacer) sortCandidates(candidates []*machine.Machine) {
	groups := r.brakes.groups
	slices.SortStableFunc(candidates, func(a, b *machine.Machine) int {
		pausesA := a.Pauses.Get()
		pausesB := b.Pauses.Get()
		return cmp.Or(
			podneeds.CompareBools(b.Closed, a.Closed),
			pausesA.PostponedAt.Compare(pausesB.PostponedAt),
			cmp.Compare(pausesA.Refusals, pausesB.Refusals),
			podneeds.CompareBools(groups.isEmpty(b), groups.isEmpty(a)),
		)
	})
}

// startWithinBudgets starts to replace as many candidates as the brakes and the budgets of their groups allow. If a machine has no room for a
// DaemonSet's pod, pendingDaemons maps the machine to that DaemonSet.
func (r replacer) startWithinBudgets(now time.Time, candidates []*machine.Machine, pendingDaemons map[*machine.Machine]nodetemplate.Daemon) {
	groups := r.brakes.groups
	withoutStock := r.brakes.groupsWithoutStock(now, replacement)
	startsLeft := r.brakes.allowed(now, replacement)
	groupBudget := groups.cachedBudgets(now)
	startedInGroup := map[*provider.NodeGroup]int32{}
	defaultBudgetLeft := r.brakes.allowedByDefaultBudget(now)
	for _, m := range candidates {
		// Empty surplus machines get the group's budget before replacements do.
		budgetForEmptyMachines := min(groups.queuedEmpty[m.GroupName()], groupBudget(m, capacity.RemovalSurplus))
		usedInGroup := startedInGroup[m.NodeGroup] + budgetForEmptyMachines
		if startsLeft == 0 || usedInGroup >= groupBudget(m, replacement.Cause) {
			continue
		}
		if withoutStock[m.GroupName()] || r.renewals.mustWait(m) {
			continue
		}
		if r.brakes.hasDefaultBudget(m, replacement) {
			if defaultBudgetLeft == 0 {
				continue
			}
			defaultBudgetLeft--
		}
		startsLeft--
		startedInGroup[m.NodeGroup]++
		r.markAsLeaving(now, m, pendingDaemons[m])
	}
}

// markAsLeaving starts the replacement of one machine. pendingDaemon is used only if the machine is replaced because it has no room for
// that DaemonSet's pod.
func (r replacer) markAsLeaving(now time.Time, m *machine.Machine, pendingDaemon nodetemplate.Daemon) {
	m.Replaced = m.DueState.Get().DueFor
	if m.Replaced.Kind == machine.ReplacedNoRoom {
		r.daemons.Started(now, pendingDaemon)
		// The scheduler may have placed pods differently from the plan. Make the planned pods match the running pods, so that the new nodes
		// suit the pods that really have to move.
		r.machines.FollowSurvey(r.demand.Last.Standing)
	}
	r.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
}

// cancelIfObsolete cancels the replacement of a machine if it is no longer necessary, or if pods now block it. The function does nothing once
// the drain has started.
func (r replacer) cancelIfObsolete(now time.Time, m *machine.Machine) {
	if !m.AwaitsReplacement() {
		return
	}
	kind := m.Replaced.Kind
	switch {
	case kind == machine.ReplacedNoRoom && r.demand.Reported && !r.daemons.WaitFor(m):
		r.cancel(m, "no pod of a DaemonSet waits for free capacity on it")
	case kind == machine.ReplacedOutdated && m.Outdated == "":
		r.cancel(m, "it is no longer outdated")
	case r.brakes.keepsPods(m):
		r.cancel(m, "evicted pods have no replacement pods")
	case r.isBlockedByPods(m, kind) && !r.awaitsRecovery(now, m):
		r.cancel(m, r.blockedText(m))
	}
}

// blockedText says why the pods of a machine block its replacement.
func (r replacer) blockedText(m *machine.Machine) string {
	waitsForDeadline := r.demand.Last.Degraded[m.ID] > 0 && !m.IsDeadline(m.Replaced.Kind)
	hasNoPodToSpare := r.demand.Last.Indispensable[m.ID] > r.demand.Last.Degraded[m.ID]
	if waitsForDeadline || hasNoPodToSpare {
		return "it has a pod that its workload cannot spare"
	}
	return "it has protected pods or running Jobs"
}

// awaitsRecovery reports whether a machine with a grace period keeps its replacement although a workload cannot spare its pods. The workload
// may only be starting a pod, as in a rollout.
func (r replacer) awaitsRecovery(now time.Time, m *machine.Machine) bool {
	hasGracePeriod := m.ReplacedAsOutdated() && m.Grace.Granted
	return hasGracePeriod && r.RequeueIfBefore(now, m.CausedAt.Add(r.Policy.RegistrationDeadline))
}
