package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Cluster.PodsByNode says which pods run on each machine. The functions in this file adjust the plan to it.

// mayDiffer reports whether other pods than planned may run on an Active machine.
func mayDiffer(node *model.Node) bool {
	if !node.Active() {
		return false
	}
	// That the machine is empty may be a wrong guess about which pods have ended.
	seemsEmpty := node.Pods == 0 && !node.Leaving
	// The pods of a machine that is not settled may have found other room while it was starting.
	return seemsEmpty || !node.Settled() || node.HasNeed(func(need *model.Need) bool { return need.Pending > 0 })
}

// dependsOnPlaces reports whether a wrong guess about where pods run could cause a launch, or reduce a workload's spread.
func dependsOnPlaces(p *model.Placement) bool {
	podsMove := len(p.Replaced) > 0 || slices.ContainsFunc(p.Nodes, (*model.Node).Reclaiming)
	isAffected := func(need *model.Need) bool {
		// A pod that runs without a place may have changed its need, for example when its volume was bound.
		runsWithoutPlace := need.Pending == 0 && need.Headroom == 0 && p.Unplaced(need) > 0 && !need.Unit.IsGang()
		return (runsWithoutPlace && len(need.Profile.Requirements) > 0) || (need.SpreadRules.Nodes && podsMove)
	}
	return slices.ContainsFunc(p.Nodes, (*model.Node).Unschedulable) || slices.ContainsFunc(p.Needs, isAffected)
}

// shouldRunPods reports whether the plan has pods on the node, and the scheduler has had time to place them.
func shouldRunPods(node *model.Node) bool {
	return node.Settled() && node.Pods > 0 && !node.HasNeed(func(need *model.Need) bool { return need.Pending > 0 })
}

// placeWhereRunning replaces the planned pods of each Active machine by the pods that run there. It returns the planned places that it has removed.
// It also returns the pods that run where the plan has no room for them, for example because a taint was added.
func placeWhereRunning(p *model.Placement) (planned, beyond []model.PodsOnNode) {
	var differing []*model.Node
	for _, node := range p.Nodes {
		switch {
		case !node.Active():
		case !node.Leaving && node.RunsAsPlanned():
			node.SortPodCountsByID() // as below, since the order breaks ties
		case !node.Leaving && plansAllRunning(node):
			planned = append(planned, removeOpenPlaces(p, node)...)
			node.SortPodCountsByID()
		default:
			differing = append(differing, node)
			for _, count := range p.RemoveAllPods(node) {
				planned = append(planned, model.PodsOnNode{Node: node, PodCount: count})
			}
		}
	}
	for _, node := range differing {
		if node.Leaving {
			continue
		}
		pods := node.Machine.RunningToPlan
		for _, id := range mathutil.SortedKeys(pods) {
			need := p.ByID[id]
			if need == nil {
				model.Assign(p, &node.HasUnmovablePods, true)
				continue
			}
			n := max(0, pods[id])
			fit := min(n, p.PodsThatFit(node, need, model.ForRunningPods))
			p.Place(node, need, fit)
			if n > fit {
				beyond = append(beyond, model.PodsOnNode{Node: node, PodCount: model.PodCount{Need: need, Pods: n - fit}})
			}
		}
	}
	return planned, beyond
}

// plansAllRunning reports whether each pod that runs on a machine has a place there.
func plansAllRunning(node *model.Node) bool {
	running := node.Machine.RunningToPlan
	others := len(running)
	if _, fixed := running[""]; fixed {
		others--
	}
	for _, count := range node.PodCounts {
		if n := count.Running(); n > 0 && n <= count.Pods && count.Need.Headroom == 0 {
			others--
		}
	}
	return others == 0
}

// removeOpenPlaces is a faster form of placeWhereRunning, for a machine on which each running pod has a place.
func removeOpenPlaces(p *model.Placement, node *model.Node) (planned []model.PodsOnNode) {
	if _, fixed := node.Machine.RunningToPlan[""]; fixed {
		model.Assign(p, &node.HasUnmovablePods, true)
	}
	for _, count := range node.PodCounts {
		if count.Pods > count.Running() {
			planned = append(planned, model.PodsOnNode{Node: node, PodCount: count})
		}
	}
	for _, entry := range planned {
		p.Place(node, entry.Need, entry.Running()-entry.Pods)
	}
	return planned
}

// followRunningPods adjusts the plan if the scheduler has placed pods elsewhere. Pods that are pending or have to move keep their places as far as
// there is room. The others get new places.
func followRunningPods(p *model.Placement) {
	planned, _ := placeWhereRunning(p)
	slices.SortFunc(planned, func(a, b model.PodsOnNode) int {
		return cmp.Or(model.ByNeed(a.PodCount, b.PodCount), model.InPlanOrder(a.Node, b.Node))
	})
	for _, entry := range planned {
		need := entry.Need
		lost := entry.Pods - entry.Node.PodsOf(need)
		fitting := p.PodsThatFit(entry.Node, need, model.ForRunningPods)
		p.Place(entry.Node, need, max(0, min(lost, p.Unplaced(need), fitting)))
	}
}

// placeRunning gives running pods without a place one on the machine where they run. A place elsewhere could keep that other machine from being reclaimed.
func placeRunning(p *placer, need *model.Need) {
	if len(p.in.PodsByNode) == 0 || need.Unit.IsGang() {
		return
	}
	for _, node := range p.Nodes {
		if p.Unplaced(need) <= need.Pending+need.Headroom {
			return
		}
		if node.Active() && !node.Leaving {
			withoutPlace := min(node.Machine.Running[need.ID]-node.PodsOf(need), p.Unplaced(need)-need.Pending)
			p.Place(node, need, max(0, min(withoutPlace, p.PodsThatFit(node, need, model.ForRunningPods))))
		}
	}
}

// emptyMachines looks at the Active machines that run no pods, and for which is returns true. It returns the most expensive one of each shape.
func emptyMachines(p *model.Placement, is func(*model.Node) bool) map[*model.Shape]*model.Node {
	empty := map[*model.Shape]*model.Node{}
	for _, node := range p.Nodes {
		if !node.Active() || node.IsOnlyTrial() || !is(node) {
			continue
		}
		isEmpty := node.Machine.RunningKnown && len(node.Machine.Running) == 0
		if isEmpty && (empty[node.Shape] == nil || empty[node.Shape].Cost < node.Cost) {
			empty[node.Shape] = node
		}
	}
	return empty
}

// mayMoveTo reports whether the scheduler could move a pod of the node to one of the empty machines that is no cheaper. That machine has to be removed first.
func mayMoveTo(p *model.Placement, node *model.Node, empty map[*model.Shape]*model.Node) bool {
	for shape, to := range empty {
		for id := range node.Machine.Running {
			if need := p.ByID[id]; need != nil && to.Cost >= node.Cost && p.PodsThatFitOnNew(shape, need, model.ForEmptyNode) > 0 {
				return true
			}
		}
	}
	return false
}
