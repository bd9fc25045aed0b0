package engine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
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
	// KeptNodes lists the nodes that stay only because of a local volume, or because an annotation forbids their repair.
	KeptNodes []KeptNode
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
	Needs []podneeds.Need
	// Barred lists the names of the offerings that the cluster may not use.
	Barred []string
	// OwnOfferings lists the cluster's own offerings. It is nil if the cluster uses the common offerings from Engine.Stock.
	OwnOfferings []capacity.Offering
}

// Status returns the state of a cluster. The cluster has to exist.
func (e *Engine) Status(id string) Status {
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
		DrainsStopped:  c.demand.Successors.StopReason() != "",
		Closed:         len(c.replacer.closing.closedIDs()),
		UnmatchedNodes: c.machines.NodeHealth.UnmatchedNodes(),
		UnusedNodes:    c.unusedLaunches.Nodes(),
		Slowed:         c.unusedLaunches.Slowed(c.demand.HeardAt),
	}
	status.FailedTerminations = len(c.machines.FailedTerminations())
	status.KeptNodes = c.keptNodes()
	status.ForeignMachines = c.machines.LeftAlone()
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

// StockForMetrics returns the offerings with their remaining stock. To limit the number of time series, it filters them if there are more than
// maxPools pools in total. It then returns only the offerings that are in use or whose stock is known.
func (e *Engine) StockForMetrics(maxPools int) []capacity.Offering {
	var all, inUseOrKnown []capacity.Offering
	pools := 0
	for _, stock := range e.shared.Stocks() {
		inUse := stock.InUse()
		for i, o := range stock.Remaining() {
			pools += len(o.Domains)
			if pools <= maxPools {
				all = append(all, o)
			}
			if inUse[o.Name] || !stock.Offerings[i].StockUnknown {
				inUseOrKnown = append(inUseOrKnown, o)
			}
		}
	}
	if pools <= maxPools {
		return all
	}
	return inUseOrKnown
}
