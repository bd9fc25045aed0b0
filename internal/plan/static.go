package plan

import (
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Static nodes are paid for. But the scheduler has already refused them for each pending pod, so no launch may depend on them. Their hosts are in a
// list of their own, which only the code for savings reads. The manager reports the 64 with most free room among those with the same labels and
// taints, and adds the needs that each refuses. A change of that room causes no roll-up, so a consolidation may begin one rollUp.period later. If a
// drain is refused all the same, that machine's savings use no static room for ten minutes after the pause.
//
// The manager leaves out reserved nodes, and the survey counts a pod that fits on one as a pod that stays. These rules were rejected:
//
//   - Reserving only the peak of the last day. A restart forgets it, and a service cannot grow beyond it.
//   - Only planning no pod on a reserved node. A merge still fills the node, as the scheduler prefers it.
//   - Evicting no pod that fits on any reserved node. Nearly all savings stop. So the rule ends where ordinary pods use a quarter of the node, or
//     the machines have ten times its unused room. Both limits are estimates, as no object says how far a workload will grow.
//   - A steering taint. The manager may not change a node that Drover does not manage.
//
// test/filters checks that the drain and the scheduler's filters accept each planned move. Two differences remain. A drain reserves room for a
// DaemonSet pod that is not created yet. It also leaves a cordoned node out of a spread that honors taints, even if the pod tolerates the cordon.

// The functions in this file use the free room of static nodes. Only the pods of a machine that a saving vacates get places there. Such a pod
// is no demand once it has moved, so these places are part of no Allotment, and each plan finds them again.

// staticPlaces counts the planned pods by the ID of the static node and of the need.
type staticPlaces map[string]map[string]int32

// keepStaticPlaces gives static room to the pods that still run on vacated machines, and have no other place. They first get their places
// of the last plan, as another packing may not hold them all. If that room is gone, later phases return them to their machine.
func keepStaticPlaces(p *placer) {
	if len(p.Static) == 0 {
		return
	}
	leaving := podsOnVacatedMachines(p)
	place := func(h *model.Host, d *model.Demand, most int32) (placed int32) {
		if want := min(most, leaving[d], p.Missing(d)); want > 0 && p.Room(h, d, model.ForNewPods) > 0 {
			placed = p.put(d, want, model.Where{Host: h})
			leaving[d] -= placed
		}
		return placed
	}
	for _, h := range p.Static {
		last := p.in.Memory.static[h.Machine.ID]
		for _, id := range mathutil.SortedKeys(last) {
			if d := p.ByID[id]; d != nil {
				place(h, d, last[id])
			}
		}
	}
	for _, d := range p.Demands {
		// A spread may allow a node only after another one has got a pod.
		for before := int32(0); leaving[d] != before; {
			before = leaving[d]
			for _, h := range p.Static {
				place(h, d, model.ManyPods)
			}
		}
	}
}

// podsOnVacatedMachines counts the pods that the survey shows there, if they may move to static nodes.
func podsOnVacatedMachines(p *placer) map[*model.Demand]int32 {
	pods := map[*model.Demand]int32{}
	for _, h := range p.Hosts[:len(p.Machines)] {
		if !h.Reclaiming() || p.machineOf(h).NoStaticRoom {
			continue
		}
		for id, n := range h.Machine.Running {
			if d := p.ByID[id]; d != nil && !d.Grouped() {
				pods[d] += n
			}
		}
	}
	return pods
}

// staticTargets returns the static nodes that may get pods of d from a machine.
func (p *placer) staticTargets(from *model.Host, d *model.Demand) (targets []*model.Host) {
	if len(p.Static) == 0 || from.Added() || p.machineOf(from).NoStaticRoom {
		return nil
	}
	for _, h := range p.Static {
		if takesPodsOf(h, from, d) {
			targets = append(targets, h)
		}
	}
	return targets
}

// billedWorth is the worth of a host's pods, without those for which static nodes may have room. It shows that even a full machine is a waste.
func (p *placer) billedWorth(h *model.Host) float64 {
	worth := h.Worth()
	if len(p.Static) == 0 {
		return worth
	}
	for _, l := range h.Loads {
		worth -= float64(min(l.Pods, p.staticRoomFor(l.Demand))) * l.Demand.PriceOn(h)
	}
	return worth
}

// staticRoomFor returns how many pods of a demand the static nodes hold, if they get no others.
func (p *placer) staticRoomFor(d *model.Demand) int32 {
	pods, known := p.staticRoom[d]
	if known {
		return pods
	}
	for _, h := range p.Static {
		pods = min(pods+p.RoomOnNew(h.Shape, d, model.ForEmptyNode), model.ManyPods)
	}
	p.staticRoom[d] = pods
	return pods
}

// plannedOnStatic returns the places for Memory.
func plannedOnStatic(p *model.Placement) (places staticPlaces) {
	for _, h := range p.Static {
		if h.Pods == 0 {
			continue
		}
		pods := map[string]int32{}
		for _, l := range h.Loads {
			pods[l.Demand.ID] = l.Pods
		}
		maputil.Put(&places, h.Machine.ID, pods)
	}
	return places
}
