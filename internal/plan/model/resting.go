package model

import (
	"cmp"
	"slices"
)

// Footprint is what a pod of a demand takes of a node, and what it is worth there.
type Footprint struct {
	Request Vector
	// price is the least cost of one pod. prices has it for the nodes of each tier and higher ones; 0 if there are none.
	price  float64
	prices []float64
	// shared is price if the pods did not repel each other.
	shared float64
}

// rankedFootprint is the footprint of a demand on nodes with at least a rank.
type rankedFootprint struct {
	*Footprint
	demand *Demand
	rank   int
}

// PriceOn returns the least cost of a pod on nodes that may replace the host.
func (d *Demand) PriceOn(h *Host) float64 { return d.footprintOn(h).priceIn(h.Tier) }

func (d *Demand) footprintOn(h *Host) *Footprint {
	for i, f := range slices.Backward(d.byRank) {
		if i == 0 || f.rank <= h.Shape.Rank(d) {
			return f.Footprint
		}
	}
	return &d.Footprint
}

func (f *Footprint) priceIn(tier int) float64 { return cmp.Or(f.prices[tier], f.price) }

// vacant returns the part of a pod's price for room that it leaves to others, as its kind repel each other.
func (f *Footprint) vacant() float64 { return f.price - f.shared }

// Resting is the sum of a machine's pods whose needs are no demands of the problem. They count in Free, Pods and Worth of its host, and never move.
type Resting struct {
	// Taken is nil if there are no such pods.
	Taken Vector
	Pods  int64
	// sharedWorth and vacant are their part of the two terms of Host.Worth.
	sharedWorth, vacant float64
}

// AddResting adds pods to the node's Resting.
func (n *Node) AddResting(f *Footprint, pods int32) {
	r := &n.Resting
	if r.Taken == nil {
		r.Taken = make(Vector, len(f.Request))
	}
	for i, amount := range f.Request {
		r.Taken[i] += int64(pods) * amount
	}
	r.Pods += int64(pods)
	r.sharedWorth += float64(pods) * (f.priceIn(n.Tier) - f.vacant())
	r.vacant = max(r.vacant, float64(pods)*f.vacant())
}

// roomForDemands returns the node's room without that of its resting pods. It uses the buffer, which may be nil.
func (n *Node) roomForDemands(buffer Vector) Vector {
	room := append(buffer[:0], n.Shape.Room...)
	for i, amount := range n.Resting.Taken {
		room[i] -= amount
	}
	return room
}
