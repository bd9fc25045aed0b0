package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Most charts have no spread constraint, and rely on the scheduler's default. So a consolidation leaves each service on two nodes. Services with
// equal pods share a need. A need for each service would change the IDs of needs and make each plan slower. The cluster therefore lists up to four
// machines of each such service, under a hash of its name. That list grows with the services, and not with their pods.
//
// The planner may keep the four listed replicas apart although others would do. A service with a pod on a static node is not listed, so the manager
// may refuse the last drain of a consolidation. Until two nodes of a service stay, a retiring one gets no taint if new pods would otherwise have room on
// only one node.

// moveReplicas gives free room to the replicas of a vacated node whose service would otherwise have a single node. It returns how many
// pods of each need it has placed. It launches nothing: a replica without such room may still get a node that other pods need.
func (m *mover) moveReplicas(from *model.Node, counts []model.PodCount) (placed map[*model.Need]int32) {
	displaced := m.DisplacedReplicas(from)
	if len(displaced) == 0 {
		return nil
	}
	placed = map[*model.Need]int32{}
	for _, count := range counts {
		for _, r := range displaced {
			if r.Need == count.Need && placed[count.Need] < count.Pods && m.moveReplica(from, r) {
				placed[count.Need]++
			}
		}
	}
	return placed
}

// moveReplica places a replica on the first node that has room, and no other replica of its service.
func (m *mover) moveReplica(from *model.Node, r *model.Replica) bool {
	taken := r.ServiceNodes()
	within := r.Need.DomainsOf(from)
	for node := range m.targets(from, r.Need) {
		if !slices.Contains(taken, node) && within.Allows(node.Shape) && m.PodsThatFit(node, r.Need, model.ForNewPods) > 0 {
			m.Place(node, r.Need, 1)
			m.MoveReplica(r, node)
			return true
		}
	}
	return false
}

// launchForReplicas gives a new node to each replica of a vacated node that has found room only beside its service. added are the nodes that
// the move has launched. It reports whether all these replicas have a place.
func (m *mover) launchForReplicas(from *model.Node, added []*model.Node) bool {
	for _, r := range m.DisplacedReplicas(from) {
		need := r.Need
		hasPlace := func(node *model.Node) bool { return m.OpenPlaces(node, need) > 0 }
		taken := r.ServiceNodes()
		i := slices.IndexFunc(taken, hasPlace)
		if i < 0 || slices.ContainsFunc(added, hasPlace) {
			continue
		}
		m.Place(taken[i], need, -1)
		within := need.DomainsOf(from)
		within.Tier = from.Tier
		if !m.moveReplica(from, r) && m.launch(need, 1, within) == 0 {
			return false
		}
	}
	return true
}

// needsOfRetiringServices returns the IDs of the needs of services that would have fewer than two nodes without the retiring machines. It ignores
// machines that are leaving, because a consolidation has already found places for their replicas.
func needsOfRetiringServices(p *model.Placement, retiring *retiringMachines) map[string]bool {
	staying := make(map[podneeds.ServiceID]int, len(p.Needs))
	for _, node := range p.Nodes {
		if !node.Active() || node.Leaving || retiring.includes(node) {
			continue
		}
		for service := range node.Machine.Replicas {
			staying[service]++
		}
	}
	needs := map[string]bool{}
	for _, node := range p.Nodes {
		if !retiring.includes(node) || node.Leaving {
			continue
		}
		for service, need := range node.Machine.Replicas {
			if staying[service] < 2 {
				needs[need] = true
			}
		}
	}
	return needs
}
