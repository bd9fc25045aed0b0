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
	// Pods is the demand without headroom, by verdict.
	Pods                 map[plan.VerdictState]int64
	Held, Silent, Halted bool
	Unreachable          bool
	// Reclaims is how many machines the cluster has to drain, selected or not.
	Reclaims int32
	// Overdue counts the machines that have to be replaced, and Closed those of them that are closed. OverdueSince is the earliest time at which one became due.
	Overdue, Closed int
	OverdueSince    time.Time
	// UnmatchedNodes counts the Ready Nodes of the provider that belong to no machine.
	UnmatchedNodes int
	// UnusedNodes counts against the budget for nodes without a pod. Slowed counts the needs and machines whose launches pause because of it.
	UnusedNodes, Slowed int
	// RepairsHeld: too many Nodes are not Ready.
	RepairsHeld bool
	// CostPerHour is that of all machines that exist or are requested, at the current prices.
	CostPerHour float64
	// Needs are those of the last roll-up, for the lower bound of the price. They never change, so they may be read without the engine's lock.
	Needs []capacity.Need
	// Barred are the names of the offerings that the cluster may not use.
	Barred []string
	// OwnOfferings are set if the cluster does not have those of Stock.
	OwnOfferings []capacity.Offering
}

// Status returns the state of a known cluster.
func (e Control) Status(id string) Status {
	c := e.clusters[id]
	s := Status{Machines: map[machine.State]int{}, Pods: map[plan.VerdictState]int64{}, Held: c.brakes.holdReason != "", Silent: c.demand.Silent,
		Halted: c.halted != nil && !e.Summarized(id), Reclaims: c.reclaims.totalToDrain(), Needs: c.devices.BoundNeeds(), Barred: c.Barred(),
		RepairsHeld: c.replacer.repairs.held, Closed: len(c.replacer.closing.closedIDs()), UnmatchedNodes: c.machines.NodeHealth.UnmatchedNodes(),
		UnusedNodes: c.unusedLaunches.Nodes(), Slowed: c.unusedLaunches.Slowed(c.demand.HeardAt), Unreachable: c.Unreachable}
	if c.Stock != e.shared.Stock {
		s.OwnOfferings = c.Stock.Remaining()
	}
	for _, m := range c.machines.Sorted() {
		s.Machines[m.State]++
		if m.Due() {
			s.Overdue++
			s.OverdueSince = timeutil.Earliest(s.OverdueSince, m.DueState.Get().DueSince)
		}
		switch o := c.Offering(m.Offering); {
		case !m.UsesStock():
		case o != nil:
			s.CostPerHour += inventory.CostIn(&o.Offering, m.Domain)
		default:
			s.CostPerHour += m.Cost
		}
	}
	for _, v := range c.verdicts.all {
		if n := c.demand.Needs[v.NeedID]; n == nil || n.Headroom == 0 || n.Headroom != n.Count {
			s.Pods[plan.VerdictMet] += int64(v.Met)
			s.Pods[plan.VerdictInFlight] += int64(v.InFlight)
			s.Pods[plan.VerdictShort] += int64(v.Short)
		}
	}
	return s
}
