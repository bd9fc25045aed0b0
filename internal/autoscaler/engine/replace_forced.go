package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// The cluster refuses to drain a machine with protected pods. If such a machine is outdated and has a termination grace period, the engine
// terminates it without a drain. The provider then drains it, and deletes the protected pods after the grace period.

// terminateIfBlocked terminates an outdated machine that has a grace period, if protected pods block its drain. It waits for three things:
//
//  1. Ready machines must have room for all pods. That includes the protected pods, because the provider may evict them at once if it
//     does not know of their protection.
//  2. The workloads must be able to spare the pods, and earlier evictions must have their successors. The provider checks neither.
//  3. After that, the provider must list its machines again, and confirm that this machine still has the grace period.
//
// If the disruption budget of the machine's node group has dropped to zero, it cancels the replacement instead.
func (r replacer) terminateIfBlocked(now time.Time, m *machine.Machine) {
	if r.demand.BlocksReplacement(m) && r.groupForbidsReplacements(now, m) {
		r.cancel(m, "the budgets of "+m.NodeGroup.Name+" allow no replacement")
		r.Wake(now)
	}
	grace := &m.Grace
	needsTermination := grace.Granted && r.demand.BlocksReplacement(m) // false if the replacement was just cancelled
	if !needsTermination || r.brakes.stops(replacement) || r.waitsForNewMachines(m) || r.waitsForWorkloads(now, m) {
		grace.DueSince = time.Time{}
		return
	}
	if grace.DueSince.IsZero() {
		grace.DueSince = now // start waiting for the provider to list its machines again
		return
	}
	providerHasConfirmed := grace.ListedAt.Sub(grace.DueSince) >= machine.ProtectionLag
	if providerHasConfirmed {
		r.machines.Terminate(now, m, m.ReplacedText()+"; the provider ends its protected pods after the grace period")
	}
}

// waitsForWorkloads reports whether the provider could evict a pod that its workload cannot spare. The manager must have seen each earlier
// grace period begin, because only then does it report the successors that are missing.
func (r replacer) waitsForWorkloads(now time.Time, m *machine.Machine) bool {
	if r.demand.Last.Indispensable[m.ID] > 0 || r.brakes.keepsPods(m) {
		return true
	}
	successors := r.demand.Successors
	isUnseen := func(other *machine.Machine) bool { return other.InGracePeriod() && !successors.AccountsFor(other.ID) }
	if slices.ContainsFunc(r.machines.Sorted(), isUnseen) || successors.AwaitsEvictions() {
		return true
	}
	return r.RequeueIfBefore(now, successors.AwaitedUntil())
}

func (r replacer) groupForbidsReplacements(now time.Time, m *machine.Machine) bool {
	return m.NodeGroup != nil && r.brakes.groups.budgetSize(now, m.NodeGroup, replacement.Cause) == 0
}

// waitsForNewMachines reports whether the pods of oldMachine are waiting for a new machine that is still starting.
func (r replacer) waitsForNewMachines(oldMachine *machine.Machine) bool {
	podsToMove := r.demand.Last.Standing[oldMachine.ID]
	runsOnOldMachine := func(n *podneeds.Need) bool { return podsToMove[n.ID] > 0 }
	return slices.ContainsFunc(r.machines.Sorted(), func(m *machine.Machine) bool {
		if !m.InFlight() {
			return false
		}
		// Do not wait for a machine that was requested long after the replacement began. Such a machine is meant for new pods.
		isForThisReplacement := m.RequestedAt.Sub(oldMachine.CausedAt) < r.Policy.RegistrationDeadline
		return isForThisReplacement && r.demand.NeedOf(m.Assignment.Pods, runsOnOldMachine) != nil
	})
}
