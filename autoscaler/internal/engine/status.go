package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Status is the state of a cluster, for metrics.
type Status struct {
	Machines map[machine.State]int
	// Pods counts the pods of all needs by their verdict. It leaves out headroom.
	Pods                 map[plan.VerdictState]int64
	Held, Silent, Halted bool
	Unreachable          bool
	// Reclaims counts the machines that the cluster is draining or still has to select for a drain.
	Reclaims int32
	// Overdue counts the machines that have to be replaced. Closed counts the overdue machines that are closed.
	Overdue, Closed int
	// OverdueSince is the earliest time at which an overdue machine became due.
	OverdueSince time.Time
	// UnmatchedNodes counts the provider's Ready Nodes that belong to no machine.
	UnmatchedNodes int
	// UnusedNodes is the number of nodes that count against the budget for nodes that never got a pod.
	UnusedNodes int
	// Slowed counts the needs and machines whose launches are paused because of the budget for unused nodes.
	Slowed int
	// RepairsHeld is true if repairs are held back because too many Nodes are not Ready.
	RepairsHeld bool
	// CostPerHour is the cost of all machines that exist or are requested, at the current prices.
	CostPerHour float64
	// Needs lists the needs of the last roll-up, for computing the lower bound of the cost. The slice never changes, so it may be read without
	// the engine's lock.
	Needs []capacity.Need
	// Barred lists the names of the offerings that the cluster may not use.
	Barred []string
	// OwnOfferings is set if the cluster has its own offerings instead of the offerings from Control.Stock.
	OwnOfferings []capacity.Offering
}

// Status returns the state of a known cluster.
func (e Control) Status(id string) Status {
	c := e.clusters[id]
	status := Status{
		Machines:       map[machine.State]int{},
		Pods:           c.podsByVerdict(),
		Held:           c.brakes.holdReason != "",
		Silent:         c.demand.Silent,
		Halted:         c.halted != nil && !e.HasOnlySummary(id),
		Unreachable:    c.Unreachable,
		Reclaims:       c.reclaims.totalToDrain(),
		Needs:          c.devices.BoundNeeds(),
		Barred:         c.Barred(),
		RepairsHeld:    c.replacer.repairs.held,
		Closed:         len(c.replacer.closing.closedIDs()),
		UnmatchedNodes: c.machines.NodeHealth.UnmatchedNodes(),
		UnusedNodes:    c.unusedLaunches.Nodes(),
		Slowed:         c.unusedLaunches.Slowed(c.demand.HeardAt),
	}
	if c.Stock != e.shared.Stock {
		status.OwnOfferings = c.Stock.Remaining()
	}
	for _, m := range c.machines.Sorted() {
		status.Machines[m.State]++
		if m.Due() {
			status.Overdue++
			status.OverdueSince = timeutil.Earliest(status.OverdueSince, m.DueState.Get().DueSince)
		}
		if m.UsesStock() {
			status.CostPerHour += c.currentCost(m)
		}
	}
	return status
}

// currentCost returns the hourly price of a machine's offering. If the offering no longer exists, it returns the machine's last known cost.
func (c *cluster) currentCost(m *machine.Machine) float64 {
	if o := c.Offering(m.Offering); o != nil {
		return inventory.CostIn(&o.Offering, m.Domain)
	}
	return m.Cost
}

// podsByVerdict counts the cluster's pods by their verdict. It leaves out needs that consist only of headroom.
func (c *cluster) podsByVerdict() map[plan.VerdictState]int64 {
	pods := map[plan.VerdictState]int64{}
	for _, v := range c.verdicts.all {
		need := c.demand.Needs[v.NeedID]
		onlyHeadroom := need != nil && need.Headroom != 0 && need.Headroom == need.Count
		if !onlyHeadroom {
			pods[plan.VerdictMet] += int64(v.Met)
			pods[plan.VerdictInFlight] += int64(v.InFlight)
			pods[plan.VerdictShort] += int64(v.Short)
		}
	}
	return pods
}
