package model

import (
	"cmp"
	"slices"
)

// Footprint is what a pod of a need takes of a node, and what it costs at least.
type Footprint struct {
	Request Vector
	// ordinary is true if the pod requests nothing but cores, memory and disk.
	ordinary bool
	// minCost is the minimum cost of one pod. minCostByTier has it for the nodes of each tier and higher ones; 0 if there are none.
	minCost       float64
	minCostByTier []float64
	// minSharedCost is what minCost would be if the pods had no anti-affinity to each other.
	minSharedCost float64
}

// rankedFootprint is the footprint of a need on nodes with at least a rank.
type rankedFootprint struct {
	*Footprint
	need *Need
	rank int
}

// MinCostOn returns the least cost of a pod on nodes that may replace the node.
func (need *Need) MinCostOn(node *Node) float64 { return need.footprintOn(node).minCostIn(node.Tier) }

func (need *Need) footprintOn(node *Node) *Footprint {
	for i, f := range slices.Backward(need.byRank) {
		if i == 0 || f.rank <= node.Shape.Rank(need) {
			return f.Footprint
		}
	}
	return &need.Footprint
}

func (f *Footprint) minCostIn(tier int) float64 { return cmp.Or(f.minCostByTier[tier], f.minCost) }

// vacantCost returns the part of a pod's minimum cost that pays for room which it leaves vacant, because of anti-affinity to its own kind.
func (f *Footprint) vacantCost() float64 { return f.minCost - f.minSharedCost }

// UnchangedPods is the sum of a machine's pods whose needs the plan leaves out. They count in Free, Pods and MinCost of the node, and never move.
type UnchangedPods struct {
	// Taken is nil if there are no such pods.
	Taken Vector
	Pods  int64
	// minSharedCost and vacantCost are their part of the two terms of Node.MinCost.
	minSharedCost, vacantCost float64
}

// AddUnchanged adds pods to the node's unchanged pods.
func (n *NodeSpec) AddUnchanged(f *Footprint, pods int32) {
	r := &n.Unchanged
	if r.Taken == nil {
		r.Taken = make(Vector, len(f.Request))
	}
	for i, amount := range f.Request {
		r.Taken[i] += int64(pods) * amount
	}
	r.Pods += int64(pods)
	r.minSharedCost += float64(pods) * (f.minCostIn(n.Tier) - f.vacantCost())
	r.vacantCost = max(r.vacantCost, float64(pods)*f.vacantCost())
}

// roomForChangedNeeds returns the node's room minus what its unchanged pods take. It uses the buffer, which may be nil.
func (n *NodeSpec) roomForChangedNeeds(buffer Vector) Vector {
	room := append(buffer[:0], n.Shape.Room...)
	for i, amount := range n.Unchanged.Taken {
		room[i] -= amount
	}
	return room
}
