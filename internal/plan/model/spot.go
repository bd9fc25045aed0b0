package model

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// SpotLimits are how many running pods a consolidation may put on one new spot node: two thirds of each need and of the cluster, unless a node has
// more already. One interruption would otherwise stop pods that ran apart.
type SpotLimits struct {
	// Of is indexed by Need.Index. It is nil if no spot node is offered.
	Of  []int32
	All int32
}

// SpotLimits returns the limits for the present places.
func (p *Placement) SpotLimits() (limits SpotLimits) {
	if !slices.ContainsFunc(p.AllPools, func(pool *Pool) bool { return pool.Offering.Spot }) {
		return limits
	}
	twoThirds := func(pods int64) int32 { return mathutil.Saturate(2 * pods / 3) }
	limits.All = twoThirds(TotalPods(p.Nodes))
	for _, need := range p.Needs {
		limits.Of = append(limits.Of, twoThirds(int64(need.Count)))
	}
	for _, node := range p.Nodes {
		limits.All = max(limits.All, mathutil.Saturate(node.Pods))
		for _, count := range node.PodCounts {
			limits.Of[count.Need.Index] = max(limits.Of[count.Need.Index], count.Pods)
		}
	}
	return limits
}

// Allow reports whether no spot node among the nodes exceeds the limits.
func (s SpotLimits) Allow(nodes []*Node) bool {
	tooMany := func(count PodCount) bool { return count.Pods > s.Of[count.Need.Index] }
	exceeds := func(node *Node) bool {
		return node.Spot() && (node.Pods > int64(s.All) || slices.ContainsFunc(node.PodCounts, tooMany))
	}
	return s.Of == nil || !slices.ContainsFunc(nodes, exceeds)
}

// KeepsSpotLimits guards the limits for the nodes that a proposal launches.
func (p *Placement) KeepsSpotLimits() Guard {
	limits := p.SpotLimits()
	return func(o Outcome) bool { return limits.Allow(o.LaunchedNodes()) }
}
