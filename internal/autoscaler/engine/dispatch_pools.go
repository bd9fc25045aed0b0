package engine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/catalogue"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// poolsForDispatcher returns a row for each pool that a cluster may use. Unlike a feed, the rows have the exact stock:
//
//   - Free is the number of machines that are not in use, not reserved, and not set aside for another cluster.
//   - Available is how many of the free machines this cluster may launch now, within its limits.
//   - Total is how many machines the cluster could have in the pool at most, within its limits.
//
// Available and Total each count all that a limit leaves. Limits and TotalLimits show which pools share it.
func poolsForDispatcher(now time.Time, c *cluster, arbiter *stockArbiter) (rows []*fleetpb.Pool) {
	pausedDomains := c.machines.Backoffs.Closed(now)
	remaining := c.Stock.Remaining()
	limitsLeft := sizeLimits(c.machines, c.demand.Last.Quotas)
	limitsLeft = append(limitsLeft, unreadableQuotaLimits(c.demand.Last.Quotas)...)
	noMachines := &lifecycle.Machines{Scope: c.Scope}
	limitsIfEmpty := sizeLimits(noMachines, c.demand.Last.Quotas)
	setAside := arbiter.owedToOthers(c.ID)
	reserved := map[string]float64{} // by the name of a limit
	for i := range c.Stock.Offerings {
		if !inventory.MayUse(&c.Stock.Offerings[i], c.ID) {
			continue
		}
		expected := c.machines.Corrections.Apply(c.Stock.Offerings[i])
		for j, row := range c.poolRows(i, &expected) {
			pool := inventory.Pool{Offering: row.Offering, Domain: row.Domain}
			row.Free = max(remaining[i].Domains[j].Available-setAside[c.Stock.Source(pool)], 0)
			row.Paused = c.Unreachable || slices.Contains(pausedDomains[pool.Offering], pool.Domain)
			if !row.Paused {
				row.Available = row.Free
			}
			row.Limits = limitsOfPool(limitsLeft, &expected, &expected.Domains[j])
			row.TotalLimits = limitsOfPool(limitsIfEmpty, &expected, &expected.Domains[j])
			// Reserved machines will count against the limits once they are launched, so subtract them now.
			for _, l := range row.Limits {
				reserved[l.Name] += float64(c.reservations.held[pool]) * l.PerNode
			}
			rows = append(rows, row)
		}
	}
	// Apply the limits in a second loop, because a reservation in one pool may use up a limit that also covers other pools.
	for _, row := range rows {
		for _, l := range row.Limits {
			l.Left -= reserved[l.Name]
			row.Available = min(row.Available, nodesWithin(l))
		}
		for _, l := range row.TotalLimits {
			row.Total = min(row.Total, nodesWithin(l))
		}
	}
	return rows
}

// poolRows returns a row for each domain of the offering at this index in Stock.Offerings. expected is the offering with its corrections.
// The caller has to set the stock and the limits.
func (c *cluster) poolRows(offeringIndex int, expected *provider.Offering) (rows []*fleetpb.Pool) {
	o := &c.Stock.Offerings[offeringIndex]
	choices := catalogue.RequirementRows(o.Choices)
	for _, domain := range expected.Domains {
		labels := map[string]string{}
		maps.Copy(labels, expected.Labels)
		maps.Copy(labels, domain.Labels)
		resources := freeAfterDaemons(expected.Allocatable, c.demand.Last.Daemons, labels, o.Taints)
		row := &fleetpb.Pool{
			Offering:       o.Name,
			Domain:         domain.Name,
			Total:          domain.Available,
			Choices:        choices,
			DeviceTemplate: c.devices.Largest(offeringIndex),
			StockUnknown:   o.StockUnknown,
			Cost:           inventory.CostIn(&o.Offering, domain.Name),
			Shape:          &fleetpb.NodeShape{Labels: labels, Taints: wire.TaintsToProto(o.Taints), Resources: resources.Strings()},
		}
		if o.ProvisioningTime > 0 {
			row.ProvisioningTime = durationpb.New(o.ProvisioningTime)
		}
		rows = append(rows, row)
	}
	return rows
}

// limitsOfPool returns the limits of which every new node of a pool uses some.
func limitsOfPool(limits []plan.Limit, o *provider.Offering, d *capacity.Domain) (rows []*fleetpb.OfferingLimit) {
	for i := range limits {
		l := &limits[i]
		amount := amountOf(l, o, cmp.Or(d.Cost, o.Cost))
		if amount > 0 && coverageOf(l, o, d) == everyNode && !hasLimit(rows, l) {
			rows = append(rows, limitRow(l, amount))
		}
	}
	return rows
}

// freeAfterDaemons returns the resources that are left on a new node after its DaemonSet pods have started.
//
// Daemon.Expected marks a DaemonSet that may or may not run on the node. Together, such DaemonSets are assumed to use at most half of the
// node's resources. The planner uses the same rule.
func freeAfterDaemons(
	allocatable capacity.Resources, daemons []podneeds.Daemon, labels map[string]string, taints []corev1.Taint,
) capacity.Resources {
	free := allocatable
	leftForUncertainDaemons := capacity.Resources{}
	for name, amount := range allocatable {
		leftForUncertainDaemons[name] = amount / 2
	}
	for _, d := range daemons {
		if !d.RunsOn(labels, taints) {
			continue
		}
		if d.Expected {
			if !d.Resources.Fits(leftForUncertainDaemons) {
				continue
			}
			leftForUncertainDaemons = leftForUncertainDaemons.Sub(d.Resources)
		}
		free = free.Sub(d.Resources)
	}
	return free
}
