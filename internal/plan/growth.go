package plan

import (
	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// ampleNodes is how many nodes of a pool the stock and the limits have to allow, before one is launched for its free room. Pods that need a scarce
// node come before pods that may never exist.
const ampleNodes = 10

// leaveRoomForGrowth gives each new node the offering with the lowest cost minus the value of its free room. The cheapest node for a few pods is
// small, and leaves cores without memory, or the reverse.
func leaveRoomForGrowth(p *model.Placement) {
	if len(p.Growth) == 0 {
		return
	}
	for i := len(p.Machines); i < len(p.Nodes); i++ {
		if packers.MustNotBeReplaced(p, p.Nodes[i]) {
			continue
		}
		share, some := p.GrowthShareOf(p.Nodes[i])
		if !some || !p.Spend(len(p.Shortlist)) {
			continue
		}
		pool := roomierPool(p, p.Nodes[i], share)
		if pool == nil || !p.TryProposal(p.ProposePool(i, func() *model.Pool { return pool })) {
			continue
		}
		node := p.Nodes[i]
		model.Assign(p, &node.GrowthRoom, p.RoomForGrowth(share, node))
	}
}

// roomierPool returns the best pool for a new node; nil if that is its own.
func roomierPool(p *model.Placement, node *model.Node, share model.GrowthShare) (best *model.Pool) {
	own := p.FreeRoomValue(share, node)
	least := node.Cost - own
	for pool := range p.LaunchablePools(node.PodCounts...) {
		if pool.Zone != node.Zone || pool.Tier != node.Tier || pool.Occupied != nil || p.LaunchableNodes(pool) < ampleNodes {
			continue
		}
		value := p.FreeRoomValue(share, node.DraftIn(pool))
		if value > own && mathutil.CompareCosts(pool.Cost-value, least) < 0 && alternatives.MayReplace(p, pool, node) {
			best = pool
			least = pool.Cost - value
		}
	}
	return best
}

// costOfReplacements returns the cost of the new nodes of a consolidation. room is the value of the free room on the machines that they replace. If
// the new nodes have less, the difference counts as a cost. If they have more, that is no reason to evict pods.
func costOfReplacements(p *model.Placement, room float64, launched []*model.Node) float64 {
	if len(launched) == 0 {
		return 0
	}
	lost := max(0, room-p.FreeRoomValue(model.AllGrowth, launched...))
	return model.TotalCost(launched) + alternatives.MinValuesCost(p, launched...) + lost
}
