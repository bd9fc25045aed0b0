package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// A plan has the pods where they will be after all drains. But the scheduler checks a pending pod's hard spread against where the other pods run now,
// and a drain evicts no pod while a pod of its workload is pending. So the pod and the drain could wait for each other. The methods in this file
// prevent that.

// placeBeforeDrains gives pending pods places that their spread constraints allow now, before any further eviction.
func (p *planner) placeBeforeDrains() {
	draining := len(p.Replaced) > 0 || slices.ContainsFunc(p.Nodes, (*model.Node).Vacating)
	if !draining || !p.KnowsRunningPods() {
		return
	}
	for _, need := range p.Needs {
		if !need.HasHardSpread() || need.Pending == 0 || need.Unit.IsGang() {
			continue
		}
		exchanged := p.Try(func() bool { return p.exchangePlaces(need) })
		if exchanged {
			p.DropEmpty()
		}
	}
}

// exchangePlaces replaces open places of the need by others, if its pending pods can use too few of them before the drains. It reports whether it has
// found another place. If not, the caller has to undo its changes.
func (p *planner) exchangePlaces(need *model.Need) bool {
	placed := p.StateOf(need).Placed
	var open []model.PodsOnNode
	for _, node := range p.NodesOf(need) {
		if n := p.OpenPlaces(node, need); n > 0 && !node.Reclaiming() {
			open = append(open, model.PodsOnNode{Node: node, PodCount: model.PodCount{Need: need, Pods: n}})
			p.Place(node, need, -n)
		}
	}
	model.Assign(p.Placement, &p.BeforeDrains, true)
	waiting := min(need.Pending, placed-p.StateOf(need).Placed)
	waiting -= p.takeAllowed(need, open, waiting)
	if p.placeNeed(need, waiting, model.NodeFilter{}) == 0 {
		return false
	}
	model.Assign(p.Placement, &p.BeforeDrains, false)
	for _, entry := range open {
		p.Place(entry.Node, need, min(entry.Pods, placed-p.StateOf(need).Placed, p.PodsThatFit(entry.Node, need, model.ForRunningPods)))
	}
	return true
}

// takeAllowed places up to wanted pods on those of the places that the spread constraints allow, and returns how many. It subtracts them from places.
func (p *planner) takeAllowed(need *model.Need, places []model.PodsOnNode, wanted int32) (taken int32) {
	skews := p.NewSkews(need)
	allowed := func(entry model.PodsOnNode) bool {
		return entry.Pods > 0 && p.PodsThatFit(entry.Node, need, model.CheckSpread, skews...) > 0
	}
	for ; taken < wanted; taken++ {
		p.Visits -= len(places)
		i := slices.IndexFunc(places, allowed)
		if i < 0 {
			break
		}
		places[i].Pods--
		p.Place(places[i].Node, need, 1)
		model.UpdateSkews(skews, model.PodsOnNode{Node: places[i].Node, PodCount: model.PodCount{Need: need, Pods: 1}})
	}
	return taken
}
