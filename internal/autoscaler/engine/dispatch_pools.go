package engine

import (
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
func poolsForDispatcher(now time.Time, c *cluster, arbiter *stockArbiter) (rows []*fleetpb.Pool) {
	pausedDomains := c.machines.Backoffs.Closed(now)
	remaining := c.Stock.Remaining()
	limitsLeft := sizeLimits(c.machines, c.demand.Last.Quotas)
	limitsLeft = append(limitsLeft, unreadableQuotaLimits(c.demand.Last.Quotas)...)
	noMachines := &lifecycle.Machines{Scope: c.Scope}
	limitsIfEmpty := sizeLimits(noMachines, c.demand.Last.Quotas)
	setAside := arbiter.owedToOthers(c.ID)
	var offeringOfRow []*provider.Offering
	for i := range c.Stock.Offerings {
		o := &c.Stock.Offerings[i]
		if !inventory.MayUse(o, c.ID) {
			continue
		}
		for j, row := range c.poolRows(i) {
			pool := inventory.Pool{Offering: row.Offering, Domain: row.Domain}
			row.Free = max(remaining[i].Domains[j].Available-setAside[c.Stock.Source(pool)], 0)
			if !c.Unreachable && !slices.Contains(pausedDomains[pool.Offering], pool.Domain) {
				row.Available = row.Free
			}
			// Reserved machines will count against the limits once they are launched, so subtract them now.
			subtractFromLimits(limitsLeft, c.reservations.held[pool], o, row.Shape.Labels)
			rows = append(rows, row)
			offeringOfRow = append(offeringOfRow, o)
		}
	}
	// Apply the limits in a second loop, because a reservation in one pool may use up a limit that also covers other pools.
	for i, row := range rows {
		row.Available = allowedByLimits(limitsLeft, row.Available, offeringOfRow[i], row.Shape.Labels)
		row.Total = allowedByLimits(limitsIfEmpty, row.Total, offeringOfRow[i], row.Shape.Labels)
	}
	return rows
}

// poolRows returns a row for each domain of the offering at this index in Stock.Offerings. The caller has to set Free and Available.
func (c *cluster) poolRows(offeringIndex int) (rows []*fleetpb.Pool) {
	o := &c.Stock.Offerings[offeringIndex]
	expected := c.machines.Corrections.Apply(*o)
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

// subtractFromLimits counts new machines of an offering against the limits.
func subtractFromLimits(limits []plan.Limit, machines int32, o *provider.Offering, labels map[string]string) {
	for i := range limits {
		limits[i].Left -= float64(machines) * limitUsageOf(&limits[i], o, labels)
	}
}

// allowedByLimits returns how many new machines of an offering the limits allow, up to the wanted number.
func allowedByLimits(limits []plan.Limit, wanted int32, o *provider.Offering, labels map[string]string) int32 {
	allowed := wanted
	for i := range limits {
		if usage := limitUsageOf(&limits[i], o, labels); usage > 0 {
			allowed = min(allowed, podneeds.NodesWithin(limits[i].Left, usage))
		}
	}
	return allowed
}

// limitUsageOf returns how much of a limit a new machine of an offering uses. It returns 0 if the limit does not apply to the machine.
func limitUsageOf(l *plan.Limit, o *provider.Offering, labels map[string]string) float64 {
	isForOtherOffering := l.Offering != "" && l.Offering != o.Name
	if isForOtherOffering || !capacity.MatchesAll(l.Requirements, labels) {
		return 0
	}
	return amountOf(l, o, o.Cost)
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
