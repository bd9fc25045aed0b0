package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// keepLastPlan gives pods their places of the last plan, and adjusts these to the need and to what the scheduler has done.
// Headroom gets its places later.
func (p *planner) keepLastPlan() { p.lastHeadroom = restoreAssignments(p.placer, &p.plan) }

// restoreAssignments applies the assignments of the last plan. It sets SchedulingBackoffs and NeedsPodsByNode of the plan, and returns where the last
// plan had headroom.
func restoreAssignments(p *placer, plan *Plan) (headroom []model.PodsOnNode) {
	readBackoffs(p)
	for _, node := range p.Nodes {
		headroom = restoreAssignment(p, node, headroom)
	}
	// Running pods may use the room of headroom.
	plan.NeedsPodsByNode = len(headroom) > 0 || slices.ContainsFunc(p.Nodes, mayDiffer)
	// If a target has lost its own pods since the consolidation began, it is reclaimed instead of the machine whose pods should move there.
	isOlderTarget := func(node *model.Node) bool { return node.TargetUsage > model.NewTargetUsage && shouldRunPods(node) }
	emptied := emptyMachines(p.Placement, isOlderTarget)
	for _, node := range p.Nodes {
		if node.Leaving && mayMoveTo(p.Placement, node, emptied) {
			model.Assign(p.Placement, &node.Leaving, false)
			plan.NeedsPodsByNode = true
		}
	}
	if p.KnowsRunningPods() && mustFollowRunningPods(p, plan.NeedsPodsByNode) {
		followRunningPods(p.Placement)
	}
	for _, unit := range p.Units {
		keepInOneDomain(p.Placement, unit)
	}
	for _, need := range p.Needs {
		removeExcessPlaces(p.Placement, need)
		placeRunning(p, need)
	}
	keepStaticPlaces(p)
	p.RemoveForbiddenPlaces()
	plan.SchedulingBackoffs = findBackoffs(p)
	for _, node := range p.Nodes {
		if node.LostPods {
			model.Assign(p.Placement, &node.FullFor, nil)
		}
	}
	return headroom
}

// mustFollowRunningPods reports whether the plan has to start from where the pods run. mayBeWrong is true if the last plan may differ from that.
func mustFollowRunningPods(p *placer, mayBeWrong bool) bool {
	// Rules between pods depend on where each pod runs.
	if p.HasRules || dependsOnPlaces(p.Placement) || len(lastReplicas(p)) > 0 {
		return true
	}
	if mayBeWrong && p.in.FollowRunningPods {
		return true
	}
	// Pods would be evicted to a machine that is empty although the plan has pods there.
	return len(emptyMachines(p.Placement, shouldRunPods)) > 0
}

// restoreAssignment applies the machine's assignment, except its headroom, which it appends to the list. Pods that no longer fit, because the node is
// smaller or the rules have changed, get new places later.
func restoreAssignment(p *placer, node *model.Node, headroom []model.PodsOnNode) []model.PodsOnNode {
	last := p.machineOf(node).Assignment
	for _, id := range last.Full {
		if need := p.ByID[id]; need != nil {
			model.Assign(p.Placement, &node.FullFor, append(node.FullFor, need))
		}
	}
	if node.State() == model.StateReclaiming {
		return headroom
	}
	model.Assign(p.Placement, &node.Leaving, last.Leaving && !node.Machine.ReclaimRefused)
	model.Assign(p.Placement, &node.TargetUsage, last.TargetUsage)
	counts := make([]model.PodCount, 0, len(node.Machine.Planned)+len(node.Machine.Planned)/8) // with capacity for pods that a consolidation moves here
	for id, n := range node.Machine.Planned {
		if need := p.ByID[id]; need != nil && n > 0 {
			counts = append(counts, model.PodCount{Need: need, Pods: n})
		}
	}
	model.SortByNeed(counts)
	model.Assign(p.Placement, &node.LostPods, len(counts) < len(node.Machine.Planned))
	// The node reuses the slice. That is safe, because Place writes no entry before the loop has read it.
	model.Assign(p.Placement, &node.PodCounts, counts[:0])
	for _, count := range counts {
		if count.Need.Headroom > 0 {
			headroom = append(headroom, model.PodsOnNode{Node: node, PodCount: count})
		} else {
			p.Place(node, count.Need, min(count.Pods, p.PodsThatFit(node, count.Need, model.ForRunningPods)))
		}
	}
	return headroom
}

