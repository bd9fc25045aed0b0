package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The scheduler does not put all evicted pods where a consolidation has planned them, so the last few may find no room. They would keep a machine
// that the consolidation removes, however large it is. The functions in this file give them a new node if that costs far less.

// placeDuringConsolidation is like placeAvoidingExpensive. In addition, it keeps evicted pods without room off an expensive machine that is being
// removed, unless no node can be launched for them.
func (p *planner) placeDuringConsolidation() {
	left := crowdedOut(p.placer)
	if len(left) == 0 {
		placeAvoidingExpensive(p)
		return
	}
	going := slices.DeleteFunc(tooExpensive(p.placer, left), func(node *model.Node) bool { return !node.Reclaiming() })
	for _, node := range going {
		model.Assign(p.Placement, &node.NoNewPods, true)
	}
	placeAvoidingExpensive(p)
	for _, node := range going {
		model.Assign(p.Placement, &node.NoNewPods, false)
	}
	if len(going) == 0 {
		return
	}
	for _, count := range left {
		p.launchedForMoves = model.AppendUnique(p.launchedForMoves, count.Need)
	}
	if p.TotalUnplaced() > 0 {
		placeAvoidingExpensive(p)
	}
}

// crowdedOut returns the pods that have no room on the machines that stay, while a consolidation runs. It returns none in these cases:
//
//   - A pod with scheduling constraints lacks a place, too.
//   - The scheduler ignores plans, so it could fill each further node with other pods.
//   - Cluster.Occupied is set, so a launch could preempt another cluster's machine.
func crowdedOut(p *placer) (left []model.PodCount) {
	if p.IgnoresPlans || len(p.in.Occupied) > 0 || !slices.ContainsFunc(p.Nodes, (*model.Node).Vacating) || !p.KnowsRunningPods() {
		return nil
	}
	var missing []*model.Need
	for _, unit := range p.Units {
		for _, need := range unit.Needs {
			if need.Headroom == 0 && p.Unplaced(need) > 0 {
				missing = append(missing, need)
			}
		}
	}
	if slices.ContainsFunc(missing, func(need *model.Need) bool { return !p.FreelyPackable(need) }) {
		return nil
	}
	p.DryRun(func() {
		for _, need := range missing {
			p.fillFreeRoom(need, p.Unplaced(need), model.NodeFilter{})
			if p.Unplaced(need) > 0 {
				left = append(left, model.PodCount{Need: need, Pods: p.Unplaced(need)})
			}
		}
	})
	return left
}
