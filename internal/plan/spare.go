package plan

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/model"
)

// A pod that cannot be moved keeps its node for as long as it runs. So the plugin PlannedNodes keeps it off a large retiring node for a
// moment, and the planner decides: it launches a cheaper node, or it plans the pod on that machine, which then stops retiring. A pending pod
// is not known to be unmovable, but any other one would have been bound.

const (
	// sparedFactor is how many times more than other nodes for its pods a machine has to cost to be spared.
	sparedFactor = 3
	// pinnedFactor is the same for a machine with a pod that must stay. That pod may run for long, and the new nodes are paid for meanwhile.
	pinnedFactor = 6
	// sparedMilliCPU is the least size of a spared machine. With a smaller one, the saving is not worth the wait for a launch.
	sparedMilliCPU = 15_000
)

// serveSparing is serve, but pending pods get machines that are far too expensive for them only if no node can be launched.
func serveSparing(p *planner) {
	pending := slices.DeleteFunc(slices.Clone(p.Demands), func(d *model.Demand) bool { return d.Pending == 0 })
	waits := func(d *model.Demand) bool { return p.Missing(d) > 0 }
	var spared []*model.Host
	// With Occupied, a launch could take a machine from another cluster.
	if len(p.in.Occupied) == 0 && slices.ContainsFunc(pending, waits) {
		spared = tooExpensive(p.placer, pendingLoads(pending))
	}
	for _, h := range spared {
		model.Assign(p.Placement, &h.Spared, true)
	}
	p.serve()
	for _, h := range spared {
		model.Assign(p.Placement, &h.Spared, false)
	}
	if len(spared) > 0 && slices.ContainsFunc(pending, waits) {
		p.serve()
	}
}

func pendingLoads(demands []*model.Demand) (loads []model.Load) {
	for _, d := range demands {
		loads = append(loads, model.Load{Demand: d, Pods: d.Pending})
	}
	return loads
}

// tooExpensive returns the machines that could go, and that cost far more than new nodes for their pods and all waiting pods that fit there.
func tooExpensive(p *placer, waiting []model.Load) (hosts []*model.Host) {
	launches := map[*model.Demand]float64{}
	cheapest := func(d *model.Demand) float64 {
		if _, known := launches[d]; !known {
			launches[d] = math.Inf(1)
			// A new node may not help pods with setbacks.
			if !p.TallyOf(d).Doubts() {
				if o, ok := p.choose(d, 1, model.Where{}, 1); ok {
					launches[d] = o.cost
				}
			}
		}
		return launches[d]
	}
	for _, h := range p.Hosts[:len(p.Machines)] {
		if !mayBeSpared(p, h) {
			continue
		}
		most := sparedBelow(p.Problem, h) - h.Worth()
		all := 0.0
		one := 0.0
		for i := 0; i < len(waiting) && max(all, one) < most && p.Spend(1); i++ {
			if d := waiting[i].Demand; p.Room(h, d, model.ForNewPods) > 0 {
				all += float64(waiting[i].Pods) * d.PriceOn(h)
				one = max(one, cheapest(d))
			}
		}
		if one > 0 && max(all, one) < most && p.Effort > 0 {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// sparedBelow returns how little the pods of a machine have to be worth for it to be spared.
func sparedBelow(p *model.Problem, h *model.Host) float64 {
	if h.Machine.Running[""] > 0 {
		return h.Cost / pinnedFactor
	}
	return h.Cost / sparedFactor
}

// mayBeSpared reports whether the machine is large, and would not get pending pods anyway.
func mayBeSpared(p *placer, h *model.Host) bool {
	return p.machineOf(h).Allocatable[corev1.ResourceCPU] >= sparedMilliCPU && !h.Prepaid &&
		(h.State() == model.StateReclaiming || (h.Settled() && !p.IgnoresPlans))
}
