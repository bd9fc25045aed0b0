package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// A consolidation leaves each service without a spread constraint on two nodes. The scheduler may give the room that was planned for the second
// replica to other evicted pods. The drain would then wait until its deadline, and use up a disruption budget. The functions in this file find a new
// place for that replica.

// placeLastReplicas gives each last replica a place on a node that has no other pod of its service.
func (p *planner) placeLastReplicas() {
	for _, r := range lastReplicas(p.placer) {
		if r.hasPlace(p.placer) {
			continue
		}
		nodesBefore := len(p.Nodes)
		placed := p.Try(func() bool { return r.place(p.placer) })
		if placed && len(p.Nodes) > nodesBefore {
			p.launchedForMoves = model.AppendUnique(p.launchedForMoves, r.need)
		}
	}
}

// lastReplica is a pod on a draining machine whose service has only one other machine. So the drain can move it only to a third one.
type lastReplica struct {
	need        *model.Need
	from, other *model.Node
}

// lastReplicas returns the last replicas on all draining machines. It returns none while these machines run other pods, which could take a new place, too.
func lastReplicas(p *placer) (last []lastReplica) {
	machines := p.Nodes[:len(p.Machines)]
	isDraining := func(node *model.Node) bool {
		return node.State() == model.StateReclaiming && len(node.Machine.Running) > 0
	}
	if !slices.ContainsFunc(machines, isDraining) || !p.KnowsRunningPods() {
		return nil
	}
	others := map[podneeds.ServiceID][]*model.Node{}
	for _, node := range machines {
		for id := range node.Machine.Replicas {
			if !isDraining(node) {
				others[id] = append(others[id], node)
			}
		}
	}
	for _, node := range machines {
		if !isDraining(node) {
			continue
		}
		found := lastReplicasOn(p, node, others)
		if int32(len(found)) < runningPods(node) {
			return nil
		}
		last = append(last, found...)
	}
	return last
}

// lastReplicasOn returns the last replicas on one machine. others has the machines of each service that are not draining.
func lastReplicasOn(p *placer, node *model.Node, others map[podneeds.ServiceID][]*model.Node) (last []lastReplica) {
	for _, id := range mathutil.SortedKeys(node.Machine.Replicas) {
		_, wasSpread := p.in.Memory.spreadServices[node.Machine.ID][id]
		if need := p.ByID[node.Machine.Replicas[id]]; need != nil && wasSpread && len(others[id]) == 1 {
			last = append(last, lastReplica{need: need, from: node, other: others[id][0]})
		}
	}
	return last
}

// spreadServices returns, for each machine that a consolidation removes, its services that ran on several nodes when the consolidation was planned. A
// service on a single node also has two nodes while its pods move, but needs no second one afterwards.
func spreadServices(p *placer) map[string]podneeds.Replicas {
	var services map[string]podneeds.Replicas
	for _, node := range p.Nodes[:len(p.Machines)] {
		listed, known := p.in.Memory.spreadServices[node.Machine.ID]
		if !known && node.Leaving {
			listed = node.Machine.Replicas
		}
		if node.Leaving || (known && node.Reclaiming()) {
			if services == nil {
				services = map[string]podneeds.Replicas{}
			}
			services[node.Machine.ID] = listed
		}
	}
	return services
}

func runningPods(node *model.Node) (pods int32) {
	for _, n := range node.Machine.Running {
		pods += n
	}
	return pods
}

func (r lastReplica) mayUse(node *model.Node) bool {
	return node != r.other && !node.Reclaiming() && keepsRank(node, r.from, r.need)
}

func (r lastReplica) hasPlace(p *placer) bool {
	return slices.ContainsFunc(p.NodesOf(r.need), func(node *model.Node) bool { return r.mayUse(node) && p.OpenPlaces(node, r.need) > 0 })
}

// place gives the replica free room, or else a new node with which the consolidation still saves enough. If neither exists, the replica stays on its
// machine, which ends the drain.
func (r lastReplica) place(p *placer) bool {
	need := r.need
	if p.Unplaced(need) == 0 && p.OpenPlaces(r.other, need) > 0 {
		p.Place(r.other, need, -1)
	}
	if p.Unplaced(need) <= 0 {
		return false
	}
	within := need.DomainsOf(r.from)
	if p.fillFreeRoomAmong(need, 1, within, r.mayUse) > 0 {
		return true
	}
	launch := func() int32 { return p.launch(need, 1, within) }
	e := p.estimate(launch)
	if e.placed > 0 && e.price <= r.from.Cost-minSavingsFraction(r.from)*r.from.Cost {
		return launch() > 0
	}
	return p.placeNeed(need, 1, model.NodeFilter{Node: r.from}) > 0
}
