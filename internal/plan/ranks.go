package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file keep pods out of free room on nodes that they rank lower than a new one. model/preference.go defines the rank.

// placeByRank is like placeNeed, but does not use free room on nodes that rank lower than a new node would.
func (p *placer) placeByRank(need *model.Need, wanted int32, filter model.NodeFilter) (placed int32) {
	best := p.BestRank(need, filter)
	if !need.HasHardSpread() {
		placed = p.fillFreeRoomAmong(need, wanted, filter, func(node *model.Node) bool { return !node.Reclaiming() && node.Shape.Rank(need) >= best })
	}
	return placed + p.placeAmong(need, wanted-placed, filter, p.usableBeforeLaunch(need, filter))
}

// usableBeforeLaunch returns a test of whether the need should use a node's free room before a node is launched for it.
//
// The scheduler binds a pending pod to any node with room, so a launch beside a machine of a lower rank would be in vain. A pod that still runs is
// evicted only when its new node is Ready, so it can wait for a better node.
func (p *placer) usableBeforeLaunch(need *model.Need, filter model.NodeFilter) func(*model.Node) bool {
	if !need.HasRanks() {
		return model.AnyNode
	}
	best := p.BestRank(need, filter)
	moves := p.onlyMoves(need)
	return func(node *model.Node) bool {
		switch {
		case node.Shape.Rank(need) >= best:
			return true
		case node.IsNew(): // it may have been added for these pods, in a domain that has no better node
			return node.Pods == 0 || node.PodsOf(need) > 0
		}
		return !moves || node.Machine.Running[need.ID] > 0
	}
}

// onlyMoves reports whether the need's pods without a place still run, on machines that are being removed.
func (p *placer) onlyMoves(need *model.Need) bool {
	if need.Pending > 0 || !p.KnowsRunningPods() {
		return false
	}
	onReplaced := func(m model.Machine) bool { return m.Running[need.ID] > 0 }
	onReclaiming := func(node *model.Node) bool { return node.Reclaiming() && node.Machine.Running[need.ID] > 0 }
	return slices.ContainsFunc(p.Replaced, onReplaced) || slices.ContainsFunc(p.Nodes[:len(p.Machines)], onReclaiming)
}

// keepsRank reports whether pods of the need rank a node at least as high as the one that they leave.
func keepsRank(node, from *model.Node, need *model.Need) bool {
	return node.Shape == from.Shape || node.Shape.Rank(need) >= from.Shape.Rank(need)
}

// neededByRanks returns the retiring nodes that must get no taint, because the taint outweighs a preference. Further pods like theirs would go to a
// machine of a lower rank. A node whose pods fit on others is not needed.
func neededByRanks(p *model.Placement, retiring *retiringMachines) (needed map[*model.Node]bool) {
	if !slices.ContainsFunc(p.Needs, (*model.Need).HasRanks) {
		return nil
	}
	machines := p.Nodes[:len(p.Machines)]
	shapes := map[*model.Class]*model.Shape{}
	for _, node := range machines {
		shapes[node.Shape.Class] = node.Shape
	}
	for _, node := range machines {
		outranks := func(need *model.Need) bool {
			for _, shape := range shapes {
				if need.HasRanks() && shape.AcceptsPods(need) && shape.Rank(need) < node.Shape.Rank(need) {
					return true
				}
			}
			return false
		}
		if retiring.includes(node) && !retiring.fitting.Has(node) && node.HasNeed(outranks) {
			maputil.Put(&needed, node, true)
		}
	}
	return needed
}
