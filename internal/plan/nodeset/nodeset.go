// Package nodeset searches for a cheap set of new nodes for pods that may share a node or a zone only in limited numbers. It proposes sets of nodes,
// and tests each by distributing the pods over it. It knows nothing of Kubernetes, and equal problems have equal results.
//
// Start reading at Search.
package nodeset

import "math"

// Problem is the pods, and the nodes that can be launched. All lists of resources have the same length and order.
type Problem struct {
	// Types are sorted by cost, the lowest first.
	Types []Type
	// Groups are placed in their order, so the largest pods should come first.
	Groups []PodGroup
	// Counters is the number of counters that the groups use.
	Counters int
	// NodesInZone has an entry for each zone: the nodes that are there already. At equal cost, the zone with the fewest gets the next one.
	NodesInZone []int32
	// Quotas is how much the nodes may use of each of the cluster's limits.
	Quotas []float64
	// IgnoresPlans is true if the scheduler will not read the result. The pods are then distributed as that scheduler would place them.
	IgnoresPlans bool
	// Spare is the part of a node with several pods that stays free.
	Spare float64
	// Shuffles is the number of random orders of the groups in which the nodes have to hold the pods, too.
	Shuffles int
}

// Type is a kind of node in one zone.
type Type struct {
	Cost  float64
	Zone  int
	Room  []int64
	Stock int32
	// Uses is how much a node uses of each quota.
	Uses []float64
}

// PodGroup is a number of equal pods.
type PodGroup struct {
	Pods    int32
	Request []int64
	// Accepts says for each type whether a pod may run on such a node, and fits on an empty one.
	Accepts []bool
	// Counters count its pods, on each node and in each zone.
	Counters []int
	Caps     []Cap
}

// Cap admits a pod only where a counter is below a number.
type Cap struct {
	Counter int
	Level   Level
	// OnNode is that number for each node. It applies if InZone is nil.
	OnNode int32
	// InZone is that number for each zone.
	InZone []int32
}

// Level says how important a cap is. The caps with the highest level are relaxed first.
type Level int

const (
	// Required is the level of caps that always hold.
	Required Level = 0
	// All is at least the level of any cap.
	All Level = math.MaxInt
)

// Result is a set of nodes that holds all pods.
type Result struct {
	Nodes []Node
	Cost  float64
	// Level is the highest one up to which all caps hold.
	Level Level
}

// Node has the index of its type, and for each of its pods the index of the pod's group.
type Node struct {
	Type   int
	Groups []int
}

// Search returns the cheapest nodes that it finds on which the caps up to a level hold; nil if it finds none. The other caps hold where these
// nodes allow it. The effort bounds the time, in pairs of a node and a pod. Search also returns how much of it was spent.
func Search(p *Problem, level Level, effort int) (best *Result, spent int) {
	s := newSearch(p, level, effort)
	starts := s.starts()
	for i, start := range starts {
		result := s.improve(start, s.effort/(len(starts)-i))
		if best == nil || cheaper(result.Cost, best.Cost) {
			best = result
		}
	}
	return best, effort - s.effort
}

// rounding is the relative error of a sum of costs.
const rounding = 1e-9

func cheaper(a, b float64) bool { return a < b*(1-rounding) }
