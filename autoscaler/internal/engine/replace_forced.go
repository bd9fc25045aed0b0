package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
)

// The cluster refuses to drain a machine with protected pods. If such a machine is outdated and has a termination grace period, the engine
// terminates it without a drain. The provider then drains it, and ends the protected pods after the grace period.

// terminateIfBlocked terminates an outdated machine that has a grace period, if protected pods block its drain. It waits for two things:
//
//  1. All pods must have a place on Ready machines. That includes the protected pods, because the provider may evict them at once if it
//     does not know of their protection.
//  2. After that, a new list from the provider must confirm that the machine still has the grace period.
//
// If the budget of the machine's group has dropped to zero, it cancels the replacement instead.
func (r replacer) terminateIfBlocked(now time.Time, m *machine.Machine) {
	if r.demand.BlocksReplacement(m) && r.groupForbidsReplacements(now, m) {
		r.cancel(m, "the budgets of "+m.NodeGroup.Name+" allow no replacement")
		r.Wake(now)
	}
	grace := &m.Grace
	needsTermination := grace.Granted && r.demand.BlocksReplacement(m) // false if the replacement was just cancelled
	if !needsTermination || r.brakes.stops(replacement) || r.waitsForNewMachines(m) {
		grace.DueSince = time.Time{}
		return
	}
	if grace.DueSince.IsZero() {
		grace.DueSince = now // the wait for the provider's next list begins
		return
	}
	providerHasConfirmed := grace.ListedAt.Sub(grace.DueSince) >= machine.ProtectionLag
	if providerHasConfirmed {
		r.machines.Terminate(now, m, m.ReplacedText()+"; the provider ends its protected pods after the grace period")
	}
}

func (r replacer) groupForbidsReplacements(now time.Time, m *machine.Machine) bool {
	return m.NodeGroup != nil && r.brakes.groups.budgetSize(now, m.NodeGroup, replacement.Cause) == 0
}

// waitsForNewMachines reports whether any machine that should take pods from the replaced machine is still starting.
func (r replacer) waitsForNewMachines(replaced *machine.Machine) bool {
	podsToMove := r.demand.Last.Standing[replaced.ID]
	runsOnReplaced := func(n *capacity.Need) bool { return podsToMove[n.ID] > 0 }
	return slices.ContainsFunc(r.machines.Sorted(), func(m *machine.Machine) bool {
		if !m.InFlight() {
			return false
		}
		// A machine that was requested long after the replacement began is for new pods, so the replacement does not wait for it.
		launchedInTime := m.RequestedAt.Sub(replaced.CausedAt) < r.Policy.RegistrationDeadline
		return launchedInTime && r.demand.NeedOf(m.Allotment.Pods, runsOnReplaced) != nil
	})
}
