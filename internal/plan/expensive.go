package plan

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/model"
)

// A pod that cannot be moved keeps its node for as long as it runs. So the plugin PlannedNodes keeps it off a large retiring node for a moment, and
// the planner decides: it launches a cheaper node, or it plans the pod on that machine, which then stops retiring. The planner cannot see that a
// pending pod is unmovable, but any other pod would have been bound.

const (
	// expensiveFactor is how many times more than other nodes for its pods a machine has to cost, so that pending pods avoid it.
	expensiveFactor = 3
	// unmovableFactor is that factor for a machine with a pod that must stay. That pod may run for long, and the new nodes are paid for meanwhile.
	unmovableFactor = 6
	// largeMachineMilliCPU is the minimum size of a machine that pending pods avoid. With a smaller one, the savings do not justify waiting for a launch.
	largeMachineMilliCPU = 15_000
)

// placeAvoidingExpensive is like placeUnits, but pending pods get machines that are far too expensive for them only if no node can be launched.
func placeAvoidingExpensive(p *planner) {
	pending := slices.DeleteFunc(slices.Clone(p.Needs), func(need *model.Need) bool { return need.Pending == 0 })
	isUnplaced := func(need *model.Need) bool { return p.Unplaced(need) > 0 }
	var avoided []*model.Node
	// With Cluster.Occupied, a launch could preempt another cluster's machine.
	if len(p.in.Occupied) == 0 && slices.ContainsFunc(pending, isUnplaced) {
		avoided = tooExpensive(p.placer, pendingPodCounts(pending))
	}
	for _, node := range avoided {
		model.Assign(p.Placement, &node.NoPendingPods, true)
	}
	p.placeUnits()
	for _, node := range avoided {
		model.Assign(p.Placement, &node.NoPendingPods, false)
	}
	if len(avoided) > 0 && slices.ContainsFunc(pending, isUnplaced) {
		p.placeUnits()
	}
}

func pendingPodCounts(needs []*model.Need) (counts []model.PodCount) {
	for _, need := range needs {
		counts = append(counts, model.PodCount{Need: need, Pods: need.Pending})
	}
	return counts
}

// tooExpensive returns the large machines that cost far more than new nodes would, for their own pods and for all waiting pods that fit there.
func tooExpensive(p *placer, waiting []model.PodCount) (nodes []*model.Node) {
	launches := map[*model.Need]float64{}
	cheapest := func(need *model.Need) float64 {
		if _, known := launches[need]; !known {
			launches[need] = math.Inf(1)
			// A new node may not help pods with back-offs.
			if !p.StateOf(need).HasBackoff() {
				if o, ok := p.choosePool(need, 1, model.NodeFilter{}, 1); ok {
					launches[need] = o.cost
				}
			}
		}
		return launches[need]
	}
	for _, node := range p.Nodes[:len(p.Machines)] {
		if !mayBeAvoided(p, node) {
			continue
		}
		limit := expensiveBelow(p.Problem, node) - node.MinCost()
		// New nodes for the waiting pods cost at least the sum of their minimum costs, and at least one node for any of them.
		costOfPods := 0.0
		costOfOneNode := 0.0
		for i := 0; i < len(waiting) && max(costOfPods, costOfOneNode) < limit && p.Spend(1); i++ {
			if need := waiting[i].Need; p.PodsThatFit(node, need, model.ForNewPods) > 0 {
				costOfPods += float64(waiting[i].Pods) * need.MinCostOn(node)
				costOfOneNode = max(costOfOneNode, cheapest(need))
			}
		}
		if costOfOneNode > 0 && max(costOfPods, costOfOneNode) < limit && p.Effort > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// expensiveBelow returns the minimum cost of pods below which the machine is far too expensive for them.
func expensiveBelow(p *model.Problem, node *model.Node) float64 {
	if node.Machine.Running[""] > 0 {
		return node.Cost / unmovableFactor
	}
	return node.Cost / expensiveFactor
}

// mayBeAvoided reports whether the machine is large and billed, and the scheduler would not put pending pods there anyway.
func mayBeAvoided(p *placer, node *model.Node) bool {
	isLarge := p.machineOf(node).Allocatable[corev1.ResourceCPU] >= largeMachineMilliCPU
	schedulerWaits := node.State() == model.StateReclaiming || (node.Settled() && !p.IgnoresPlans)
	return isLarge && !node.Prepaid && schedulerWaits
}
