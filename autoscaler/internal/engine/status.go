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
	Pods map[plan.VerdictState]int64
	// Held is true if a brake stops the removal of surplus machines, for example after a collapse of the demand.
	Held bool
	// Silent is true if the cluster has stopped sending roll-ups.
	Silent bool
	// Halted is true if the cluster's stored state is unreadable, or if the cluster is moving to another replica.
	Halted bool
	// Unreachable is true if the provider cannot reach the cluster.
	Unreachable bool
	// Reclaims counts the machines that the cluster is draining or still has to select for a drain.
	Reclaims int32
	// Overdue counts the machines that have to be replaced. Closed counts the machines that get no new pods, so that they can go.
	Overdue, Closed int
	// OverdueSince is the earliest time at which any of the overdue machines became due for replacement.
	OverdueSince time.Time
	// UnmatchedNodes counts the provider's Ready Nodes that belong to no machine.
	UnmatchedNodes int
	// UnusedNodes counts the new nodes that never got a pod. Launches are slowed down if there are too many.
	UnusedNodes int
	// Slowed counts the needs and machines whose launches are paused because too many new nodes never got a pod.
	Slowed int
	// RepairsHeld is true if repairs are held back because too many Nodes are not Ready.
	RepairsHeld bool
	// DrainsStopped is true if savings and replacements are stopped because the successors of several workloads have failed.
	DrainsStopped bool
	// FailedTerminations counts the machines that the provider fails to terminate.
	FailedTerminations int
	// ForeignMachines counts the listed machines that are left alone, because neither a launch nor a Node is known.
	ForeignMachines int
	// CostPerHour is the cost of all machines that exist or are requested, at the current prices.
	CostPerHour float64
	// Needs lists the needs of the last roll-up, for computing the lower bound of the cost. The slice never changes, so it may be read without
	// the engine's lock.
	Needs []capacity.Need
	// Barred lists the names of the offerings that the cluster may not use.
	Barred []string
	// OwnOfferings lists the cluster's own offerings. It is nil if the cluster uses the common offerings from Control.Stock.
	OwnOfferings []capacity.Offering
}

// Status returns the state of a cluster. The cluster has to exist.
func (c Control) Status(id string) Status {
	cl := c.clusters[id]
	status := Status{
		Machines:       map[machine.State]int{},
		Pods:           cl.podsByVerdict(),
		Held:           cl.brakes.holdReason != "",
		Silent:         cl.demand.Silent,
		Halted:         cl.halted != nil && !c.HasOnlySummary(id),
		Unreachable:    cl.Unreachable,
		Reclaims:       cl.reclaims.totalToDrain(),
		Needs:          cl.devices.BoundNeeds(),
		Barred:         cl.Barred(),
		RepairsHeld:    cl.replacer.repairs.held,
		DrainsStopped:  cl.demand.Successors.StopReason() != "",
		Closed:         len(cl.replacer.closing.closedIDs()),
		UnmatchedNodes: cl.machines.NodeHealth.UnmatchedNodes(),
		UnusedNodes:    cl.unusedLaunches.Nodes(),
		Slowed:         cl.unusedLaunches.Slowed(cl.demand.HeardAt),
	}
	status.FailedTerminations = len(cl.machines.FailedTerminations())
	status.ForeignMachines = cl.machines.LeftAlone()
	if cl.Stock != c.shared.Stock {
		status.OwnOfferings = cl.Stock.Remaining()
	}
	for _, m := range cl.machines.Sorted() {
		status.Machines[m.State]++
		if m.Due() {
			status.Overdue++
			status.OverdueSince = timeutil.Earliest(status.OverdueSince, m.DueState.Get().DueSince)
		}
		if m.UsesStock() {
			status.CostPerHour += cl.currentCost(m)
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
