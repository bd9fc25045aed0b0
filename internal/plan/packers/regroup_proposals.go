package packers

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

// proposals returns sets of nodes that are better than the batch's nodes, the best first.
func (b *batch) proposals(effort int) (proposals [][]*model.Node) {
	best := b.nodes
	reached := nodeset.Required
	propose := func(drafts []*model.Node) {
		if drafts != nil {
			best = drafts
			proposals = slices.Insert(proposals, 0, drafts)
		}
	}
	drafts, level := b.search(nodeset.Required, effort)
	if drafts != nil && mathutil.CompareCosts(model.TotalCost(drafts), model.TotalCost(best)) < 0 {
		propose(drafts)
		reached = level
	}
	propose(b.betterSpreadThan(best, reached, effort))
	if b.mayStrandPods(best) {
		drafts = b.searchRoomy(effort)
		if b.EnlargedAtLimit || model.TotalCost(drafts) < model.TotalCost(b.nodes) {
			propose(drafts)
		}
	}
	return proposals
}

// betterSpreadThan returns drafts that meet as many optional caps as possible, and cost at most Cluster.PreferenceShare more than the nodes. It
// returns nil if no such drafts get beyond the level reached.
func (b *batch) betterSpreadThan(nodes []*model.Node, reached nodeset.Level, effort int) []*model.Node {
	limit := (1 + b.PreferenceShare) * b.withoutNodePrice(nodes)
	for _, level := range slices.Backward(b.preferredLevels) {
		if level <= reached {
			break
		}
		if drafts, _ := b.search(level, effort); drafts != nil && mathutil.CompareCosts(b.withoutNodePrice(drafts), limit) <= 0 {
			return drafts
		}
	}
	return nil
}

// mayStrandPods reports whether a scheduler that ignores plans may fail to place some pods on the nodes, and a limit then leaves too few nodes for them.
func (b *batch) mayStrandPods(nodes []*model.Node) (may bool) {
	hasOneNeed := b.groups[0].Need == b.groups[len(b.groups)-1].Need
	if !b.IgnoresPlans || len(nodes) < 2 || hasOneNeed {
		return false
	}
	further := 1
	if slices.ContainsFunc(b.groups, func(group batchGroup) bool { return group.Need.TiedToNode }) {
		further = len(nodes) // each remaining pod of a service may need its own
	}
	b.WithDraftStock(b.nodes, func() {
		b.TakeStock(1, nodes...)
		may = slices.ContainsFunc(nodes, func(node *model.Node) bool { return b.LeavesFewerNodes(node, further) })
	})
	return may
}

// withoutNodePrice is like TotalCost, without the cost of nodes besides their offering's price.
func (b *batch) withoutNodePrice(nodes []*model.Node) float64 {
	return model.TotalCost(nodes) - b.NodePrice*float64(len(nodes))
}
