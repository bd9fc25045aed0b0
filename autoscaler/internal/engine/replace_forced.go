package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
)

// The cluster refuses to drain a machine with protected pods. If such a machine is outdated and has a termination grace period, the engine
// terminates it without a drain. The provider then drains it, and ends the protected pods after the grace period.

// terminateIfBlocked terminates an outdated machine whose protected pods block its drain. It first waits until the pods have another place, and
// then until a later list from the provider confirms the grace period. Protected pods need another place too, because the provider may not know
// of their protection and evict them at once.
func (s replacer) terminateIfBlocked(now time.Time, m *machine.Machine) {
	if s.demand.BlocksReplacement(m) && s.groupForbidsReplacements(now, m) {
		s.cancel(m, "the budgets of "+m.NodeGroup.Name+" allow no replacement")
		s.Wake(now)
	}
	grace := &m.Grace
	isBlocked := grace.Granted && s.demand.BlocksReplacement(m)
	switch {
	case !isBlocked || s.brakes.stops(replacement) || s.waitsForNewMachines(m):
		grace.DueSince = time.Time{}
	case grace.DueSince.IsZero():
		grace.DueSince = now
	case grace.ListedAt.Sub(grace.DueSince) >= machine.ProtectionLag:
		s.machines.Terminate(now, m, m.ReplacedText()+"; the provider ends its protected pods after the grace period")
	}
}

func (s replacer) groupForbidsReplacements(now time.Time, m *machine.Machine) bool {
	return m.NodeGroup != nil && s.brakes.groups.budgetSize(now, m.NodeGroup, replacement.Cause) == 0
}

// waitsForNewMachines reports whether machines that were launched for the pods of a replaced machine are not Ready yet.
func (s replacer) waitsForNewMachines(replaced *machine.Machine) bool {
	runsOnReplaced := func(n *capacity.Need) bool { return s.demand.Last.Standing[replaced.ID][n.ID] > 0 }
	return slices.ContainsFunc(s.machines.Sorted(), func(m *machine.Machine) bool {
		if !m.InFlight() {
			return false
		}
		// A much later launch is for other pods of the same needs.
		launchedInTime := m.RequestedAt.Sub(replaced.CausedAt) < s.Policy.RegistrationDeadline
		return launchedInTime && s.demand.NeedOf(m.Allotment.Pods, runsOnReplaced) != nil
	})
}
