package engine

import (
	"cmp"
	"math"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// This file has what the limits of a cluster leave of the stock in its feed.

// rowLimits follows the limits through the pools of one row of a feed.
type rowLimits struct {
	limits []plan.Limit
	// least is the least that a node uses of each limit, and pools is in how many pools the limit applies.
	least    []float64
	pools    []int
	allPools int
}

func newRowLimits(limits []plan.Limit) *rowLimits {
	return &rowLimits{limits: limits, least: slices.Repeat([]float64{math.Inf(1)}, len(limits)), pools: make([]int, len(limits))}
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
		r.notePool(o, &domains[j], uses)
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

// notePool adds a pool to the row, and sets how much one of its nodes uses of each limit.
func (r *rowLimits) notePool(o *provider.Offering, d *capacity.Domain, uses []float64) {
	r.allPools++
	for i := range r.limits {
		uses[i] = 0
		if appliesToPool(&r.limits[i], o, d) {
			uses[i] = amountOf(&r.limits[i], o, cmp.Or(d.Cost, o.Cost))
			r.least[i] = min(r.least[i], uses[i])
			r.pools[i]++
		}
	}
}

// amountOf returns how much of a limit a new machine uses, if the limit applies to it.
func amountOf(l *plan.Limit, o *provider.Offering, cost float64) float64 {
	switch l.Unit {
	case plan.UnitResource:
		return float64(o.Allocatable[l.Resource])
	case plan.UnitCapacity:
		return float64(inventory.CapacityOf(o, l.Resource))
	case plan.UnitCost:
		return cost
	default:
		return 1
	}
}

// appliesToPool reports whether a limit counts every new node of a pool, whichever labels are chosen at its launch.
func appliesToPool(l *plan.Limit, o *provider.Offering, d *capacity.Domain) bool {
	if l.Offering != "" && l.Offering != o.Name {
		return false
	}
	return !slices.ContainsFunc(l.Requirements, func(r capacity.Requirement) bool { return mayFail(r, o, d) })
}

// mayFail reports whether a new node of a pool may not meet a requirement.
func mayFail(r capacity.Requirement, o *provider.Offering, d *capacity.Domain) bool {
	for _, choice := range o.Choices {
		if choice.Key == r.Key {
			fails := func(value string) bool { return !r.Matches(map[string]string{r.Key: value}) }
			return choice.Operator != capacity.OperatorIn || slices.ContainsFunc(choice.Values, fails)
		}
	}
	if _, ofDomain := d.Labels[r.Key]; ofDomain {
		return !r.Matches(d.Labels)
	}
	return !r.Matches(o.Labels)
}

// leaveExactly reports whether one of the rows allows just so many machines, so that the number says nothing about the stock.
func (r *rowLimits) leaveExactly(machines int64) bool {
	return slices.ContainsFunc(r.rows(), func(l *fleetpb.OfferingLimit) bool { return int64(podneeds.NodesWithin(l.Left, l.PerNode)) == machines })
}

// rows returns the limits that apply in all pools, the tightest first.
func (r *rowLimits) rows() (rows []*fleetpb.OfferingLimit) {
	for i, l := range r.limits {
		if r.pools[i] > 0 && r.pools[i] == r.allPools {
			rows = append(rows, &fleetpb.OfferingLimit{Name: l.Text, Resource: string(l.Resource), Left: max(l.Left, 0), PerNode: r.least[i]})
		}
	}
	slices.SortStableFunc(rows, func(a, b *fleetpb.OfferingLimit) int {
		return cmp.Compare(podneeds.NodesWithin(a.Left, a.PerNode), podneeds.NodesWithin(b.Left, b.PerNode))
	})
	return rows[:min(len(rows), fleetv1alpha1.MaxOfferingLimits)]
}
