package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The scheduler may give other evicted pods the room that a saving has planned for the second replica of a service without a rule. The
// drain would then wait until its deadline, and use up a disruption budget. The functions in this file find that replica a new place.

// placeLastReplicas gives each last replica a place apart from its service.
func (p *planner) placeLastReplicas() {
	for _, r := range lastReplicas(p.placer) {
		before := len(p.Hosts)
		if !r.hasPlace(p.placer) && p.Try(func() bool { return r.place(p.placer) }) && len(p.Hosts) > before {
			p.launchedForMoves = model.Including(p.launchedForMoves, r.demand)
		}
	}
}

// lastReplica runs on a draining machine, and its service has only one other machine. So the drain can move it only to a third one.
type lastReplica struct {
	demand      *model.Demand
	from, other *model.Host
}

// lastReplicas returns them only if the drains have no other pods left, as these could take a new place, too.
func lastReplicas(p *placer) (last []lastReplica) {
	machines := p.Hosts[:len(p.Machines)]
	isDraining := func(h *model.Host) bool { return h.State() == model.StateReclaiming && len(h.Machine.Running) > 0 }
	if !slices.ContainsFunc(machines, isDraining) || !p.Surveyed() {
		return nil
	}
	others := map[podneeds.ServiceID][]*model.Host{}
	for _, h := range machines {
		for id := range h.Machine.Replicas {
			if !isDraining(h) {
				others[id] = append(others[id], h)
			}
		}
	}
	for _, h := range machines {
		if !isDraining(h) {
			continue
		}
		found := lastReplicasOn(p, h, others)
		if int32(len(found)) < runningPods(h) {
			return nil
		}
		last = append(last, found...)
	}
	return last
}

// lastReplicasOn is for one machine. others has the machines of each service that are not draining.
func lastReplicasOn(p *placer, h *model.Host, others map[podneeds.ServiceID][]*model.Host) (last []lastReplica) {
	for _, id := range mathutil.SortedKeys(h.Machine.Replicas) {
		_, wasSpread := p.in.Memory.spreadServices[h.Machine.ID][id]
		if d := p.ByID[h.Machine.Replicas[id]]; d != nil && wasSpread && len(others[id]) == 1 {
			last = append(last, lastReplica{demand: d, from: h, other: others[id][0]})
		}
	}
	return last
}

// spreadServices returns, for each machine that a saving removes, its services that ran on several nodes when the saving was planned. A
// service on a single node has two while its pods move, and needs no second one afterwards.
func spreadServices(p *placer) map[string]podneeds.Replicas {
	var services map[string]podneeds.Replicas
	for _, h := range p.Hosts[:len(p.Machines)] {
		listed, known := p.in.Memory.spreadServices[h.Machine.ID]
		if !known && h.Leaving {
			listed = h.Machine.Replicas
		}
		if h.Leaving || (known && h.Reclaiming()) {
			if services == nil {
				services = map[string]podneeds.Replicas{}
			}
			services[h.Machine.ID] = listed
		}
	}
	return services
}

func runningPods(h *model.Host) (pods int32) {
	for _, n := range h.Machine.Running {
		pods += n
	}
	return pods
}

func (r lastReplica) mayUse(h *model.Host) bool {
	return h != r.other && !h.Reclaiming() && keepsRank(h, r.from, r.demand)
}

func (r lastReplica) hasPlace(p *placer) bool {
	return slices.ContainsFunc(p.HostsOf(r.demand), func(h *model.Host) bool { return r.mayUse(h) && p.Open(h, r.demand) > 0 })
}

// place gives the replica free room, or a new node with which the saving still pays. Otherwise its machine stays, which ends the drain.
func (r lastReplica) place(p *placer) bool {
	d := r.demand
	if p.Missing(d) == 0 && p.Open(r.other, d) > 0 {
		p.Place(r.other, d, -1)
	}
	if p.Missing(d) <= 0 {
		return false
	}
	within := d.DomainsOf(r.from)
	if p.fillAmong(d, 1, within, r.mayUse) > 0 {
		return true
	}
	launch := func() int32 { return p.launch(d, 1, within) }
	if e := p.estimate(launch); e.placed > 0 && e.price <= r.from.Cost-leastSavingOf(r.from) {
		return launch() > 0
	}
	return p.put(d, 1, model.Where{Host: r.from}) > 0
}
