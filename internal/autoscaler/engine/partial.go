package engine

import (
	"slices"

	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// markPartial sets Machine.Partial on machines that were launched for pods that never started, for example because a gang got only half of its
// machines. Such machines are removed soon if they stay empty. It is called after each plan.
//
// To detect this, it records in Machine.Awaits which need a new machine was launched for. It clears the field once any need that is planned on
// the machine has started.
func markPartial(demand *rollups.Demand, machines *lifecycle.Machines, unused *failures.UnusedLaunchBudget, verdicts []plan.Verdict) {
	isTracked := func(m *machine.Machine) bool { return m.Awaits != "" || m.InFlight() }
	if !slices.ContainsFunc(machines.Sorted(), isTracked) {
		return
	}
	waiting := waitingNeeds(demand, verdicts)
	hasStarted := func(n *podneeds.Need) bool { return !waiting[n.ID] }
	anyNeed := func(*podneeds.Need) bool { return true }
	for _, m := range machines.Sorted() {
		if !isTracked(m) {
			continue
		}
		if demand.NeedOf(m.Assignment.Pods, hasStarted) != nil {
			m.Awaits = ""
		} else if need := demand.NeedOf(m.Assignment.Pods, anyNeed); need != nil {
			m.Awaits = need.ID
		}
		if m.Awaits == "" {
			m.Partial = false
			continue
		}
		// Mark the machine only if its need no longer waits, or a launch in its pool has failed. Otherwise the nodes may not suit the pods,
		// and a machine that was removed early would only be launched again.
		// Pods that have given up could have used the machine, and so can the next ones.
		needNoLongerWaits := !waiting[m.Awaits] && !unused.WasForPendingPods(m)
		m.Partial = needNoLongerWaits || machines.Backoffs.Has(m.Pool())
	}
}

// waitingNeeds returns the set of needs that have not started yet. A need has started if the plan has room for all its pods on Ready nodes, or
// if some of its pods are running while others are pending.
func waitingNeeds(demand *rollups.Demand, verdicts []plan.Verdict) map[string]bool {
	waiting := map[string]bool{}
	for _, v := range verdicts {
		if v.State == plan.VerdictMet {
			continue
		}
		if need := demand.Needs[v.NeedID]; need != nil {
			// A need can be waiting without any pending pods if its pods do not exist yet, as with a booking by the Kueue admission check.
			hasNoPendingPods := need.Pending == 0
			allPodsPending := need.Pending == need.Count
			waiting[need.ID] = hasNoPendingPods || allPodsPending
		}
	}
	return waiting
}
