package model

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// A saving does not bring a service from several nodes to one. Services without a rule share a demand if their pods are equal, so the width
// of the demand does not show that. The survey lists some replicas of each such service, and a search for savings follows these. The
// manager enforces the rule before each eviction.

// Replica is a pod of a service without a rule. No two replicas of a service run on the same machine.
type Replica struct {
	Demand *Demand
	// From is the machine that runs it.
	From *Host
	// Service has all listed replicas of its service, this one included.
	Service []*Replica
	// at is its place in the plan. It is not updated if the service has two hosts without this replica.
	at *Host
}

// FollowReplicas reads the replicas of the survey. Until it is called, the placement has none.
func (p *Placement) FollowReplicas() {
	p.replicas = map[*Host][]*Replica{}
	services := map[podneeds.ServiceID][]*Replica{}
	for _, h := range p.Hosts[:len(p.Machines)] {
		for _, id := range mathutil.SortedKeys(h.Machine.Replicas) {
			if d := p.ByID[h.Machine.Replicas[id]]; d != nil {
				services[id] = append(services[id], &Replica{Demand: d, From: h, at: h})
			}
		}
	}
	for _, id := range mathutil.SortedKeys(services) {
		if service := services[id]; len(service) > 1 {
			p.addService(service)
		}
	}
}

// addService ties the last host of a service whose other replicas an earlier saving moves, as it is not known where these will run.
func (p *Placement) addService(service []*Replica) {
	for _, r := range service {
		r.Service = service
		p.replicas[r.From] = append(p.replicas[r.From], r)
	}
	if hosts := service[0].ServiceHosts(); len(hosts) == 1 {
		Assign(p, &hosts[0].Tied, true)
	}
}

// ReplicasFrom returns the replicas that a machine runs.
func (p *Placement) ReplicasFrom(h *Host) []*Replica {
	return slices.DeleteFunc(slices.Clone(p.replicas[h]), func(r *Replica) bool { return r.From != h })
}

// hasPlace reports whether the replica's host still has a place for it.
func (r *Replica) hasPlace() bool { return !r.at.Leaving && r.at.PodsOf(r.Demand) > 0 }

// ServiceHosts returns the hosts on which replicas of the service have a place.
func (r *Replica) ServiceHosts() (hosts []*Host) {
	for _, other := range r.Service {
		if other.hasPlace() {
			hosts = Including(hosts, other.at)
		}
	}
	return hosts
}

// NeedsHost reports whether the replica has lost its place, and its service has fewer than two hosts.
func (r *Replica) NeedsHost() bool { return !r.hasPlace() && len(r.ServiceHosts()) < 2 }

// Displaced returns the replicas that had their place on a host, and now need another one.
func (p *Placement) Displaced(h *Host) (displaced []*Replica) {
	for _, r := range p.replicas[h] {
		if r.at == h && r.NeedsHost() {
			displaced = Including(displaced, r)
		}
	}
	return displaced
}

// MoveReplica records that a replica takes one of the open places of a host.
func (p *Placement) MoveReplica(r *Replica, to *Host) {
	Assign(p, &r.at, to)
	p.replicas[to] = Including(p.replicas[to], r) // Try does not undo this, so readers check Replica.at
}

// KeepsServices guards that each service keeps two hosts. It moves the displaced replicas to the hosts that have got pods in the revision.
func (p *Placement) KeepsServices(o Outcome) bool {
	if len(p.replicas) == 0 {
		return true
	}
	var displaced []*Replica
	examined := map[*Host]bool{}
	for _, c := range o.Changes {
		if c.Pods < 0 && !examined[c.Host] {
			examined[c.Host] = true
			displaced = append(displaced, p.Displaced(c.Host)...)
		}
	}
	for _, r := range displaced {
		if !r.NeedsHost() {
			continue
		}
		to := p.roomiestTarget(r, o)
		if to == nil {
			return false
		}
		p.MoveReplica(r, to)
	}
	return true
}

// roomiestTarget returns the host that has got pods like the replica, has none of its service, and has the most places that no other replica
// takes. It returns nil if there is none.
func (p *Placement) roomiestTarget(r *Replica, o Outcome) (best *Host) {
	taken := r.ServiceHosts()
	most := int32(0)
	for _, c := range o.Changes {
		if c.Demand != r.Demand || c.Pods <= 0 || slices.Contains(taken, c.Host) {
			continue
		}
		if places := p.Open(c.Host, r.Demand) - p.replicasMovedTo(c.Host, r.Demand); places > most {
			best = c.Host
			most = places
		}
	}
	return best
}

func (p *Placement) replicasMovedTo(h *Host, d *Demand) (n int32) {
	for _, r := range p.replicas[h] {
		if r.at == h && r.From != h && r.Demand == d {
			n++
		}
	}
	return n
}

// ServicesWithin counts the services whose replicas all have one demand, and have their places on these hosts.
func (p *Placement) ServicesWithin(hosts []*Host) map[*Demand]int32 {
	if len(p.replicas) == 0 {
		return nil
	}
	within := make(map[*Host]bool, len(hosts))
	for _, h := range hosts {
		within[h] = true
	}
	services := map[*Demand]int32{}
	for _, h := range hosts {
		for _, r := range p.replicas[h] {
			differs := func(other *Replica) bool { return other.Demand != r.Demand || !within[other.at] }
			if r == r.Service[0] && r.at == h && !slices.ContainsFunc(r.Service, differs) {
				services[r.Demand]++
			}
		}
	}
	return services
}
