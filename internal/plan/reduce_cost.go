package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// The passes in this file look for cheaper nodes than those that the plan has chosen so far.

// reduceCost drops new nodes without pods, and replaces new nodes by cheaper ones. It reports whether this has freed any stock.
func (p *planner) reduceCost() (freed bool) {
	if len(p.NewNodes()) == 0 {
		return false
	}
	// With many offerings, Repack could spend all the effort. Regroup and the consolidation need some, too.
	reserved := p.Effort / 4
	p.Effort -= reserved
	if !p.repacked {
		repack := func() bool { return packers.Repack(p.Placement, 0) }
		freed = p.TryProposal(model.Proposal{Pack: repack, Guards: []model.Guard{p.KeepsReplacedSpreads()}})
	}
	p.repacked = true
	p.Effort += reserved
	if !p.removedForbidden {
		promoteNewNodes(p.placer)
	}
	return p.DropEmpty() || freed
}

// promoteNewNodes empties new nodes whose pods can all get nodes of a higher tier. Repacking may have freed stock there, or have given
// pods that only filled gaps a node of their own.
func promoteNewNodes(p *placer) {
	promote := func(node *model.Node) bool {
		for _, count := range p.RemoveAllPods(node) {
			filter := count.Need.DomainsOf(node, count.Need.DomainKeys...)
			filter.Tier = node.Tier + 1
			rest := count.Pods - p.fillFreeRoom(count.Need, count.Pods, filter)
			if p.launch(count.Need, rest, filter) < rest {
				return false
			}
		}
		return true
	}
	for _, node := range p.NewNodes() {
		if node.Pods > 0 && node.Tier < p.Tiers-1 {
			pack := func() bool { return mayBePromoted(p.Placement, node) && promote(node) }
			p.TryProposal(model.Proposal{Removes: []*model.Node{node}, Pack: pack})
		}
	}
}

func mayBePromoted(p *model.Placement, node *model.Node) bool {
	stays := func(count model.PodCount) bool {
		return !p.FreelyPackable(count.Need) || p.TierFor(node, count) == node.Tier
	}
	return !slices.ContainsFunc(node.PodCounts, stays)
}

// dropUnwantedChoices resets new nodes to the labels of their offering, if the pods that needed other labels are now planned elsewhere.
func dropUnwantedChoices(p *model.Placement) {
	for i, node := range p.Nodes {
		if !node.IsNew() || node.Pool.Choice == nil || node.Pool.Choice.WantedBy(node.PodCounts) {
			continue
		}
		plain := p.AllPools[node.Pool.Index]
		if slices.Equal(plain.LimitUses, node.Pool.LimitUses) && alternatives.MayReplace(p, plain, node) {
			p.TryProposal(p.ProposePool(i, func() *model.Pool { return plain }))
		}
	}
}