// keepInOneDomain keeps a unit that has to share a domain in the domain with most of its members.
func keepInOneDomain(p *model.Placement, unit *model.Unit) {
	if unit.SameNode {
		main := p.MainNode(unit)
		p.RemoveUnit(unit, func(node *model.Node) bool { return node != main })
	} else if at, n := p.MainDomain(unit); n > 0 && n < p.Placed(unit) {
		p.RemoveUnit(unit, func(node *model.Node) bool { return node.Shape.DomainFor(unit) != at })
	}
}

// removeExcessPlaces removes the places of pods that the need no longer has. If the cluster has rules between pods, it removes open places first.
func removeExcessPlaces(p *model.Placement, need *model.Need) {
	if p.Unplaced(need) < 0 && p.HasRules && p.KnowsRunningPods() {
		removeExcessPlacesBy(p, need, func(node *model.Node) int32 { return p.OpenPlaces(node, need) })
	}
	if p.Unplaced(need) < 0 {
		removeExcessPlacesBy(p, need, func(node *model.Node) int32 { return node.PodsOf(need) })
	}
}

// removeExcessPlacesBy removes at most spare(node) places from each node. It begins with the least useful nodes, so that whole machines become free:
// starting machines before Ready ones, and then the emptiest. With a hard spread constraint, the domain with the most pods loses places first.
func removeExcessPlacesBy(p *model.Placement, need *model.Need, spare func(*model.Node) int32) {
	queues := map[string][]*model.Node{} // by domain of the first hard spread constraint
	key := ""
	if len(need.DomainSpreads) > 0 {
		key = need.DomainSpreads[0].Key
	}
	hasSpare := func(node *model.Node) bool { return spare(node) > 0 }
	for _, node := range model.SortNodes(p.NodesOf(need), hasSpare, (*model.Node).Utilization, leastUsefulFirst) {
		queues[node.Shape.Labels[key]] = append(queues[node.Shape.Labels[key]], node.Node)
	}
	for excess := -p.Unplaced(need); excess > 0 && len(queues) > 0; excess = -p.Unplaced(need) {
		domain := ""
		limit := excess
		if key != "" {
			domain, limit = fullestDomain(p.StateOf(need).Counts[key], queues)
		}
		node := queues[domain][0]
		p.Place(node, need, -min(excess, limit, spare(node)))
		model.Assign(p, &node.LostPods, true)
		if spare(node) > 0 {
			continue
		}
		queues[domain] = queues[domain][1:]
		if len(queues[domain]) == 0 {
			delete(queues, domain)
		}
	}
}

func leastUsefulFirst(a, b model.SortedNode) int {
	if a.IsNew() || b.IsNew() {
		return mathutil.TrueFirst(a.IsNew(), b.IsNew())
	}
	return cmp.Or(mathutil.TrueFirst(!a.Active(), !b.Active()), cmp.Compare(a.SortKey, b.SortKey), cmp.Compare(b.Cost, a.Cost),
		cmp.Compare(b.Machine.ID, a.Machine.ID))
}

// fullestDomain returns the domain with most pods among those with nodes in their queue, and how many pods it may lose
// before another one has more.
func fullestDomain(counts map[string]int32, queues map[string][]*model.Node) (domain string, limit int32) {
	first := int32(-1)
	second := int32(0)
	for _, v := range mathutil.SortedKeys(counts) {
		if n := counts[v]; n > first && len(queues[v]) > 0 {
			domain = v
			second = max(first, 0)
			first = n
		} else {
			second = max(second, n)
		}
	}
	return domain, max(1, first-second)
}
