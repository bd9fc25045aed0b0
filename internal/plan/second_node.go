package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// addSecondNodes keeps a new service with a spread constraint by host name from starting on a single node. The constraint allows that, because the
// scheduler counts only nodes that exist. The services of a plan share the second node where they fit.
func addSecondNodes(p *placer) {
	if !p.in.SecondNode {
		return
	}
	pass := func() bool {
		divided := false
		for _, need := range p.Needs {
			if startsApart(p.Placement, need) {
				moved := splitOverTwoNodes(p, need)
				divided = divided || moved
			}
		}
		if divided {
			downsizeNewNodes(p.Placement)
		}
		return divided
	}
	p.TryProposal(model.Proposal{Pack: pass, Guards: []model.Guard{p.KeepsRulesBetweenPods()}})
}

// startsApart reports whether all pods of a need are pending, and exceed the maxSkew of its spread constraint by host name.
func startsApart(p *model.Placement, need *model.Need) bool {
	if need.Pending < need.Count || need.MovesOnlyTogether() || len(need.Affinities) > 0 || p.StateOf(need).HasBackoff() {
		return false
	}
	return slices.ContainsFunc(need.Profile.Spread, func(s podneeds.Spread) bool {
		return s.TopologyKey == model.HostnameKey && need.Count > max(1, s.MaxSkew)
	})
}

// splitOverTwoNodes moves half of a need's pods to another node if all are on one that is not Ready yet.
func splitOverTwoNodes(p *placer, need *model.Need) bool {
	if p.CountNodes(need) != 1 {
		return false
	}
	first := p.NodesOf(need)[0]
	if first.PodsOf(need) < need.Count || first.Active() {
		return false
	}
	pack := func() bool {
		p.Place(first, need, -need.Count/2)
		placeApart(p, need, p.Unplaced(need), nil)
		p.placeNeed(need, p.Unplaced(need), model.NodeFilter{Node: first})
		return p.Unplaced(need) == 0
	}
	inferior := func(node *model.Node) bool { return node.Preempts() || node.Tier < first.Tier }
	wider := func(o model.Outcome) bool {
		return first.PodsOf(need) < need.Count && !slices.ContainsFunc(o.LaunchedNodes(), inferior)
	}
	return p.TryProposal(model.Proposal{Pack: pack, Better: wider})
}

// downsizeNewNodes replaces each new node by a cheaper one for the same pods, if there is one.
func downsizeNewNodes(p *model.Placement) {
	for i, node := range p.Nodes {
		if node.IsNew() && !node.ChosenByPacker {
			p.TryProposal(p.ProposePool(i, func() *model.Pool { return cheaperPool(p, node, node.Cost) }))
		}
	}
}
