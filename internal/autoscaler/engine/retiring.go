package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan"
)

// retiring tracks the machines that should become empty as their pods end. The cluster taints their Nodes, so that new pods prefer other nodes.
type retiring struct {
	*scope.Scope
	machines     *lifecycle.Machines
	flapping     *failures.Flapping
	reservations *reservations
	all          []plan.Retiring
}

// set replaces the list of retiring machines with the list from a new plan, except for machines that must not retire. If the list has changed,
// it schedules a feed, and tells the flapping detector which machines are needed again.
func (r *retiring) set(now time.Time, planned []plan.Retiring) {
	previous := r.all
	for _, m := range r.machines.Sorted() {
		m.Retiring = nil
	}
	r.all = make([]plan.Retiring, 0, len(planned)) // Machine.Retiring points into this slice, so append must not reallocate it
	emptySeen := map[inventory.Pool]int{}
	for _, entry := range planned {
		m := r.machines.ByID[entry.Machine]
		if m != nil && r.mustNotRetire(m, emptySeen) {
			continue
		}
		r.all = append(r.all, entry)
		if m != nil {
			m.Retiring = &r.all[len(r.all)-1]
			// Also delay the taint if a workload with a topology spread has just disappeared and may come back. See rememberSpreads.
			m.Retiring.Untainted = entry.Untainted || r.RequeueIfBefore(now, m.Pauses.Get().SpreadsUntil)
		}
	}
	if !slices.Equal(previous, r.all) {
		r.SchedulePublish()
		r.recordReturnedDemand(now, previous)
	}
}

// recordReturnedDemand tells the flapping detector which retiring machines are needed again. A machine is needed again if its pods fitted
// on other machines in the previous plan, but no longer do.
func (r *retiring) recordReturnedDemand(now time.Time, previous []plan.Retiring) {
	for _, entry := range previous {
		if !entry.Fits {
			continue
		}
		m := r.machines.ByID[entry.Machine]
		if m == nil || m.State != machine.Active {
			continue
		}
		if m.Retiring == nil || !m.Retiring.Fits {
			r.flapping.Used(now, m.Pool(), 1)
		}
	}
}

// mustNotRetire reports whether to reject the plan's proposal to retire a machine. A machine must not retire if its node group is never
// consolidated. An empty machine also must not retire if a reservation needs it, because the taint would keep the reservation's pods away.
//
// Reservations do not name specific machines, so the first empty machines of each pool are kept for them. emptySeen counts each pool's empty
// machines across calls.
func (r *retiring) mustNotRetire(m *machine.Machine, emptySeen map[inventory.Pool]int) bool {
	if m.NodeGroup != nil && m.NodeGroup.NeverConsolidate {
		return true
	}
	if m.PlannedPods() > 0 {
		return false
	}
	reserved, _ := r.reservations.keptMachines(m.Pool())
	emptySeen[m.Pool()]++
	return emptySeen[m.Pool()] <= reserved
}

// spreadTaintDelay is how long the retiring taint is delayed after all pods of a workload with a topology spread have disappeared. It is meant
// to outlast a rollout with the strategy Recreate, during which a workload has no pods.
const spreadTaintDelay = 5 * time.Minute

// rememberSpreads delays the retiring taint when a workload that was spread across nodes disappears, because its pods may come back and require
// many nodes. For the duration of spreadTaintDelay, no new taints are added, and the machines that ran the workload lose their taints.
//
// A workload has disappeared if it is in previousNeeds, from the last plan, but not in currentNeeds, which is keyed by need ID.
func (r *retiring) rememberSpreads(now time.Time, previousNeeds []podneeds.Need, currentNeeds map[string]*podneeds.Need) {
	for i := range previousNeeds {
		need := &previousNeeds[i]
		if stillExists := currentNeeds[need.ID] != nil; stillExists {
			continue
		}
		if spreadsOverNodes := podspread.RulesOf(need.Profile.Spread, need.Profile.AntiAffinity).Nodes; !spreadsOverNodes {
			continue
		}
		for _, m := range r.machines.Sorted() {
			isTainted := m.Retiring != nil && !m.Retiring.Untainted
			if !isTainted || m.Assignment.Pods[need.ID] > 0 {
				m.Pauses.Edit().SpreadsUntil = now.Add(spreadTaintDelay)
			}
		}
	}
}
