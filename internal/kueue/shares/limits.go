package shares

import (
	"cmp"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// This file adds up the stock of offerings that may share limits.

// stockOf returns an upper bound for how much of a cell can be launched.
func stockOf(offerings []offering, cell Cell) int64 {
	// Each way to group the offerings by a limit gives a bound. The first has each offering with its tightest limit.
	byTightest := map[string][]offering{}
	names := sets.New[string]()
	for _, o := range offerings {
		var tightest string
		for _, l := range o.limits {
			tightest = cmp.Or(tightest, l.Name)
			names.Insert(l.Name)
		}
		byTightest[tightest] = append(byTightest[tightest], o)
	}
	var bound int64
	for name, group := range byTightest {
		bound = min(bound+within(name, group, cell), maxAmount)
	}
	for name := range names {
		bound = min(bound, within(name, offerings, cell))
	}
	return bound
}

// within returns the stock of the offerings, with those that have a limit bounded by it.
func within(limit string, offerings []offering, cell Cell) int64 {
	var free int64
	shared := sharedLimit{left: math.Inf(1), leastPerNode: math.Inf(1)}
	for _, o := range offerings {
		each := cell.in(o.each)
		amountOf := func(machines int64) int64 { return min(each, maxAmount/max(machines, 1)) * machines }
		exempt := o.machines
		if i := slices.IndexFunc(o.limits, func(l fleetv1alpha1.OfferingLimit) bool { return l.Name == limit }); i >= 0 {
			exempt = min(exempt, int64(o.limits[i].Exempt))
			shared.add(o.limits[i], each, amountOf(o.machines-exempt))
		}
		free = min(free+amountOf(exempt), maxAmount)
	}
	return min(free+shared.bound(cell), maxAmount)
}

// sharedLimit sums up the offerings under one limit.
type sharedLimit struct {
	resource           corev1.ResourceName
	left, leastPerNode float64
	// stock is how much of the cell they have without regard to each other, and largest is the most on one node.
	stock, largest int64
	// bestRate is the most of the cell that one unit of the limit buys.
	bestRate float64
}

func (s *sharedLimit) add(l fleetv1alpha1.OfferingLimit, each, stock int64) {
	if stock == 0 {
		return
	}
	s.resource = l.Resource
	s.left = min(s.left, l.Left)
	s.leastPerNode = min(s.leastPerNode, l.PerNode)
	s.stock = min(s.stock+stock, maxAmount)
	s.largest = max(s.largest, each)
	s.bestRate = max(s.bestRate, float64(each)/l.PerNode)
}

func (s *sharedLimit) bound(cell Cell) int64 {
	if s.stock == 0 {
		return 0
	}
	bound := float64(s.stock)
	if s.resource == cell.Resource {
		bound = min(bound, s.left) // a summary has the resources of its largest node, and the use of its smallest
	}
	if s.leastPerNode > 0 {
		nodes := float64(podneeds.NodesWithin(s.left, s.leastPerNode))
		bound = min(bound, nodes*float64(s.largest), math.Ceil(s.left*s.bestRate))
	}
	return int64(bound)
}
