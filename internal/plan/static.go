package plan

import (
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Static nodes cost nothing extra. But the scheduler has already refused them for each pending pod, so no launch may depend on them. They are in a
// list of their own, which only the consolidation reads. The manager reports the 64 with most free room among those with the same labels and taints,
// and adds the needs that each refuses. A change of that room causes no roll-up, so a consolidation may begin one rollUp.period later. If a drain is
// refused all the same, that machine's pods get no static room for ten minutes after the pause.
//
// The manager leaves out reserved nodes, and reports a pod that fits on one as a pod that must stay. These rules were rejected:
//
//   - Reserving only the peak of the last day. A restart forgets it, and a service cannot grow beyond it.
//   - Only planning no pod on a reserved node. A merge still fills the node, as the scheduler prefers it.
//   - Evicting no pod that fits on any reserved node. Nearly all consolidations stop. So the rule ends where ordinary pods use a quarter of the
//     node, or the machines have ten times its unused room. Both limits are estimates, as no object says how far a workload will grow.
//   - A steering taint. The manager may not change a node that Drover does not manage.
//
// test/filters checks that the drain and the scheduler's filters accept each planned move. Two differences remain. A drain reserves room for a
// DaemonSet pod that is not created yet. It also leaves a cordoned node out of a spread that honors taints, even if the pod tolerates the cordon.

// The functions in this file use the free room of static nodes. Only the pods of a machine that a consolidation vacates get places there. Once such a
// pod has moved, it is no longer among the needs. So these places are part of no Assignment, and each plan finds them again.

// staticPlaces counts the planned pods by the ID of the static node and of the need.
type staticPlaces map[string]map[string]int32

// keepStaticPlaces gives static room to the pods that still run on vacated machines, and have no other place. They first get their places
// of the last plan, as another packing may not hold them all. If that room is gone, later phases return them to their machine.
func keepStaticPlaces(p *placer) {
	if len(p.Static) == 0 {
		return
	}
	leaving := podsOnVacatedMachines(p)
	place := func(node *model.Node, need *model.Need, most int32) (placed int32) {
		if wanted := min(most, leaving[need], p.Unplaced(need)); wanted > 0 && p.PodsThatFit(node, need, model.ForNewPods) > 0 {
			placed = p.placeNeed(need, wanted, model.NodeFilter{Node: node})
			leaving[need] -= placed
		}
		return placed
	}
	for _, node := range p.Static {
		last := p.in.Memory.static[node.Machine.ID]
		for _, id := range mathutil.SortedKeys(last) {
			if need := p.ByID[id]; need != nil {
				place(node, need, last[id])
			}
		}
	}
	for _, need := range p.Needs {
		// A spread may allow a node only after another one has got a pod.
		for before := int32(0); leaving[need] != before; {
			before = leaving[need]
			for _, node := range p.Static {
				place(node, need, model.ManyPods)
			}
		}
	}
}

// podsOnVacatedMachines counts the pods that still run on vacated machines, and may move to static nodes.
func podsOnVacatedMachines(p *placer) map[*model.Need]int32 {
	pods := map[*model.Need]int32{}
	for _, node := range p.Nodes[:len(p.Machines)] {
		if !node.Reclaiming() || p.machineOf(node).NoStaticRoom {
			continue
		}
		for id, n := range node.Machine.Running {
			if need := p.ByID[id]; need != nil && !need.MovesOnlyTogether() {
				pods[need] += n
			}
		}
	}
	return pods
}

// staticTargets returns the static nodes that may get pods of the need from a machine.
func (m *mover) staticTargets(from *model.Node, need *model.Need) (targets []*model.Node) {
	if len(m.Static) == 0 || from.IsNew() || m.machineOf(from).NoStaticRoom {
		return nil
	}
	for _, node := range m.Static {
		if m.isUsefulTarget(node, from, need) {
			targets = append(targets, node)
		}
	}
	return targets
}

// billedMinCost is like Node.MinCost, but pods for which static nodes may have room cost nothing. So even a full machine can be a candidate.
func (p *placer) billedMinCost(node *model.Node) float64 {
	value := node.MinCost()
	if len(p.Static) == 0 {
		return value
	}
	for _, count := range node.PodCounts {
		value -= float64(min(count.Pods, p.staticRoomFor(count.Need))) * count.Need.MinCostOn(node)
	}
	return value
}

// staticRoomFor returns how many pods of a need the static nodes hold, if they get no others.
func (p *placer) staticRoomFor(need *model.Need) int32 {
	pods, known := p.staticRoom[need]
	if known {
		return pods
	}
	for _, node := range p.Static {
		pods = min(pods+p.PodsThatFitOnNew(node.Shape, need, model.ForEmptyNode), model.ManyPods)
	}
	p.staticRoom[need] = pods
	return pods
}

// plannedOnStatic returns the places for Memory.
func plannedOnStatic(p *model.Placement) (places staticPlaces) {
	for _, node := range p.Static {
		if node.Pods == 0 {
			continue
		}
		pods := map[string]int32{}
		for _, count := range node.PodCounts {
			pods[count.Need.ID] = count.Pods
		}
		maputil.Put(&places, node.Machine.ID, pods)
	}
	return places
}
