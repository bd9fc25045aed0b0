package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Most charts have no spread, and rely on the scheduler's default. So a saving leaves each service on two nodes. Services with equal pods share a
// row of the roll-up, and a row for each service would change the IDs of needs and make each plan slower. The survey therefore lists up to four
// machines of each such service, under a hash of its name. It then grows with the services, and not with their pods.
//
// The planner may keep the four listed replicas apart although others would do. A service with a pod on a static node is not listed, so the manager
// may refuse the last drain of a saving. Until two nodes of a service stay, a retiring one gets no taint if new pods would otherwise have room on
// only one node.

// moveReplicas gives free room to the replicas of a vacated host whose service would otherwise have a single host. It returns how many
// pods of each demand it has placed. It launches nothing: a replica without such room may still get a node that other pods need.
func (m *mover) moveReplicas(from *model.Host, loads []model.Load) (placed map[*model.Demand]int32) {
	displaced := m.Displaced(from)
	if len(displaced) == 0 {
		return nil
	}
	placed = map[*model.Demand]int32{}
	for _, l := range loads {
		for _, r := range displaced {
			if r.Demand == l.Demand && placed[l.Demand] < l.Pods && m.moveReplica(from, r) {
				placed[l.Demand]++
			}
		}
	}
	return placed
}

// moveReplica places a replica on the first host that has room, and no other replica of its service.
func (m *mover) moveReplica(from *model.Host, r *model.Replica) bool {
	taken := r.ServiceHosts()
	within := r.Demand.DomainsOf(from)
	for h := range m.targets(from, r.Demand) {
		if !slices.Contains(taken, h) && within.Allows(h.Shape) && m.Room(h, r.Demand, model.ForNewPods) > 0 {
			m.Place(h, r.Demand, 1)
			m.MoveReplica(r, h)
			return true
		}
	}
	return false
}

// launchForReplicas gives a new node to each replica of a vacated host that has found room only beside its service. added are the nodes that
// the move has launched. It reports whether all these replicas have a place.
func (m *mover) launchForReplicas(from *model.Host, added []*model.Host) bool {
	for _, r := range m.Displaced(from) {
		d := r.Demand
		hasPlace := func(h *model.Host) bool { return m.Open(h, d) > 0 }
		taken := r.ServiceHosts()
		i := slices.IndexFunc(taken, hasPlace)
		if i < 0 || slices.ContainsFunc(added, hasPlace) {
			continue
		}
		m.Place(taken[i], d, -1)
		within := d.DomainsOf(from)
		within.Tier = from.Tier
		if !m.moveReplica(from, r) && m.launch(d, 1, within) == 0 {
			return false
		}
	}
	return true
}

// needsOfRetiringServices returns the IDs of the needs of the services that have a second node only with a retiring machine. A saving has
// already found places for the replicas of a machine that is leaving.
func needsOfRetiringServices(p *model.Placement) map[string]bool {
	staying := map[podneeds.ServiceID]int{}
	for _, h := range p.Hosts {
		if !h.Active() || h.Leaving || retires(h) {
			continue
		}
		for service := range h.Machine.Replicas {
			staying[service]++
		}
	}
	needs := map[string]bool{}
	for _, h := range p.Hosts {
		if !retires(h) || h.Leaving {
			continue
		}
		for service, need := range h.Machine.Replicas {
			if staying[service] < 2 {
				needs[need] = true
			}
		}
	}
	return needs
}
