package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// Nodes are chosen by price, so small nodes may use up a limit on the number of machines. For pods that such a limit leaves without a place, the
// methods in this file replace new nodes by larger ones. With kube-scheduler, 15% of each node stays free if the limit leaves too few nodes for a
// second launch.
//
// Machines that were already launched are not replaced. Launching first would exceed the limit, and draining first would evict pods that have no place.

// maxRefusals is how often the attempt to replace another need's node may fail for one need.
const maxRefusals = 3

// placeAtNodeLimit places the need's remaining pods on nodes that pass the filter, if a limit on the number of machines is reached.
func (p *placer) placeAtNodeLimit(need *model.Need, filter model.NodeFilter) {
	if p.Unplaced(need) <= 0 || filter.Node != nil || need.Headroom > 0 || p.StateOf(need).HasBackoff() {
		return
	}
	if !p.NodeLimitReached() || !slices.ContainsFunc(p.NewNodes(), p.AtNodeLimit) || !p.inStock(need, filter) {
		return
	}
	p.placeOnLargerNodes(need, p.Unplaced(need), filter)
	// Pods that none of these nodes accepts need a node of their own. It takes the place of a node for other pods.
	mayGiveWay := func(node *model.Node) bool {
		return p.AtNodeLimit(node) && !packers.MustNotBeReplaced(p.Placement, node) && node.PodsOf(need) == 0
	}
	for refusals := 0; refusals < maxRefusals && p.Unplaced(need) > 0 && p.spendOnPlacing(); {
		nodes := model.SortNodes(p.NewNodes(), mayGiveWay, (*model.Node).MinCost, model.BySortKey)
		if len(nodes) <= refusals {
			return
		}
		node := nodes[refusals].Node
		pack := func() bool { return p.takePlaceOf(node, need, filter) }
		if !p.TryProposal(model.Proposal{Removes: []*model.Node{node}, Pack: pack, Guards: []model.Guard{p.KeepsSpreads(node.PodCounts)}}) {
			refusals++
		}
	}
}

// inStock reports whether a pod of the need would get a new node if there were no limits.
func (p *placer) inStock(need *model.Need, filter model.NodeFilter) bool {
	for pool := range p.AcceptingPools(need) {
		if shape := pool.Shape; p.Stock[pool.Index] > 0 && filter.Allows(shape) && p.PodsThatFitOnNew(shape, need, model.ForEmptyNode|model.BetweenPods) > 0 {
			return true
		}
	}
	return false
}

// spendOnPlacing accounts for a call of placeNeed, which examines each node several times. It returns false if no effort was left.
func (p *placer) spendOnPlacing() bool {
	return p.enlarging.Spend(8 * (len(p.Nodes) + len(p.Shortlist)))
}

// placeOnLargerNodes enlarges new nodes for up to wanted pods, and returns how many it has placed. It enlarges the nodes in turn, so that they stay
// of a similar size.
func (p *placer) placeOnLargerNodes(need *model.Need, wanted int32, filter model.NodeFilter) (placed int32) {
	for before := int32(-1); placed > before; {
		before = placed
		for i := len(p.Machines); i < len(p.Nodes) && placed < wanted; i++ {
			placed += p.enlarge(i, need, wanted-placed, filter)
		}
	}
	return placed
}

// enlarge replaces the new node at index i by a larger one, if only a lack of room keeps the need's pods off it. It then places up to wanted pods,
// and returns how many.
func (p *placer) enlarge(i int, need *model.Need, wanted int32, filter model.NodeFilter) (placed int32) {
	node := p.Nodes[i]
	if node.Preempts() || !p.AtNodeLimit(node) || !filter.Allows(node.Shape) {
		return 0
	}
	lacksOnlyRoom := p.PodsThatFit(node, need, model.BetweenPods) > 0 && p.PodsThatFit(node, need, model.ForNewPods) == 0
	if !lacksOnlyRoom {
		return 0
	}
	if !p.enlarging.Spend(len(p.Shortlist) + len(node.PodCounts)) {
		return 0
	}
	pack := func() bool {
		if !p.ReplaceAt(i, largerPool(p.Placement, node, need)) {
			return false
		}
		p.spendOnPlacing()
		model.Assign(p.Placement, &p.EnlargedAtLimit, true)
		placed = p.placeNeed(need, wanted, filter)
		return true
	}
	p.TryProposal(model.Proposal{Removes: []*model.Node{node}, Pack: pack, Better: model.Outcome.PlacesMore})
	return placed
}

// largerPool returns the cheapest pool for the pods of a leaving node and one more of the need; nil if there is none.
func largerPool(p *model.Placement, node *model.Node, need *model.Need) *model.Pool {
	spec := node.NodeSpec
	spec.Tier = 0 // a node of a lower tier is better than none
	draft := &model.Node{NodeSpec: spec, Free: slices.Clone(node.Shape.Room)}
	for _, count := range node.PodCounts {
		draft.Put(count.Need, count.Pods)
	}
	draft.Put(need, 1)
	pool := cheapestPool(p, draft, mathutil.MaxCost)
	if pool != nil && pool.Occupied != nil {
		return nil
	}
	return pool
}

// takePlaceOf launches a node for the need instead of a leaving node, whose pods move to the other nodes. It reports whether that has worked.
func (p *placer) takePlaceOf(node *model.Node, need *model.Need, filter model.NodeFilter) bool {
	counts := p.RemoveAllPods(node)
	p.DropEmpty()
	if p.placeNeed(need, p.Unplaced(need), filter) == 0 {
		return false
	}
	for _, count := range counts {
		var within model.NodeFilter
		if count.Need.TiedToDomain {
			within = count.Need.DomainsOf(node, count.Need.DomainKeys...)
		}
		p.spendOnPlacing()
		rest := count.Pods - p.placeNeed(count.Need, count.Pods, within)
		if p.placeOnLargerNodes(count.Need, rest, within) < rest {
			return false
		}
	}
	p.placeOnLargerNodes(need, p.Unplaced(need), filter)
	return true
}

// limitReached returns the reason for a verdict, if the limit with index j keeps the need from getting a node.
func (p *placer) limitReached(j int, need *model.Need) string {
	l := &p.in.Limits[j]
	why := "limit reached: " + l.Text
	runs := func(n model.NodeSpec) bool { return n.Active() && n.Pool != nil && n.Pool.LimitUses[j] > 0 }
	if l.Unit == UnitMachines && l.Left < 1 && need.Headroom == 0 && slices.ContainsFunc(p.Machines, runs) {
		why += "; running nodes have used it up, and are not replaced by larger ones"
	}
	return why
}
