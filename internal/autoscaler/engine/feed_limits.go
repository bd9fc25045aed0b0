package engine

import (
	"cmp"
	"math"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// This file has what the limits of a cluster leave of the stock in its feed.

// rowLimits follows the limits through the pools of one row of a feed.
type rowLimits struct {
	limits []plan.Limit
	usage  []limitUsage
}

// limitUsage is how the pools of a row use one limit.
type limitUsage struct {
	// least and most are the amounts for one node, among the nodes that the limit may count. most is negative if there are none.
	least, most float64
	// partial is true if the limit may not count some nodes. exempt is the stock of these.
	partial bool
	exempt  int64
}

func newRowLimits(limits []plan.Limit) *rowLimits {
	return &rowLimits{limits: limits, usage: slices.Repeat([]limitUsage{{least: math.Inf(1), most: -1}}, len(limits))}
}

// allowed returns how many machines of an offering the limits allow in some domains. stock returns the machines of a domain.
func (r *rowLimits) allowed(o *provider.Offering, domains []capacity.Domain, stock func(*capacity.Domain) int32) int64 {
	left := make([]float64, len(r.limits))
	for i := range r.limits {
		left[i] = r.limits[i].Left
	}
	uses := make([]float64, len(r.limits))
	var total int64
	for j := range domains {
		machines := stock(&domains[j])
		r.notePool(o, &domains[j], machines, uses)
		for i := range uses {
			machines = min(machines, podneeds.NodesWithin(left[i], uses[i]))
		}
		for i := range uses {
			left[i] -= float64(machines) * uses[i]
		}
		total += int64(machines)
	}
	return total
}

// notePool adds a pool with so many machines to the row, and sets how much each of its nodes is certain to use of each limit.
func (r *rowLimits) notePool(o *provider.Offering, d *capacity.Domain, machines int32, uses []float64) {
	for i := range r.limits {
		usage := &r.usage[i]
		amount := amountOf(&r.limits[i], o, cmp.Or(d.Cost, o.Cost))
		covered := coverageOf(&r.limits[i], o, d)
		if covered != noNode {
			usage.least = min(usage.least, amount)
			usage.most = max(usage.most, amount)
		}
		uses[i] = amount
		if covered != everyNode {
			uses[i] = 0
			usage.partial = true
			usage.exempt += int64(machines)
		}
	}
}

// leaveExactly reports whether a limit for all nodes allows just so many machines, so that the number says nothing about the stock.
func (r *rowLimits) leaveExactly(machines int64) bool {
	for i, usage := range r.usage {
		if usage.most > 0 && !usage.partial && int64(podneeds.NodesWithin(r.limits[i].Left, usage.least)) == machines {
			return true
		}
	}
	return false
}

// rows returns the limits that may count a node, the tightest first. If the stock has to be rounded, the exempt nodes are rounded up.
func (r *rowLimits) rows(roundsStock bool) (rows []*fleetpb.OfferingLimit) {
	for i, usage := range r.usage {
		if usage.most < 0 || hasLimit(rows, &r.limits[i]) {
			continue
		}
		row := limitRow(&r.limits[i], usage.least)
		row.Left = max(row.Left, 0)
		row.Varies = usage.most > usage.least || (usage.partial && usage.most > 0)
		row.Exempt = int32(min(usage.exempt, math.MaxInt32))
		if roundsStock {
			row.Exempt = podneeds.BeforeRounding(row.Exempt)
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b *fleetpb.OfferingLimit) int { return cmp.Compare(nodesWithin(a), nodesWithin(b)) })
	return rows[:min(len(rows), fleetv1alpha1.MaxOfferingLimits)]
}

func limitRow(l *plan.Limit, perNode float64) *fleetpb.OfferingLimit {
	return &fleetpb.OfferingLimit{Name: l.Text, Resource: string(l.Resource), Left: l.Left, PerNode: perNode}
}

// hasLimit reports whether the rows have a limit already. Two entries of the policy may state the same one, and a node uses it only once.
func hasLimit(rows []*fleetpb.OfferingLimit, l *plan.Limit) bool {
	return slices.ContainsFunc(rows, func(row *fleetpb.OfferingLimit) bool { return row.Name == l.Text })
}

func nodesWithin(row *fleetpb.OfferingLimit) int32 {
	return podneeds.NodesWithinLimit(wire.LimitFromProto(row))
}
