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
func (r replacer) terminateIfBlocked(now time.Time, m *machine.Machine) {
	if r.demand.BlocksReplacement(m) && r.groupForbidsReplacements(now, m) {
		r.cancel(m, "the budgets of "+m.NodeGroup.Name+" allow no replacement")
		r.Wake(now)
	}
	grace := &m.Grace
	isBlocked := grace.Granted && r.demand.BlocksReplacement(m)
	switch {
	case !isBlocked || r.brakes.stops(replacement) || r.waitsForNewMachines(m):
		grace.DueSince = time.Time{}
	case grace.DueSince.IsZero():
		grace.DueSince = now
	case grace.ListedAt.Sub(grace.DueSince) >= machine.ProtectionLag:
		r.machines.Terminate(now, m, m.ReplacedText()+"; the provider ends its protected pods after the grace period")
	}
}

func (r replacer) groupForbidsReplacements(now time.Time, m *machine.Machine) bool {
	return m.NodeGroup != nil && r.brakes.groups.budgetSize(now, m.NodeGroup, replacement.Cause) == 0
}

// waitsForNewMachines reports whether machines that were launched for the pods of a replaced machine are not Ready yet.
func (r replacer) waitsForNewMachines(replaced *machine.Machine) bool {
	runsOnReplaced := func(n *capacity.Need) bool { return r.demand.Last.Standing[replaced.ID][n.ID] > 0 }
	return slices.ContainsFunc(r.machines.Sorted(), func(m *machine.Machine) bool {
		if !m.InFlight() {
			return false
		}
		// A much later launch is for other pods of the same needs.
		launchedInTime := m.RequestedAt.Sub(replaced.CausedAt) < r.Policy.RegistrationDeadline
		return launchedInTime && r.demand.NeedOf(m.Allotment.Pods, runsOnReplaced) != nil
	})
}
