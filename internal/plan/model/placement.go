package model

import "slices"

// Placement is the plan while it is made: which hosts there are, which pods they have, and what is left of stock and limits.
// Only the methods in this file and the function Assign change it, so that Try can undo every change.
type Placement struct {
	*Problem
	Budget
	// Hosts are the cluster's machines, followed by the nodes that this plan adds.
	Hosts []*Host
	// Static are the nodes that the autoscaler does not own. See static.go.
	Static  []*Host
	InZone  []int32   // number of hosts, by zone
	Stock   []int32   // by Pool.Index
	Left    []float64 // of each of the cluster's limits
	tallies []Tally   // by Demand.Index
	// inDomain counts the pods of each term of affinity or anti-affinity in each domain.
	inDomain map[domainOf]int32
	// members counts the pods of units that have to share a domain, by Shape.Together.
	members map[*Unit]map[string]int32
	// replicas has those that each host runs, and those that were ever moved to it. See services.go.
	replicas map[*Host][]*Replica
	// NoNewHeadroom: no nodes are launched for headroom, as pods need the rest of a limit.
	NoNewHeadroom bool
	// BeforeDrains: spreads count the machines that are vacated or replaced as they are now, and these get no pods.
	BeforeDrains bool
	// Enlarged: pods have got a place only because nodes were enlarged at a limit.
	Enlarged bool
	journal  journal
	index    hostIndex
	// draft is the memory that admitsGains uses for each host.
	draft Host
}

type domainOf struct {
	Term
	value string
}

// NewPlacement returns the cluster's machines with only their resting pods.
func NewPlacement(in *Problem) *Placement {
	p := &Placement{
		Problem: in, Budget: Budget{Effort: MaxEffort, Visits: maxVisits}, InZone: make([]int32, len(in.Zones)),
		tallies: make([]Tally, len(in.Demands)), inDomain: map[domainOf]int32{}, members: map[*Unit]map[string]int32{}, index: newHostIndex(),
	}
	p.addMachines()
	p.addStatic()
	for _, pl := range p.AllPools {
		p.Stock = append(p.Stock, pl.Available)
	}
	for _, l := range p.limits {
		p.Left = append(p.Left, l.Left)
	}
	for _, d := range p.Demands {
		p.TallyOf(d).places = make([]place, 0, min(int(d.Count-d.Pending), len(p.Hosts), usualHosts))
		if len(d.DomainKeys) > 0 {
			p.TallyOf(d).Counts = map[string]map[string]int32{}
		}
		for _, key := range d.DomainKeys {
			p.TallyOf(d).Counts[key] = map[string]int32{}
		}
		if len(d.Unit.Same) > 0 {
			p.members[d.Unit] = map[string]int32{}
		}
	}
	return p
}

// addMachines allocates the hosts together, as there may be thousands.
func (p *Placement) addMachines() {
	hosts := make([]Host, len(p.Machines))
	p.Hosts = make([]*Host, len(hosts))
	width := len(p.Space.Names)
	free := make(Vector, len(hosts)*width)
	for i := range p.Machines {
		h := &hosts[i]
		n := &p.Machines[i]
		h.Node = *n
		h.Pods = n.Resting.Pods
		h.planned = true
		h.Free = n.roomForDemands(free[i*width : i*width : (i+1)*width])
		p.index.enter(h)
		p.setListed(h, true)
		p.Hosts[i] = h
		p.InZone[n.Zone]++
	}
}

// setListed tells the index whether a host is in Hosts.
func (p *Placement) setListed(h *Host, listed bool) {
	Assign(p, &h.entry.listed, listed)
	p.notify((*hostIndex).relist, h)
}

// notify tells the index that a field of the host was assigned, and again if that is undone.
func (p *Placement) notify(note func(*hostIndex, *Host), h *Host) {
	note(&p.index, h)
	if len(p.journal.starts) > 0 {
		p.record(Change{revert: func() { note(&p.index, h) }})
	}
}

// Place puts n pods of d on a host; a negative n removes them.
func (p *Placement) Place(h *Host, d *Demand, n int32) {
	if n != 0 {
		p.record(Change{HostLoad: HostLoad{Host: h, Load: Load{Demand: d, Pods: n}}, first: h.Pods == 0})
		p.count(h, d, n)
	}
}

func (p *Placement) count(h *Host, d *Demand, n int32) {
	t := p.TallyOf(d)
	t.put(h, d, n)
	p.index.touch(h)
	for _, key := range d.DomainKeys {
		t.Counts[key][h.Shape.Labels[key]] += n
	}
	for _, t := range d.near {
		if value, labelled := h.Shape.Labels[t.Key]; labelled {
			p.inDomain[domainOf{Term: t, value: value}] += n
		}
	}
	if len(d.Unit.Same) > 0 {
		p.members[d.Unit][h.Shape.Together(d.Unit)] += n
	}
}

// Empty removes all pods from a host, and returns them.
func (p *Placement) Empty(h *Host) []Load {
	loads := slices.Clone(h.Loads)
	for _, l := range loads {
		p.Place(h, l.Demand, -l.Pods)
	}
	return loads
}

// PlaceLoads puts the loads on a host. It checks no rule.
func (p *Placement) PlaceLoads(h *Host, loads []Load) {
	for _, l := range loads {
		p.Place(h, l.Demand, l.Pods)
	}
}

// Withdraw removes the unit's members from the hosts for which off returns true.
func (p *Placement) Withdraw(u *Unit, off func(*Host) bool) {
	for _, h := range p.HostsOf(u.Demands...) {
		for _, d := range u.Demands {
			if n := h.PodsOf(d); n > 0 && off(h) {
				p.Place(h, d, -n)
				Assign(p, &h.Shrunk, true)
			}
		}
	}
}

// GiveUp removes the places of a gang that cannot be completed. It does nothing if a member runs, as its machines are in use.
func (p *Placement) GiveUp(u *Unit) bool {
	if p.Placed(u) == 0 || p.Runs(u) {
		return false
	}
	p.Withdraw(u, EveryHost)
	return true
}

// Buy takes nodes for the hosts from the stock and the limits. With n = -1 it returns them.
func (p *Placement) Buy(n int32, hosts ...*Host) {
	for _, h := range hosts {
		p.charge(h.Pool, n)
		p.record(Change{HostLoad: HostLoad{Host: h}, Bought: n})
	}
}

func (p *Placement) charge(pl *Pool, n int32) {
	p.Stock[pl.Index] -= n
	for _, other := range p.SameStock[pl.Index] {
		p.Stock[other] -= n
	}
	p.InZone[pl.Zone] += n
	for j, part := range pl.Uses {
		p.Left[j] -= float64(n) * part
	}
}

// RaiseLimit adds to what is left of a limit.
func (p *Placement) RaiseLimit(j int, amount float64) { Assign(p, &p.Left[j], p.Left[j]+amount) }

// RaiseStock adds to the stock of a pool.
func (p *Placement) RaiseStock(pl *Pool, n int32) { Assign(p, &p.Stock[pl.Index], p.Stock[pl.Index]+n) }

// KeepFree takes a part of the host's room from the pods that are placed later.
func (p *Placement) KeepFree(h *Host, part float64) { p.SetAside(h, part, h.Shape.Room) }

// SetAside is KeepFree for a part of any resources.
func (p *Placement) SetAside(h *Host, part float64, of Vector) {
	free := slices.Clone(h.Free)
	free.Reduce(part, of)
	Assign(p, &h.Free, free)
	p.notify((*hostIndex).touch, h)
}

// launch buys a node of the pool. The caller puts it among the hosts.
func (p *Placement) launch(pl *Pool) *Host {
	h := NewHost(pl)
	h.planned = true
	p.index.enter(h)
	p.setListed(h, true)
	p.Buy(1, h)
	return h
}

// Add adds a node of the pool to the plan.
func (p *Placement) Add(pl *Pool) *Host {
	h := p.launch(pl)
	p.Hosts = append(p.Hosts, h)
	return h
}

// leave marks a host as leaving. An added one returns to the stock.
func (p *Placement) leave(h *Host) {
	if h.Added() && !h.returned() {
		p.Buy(-1, h)
	}
	Assign(p, &h.Leaving, true)
}

// Substitute puts a new node of the pool in the place of the added host with index i, and moves the pods there. It returns false if the pool is nil.
func (p *Placement) Substitute(i int, pl *Pool) bool {
	if pl == nil {
		return false
	}
	old := p.Hosts[i]
	h := p.launch(pl)
	p.leave(old)
	p.setListed(old, false)
	h.Keeps = old.Keeps
	h.ForLater = old.ForLater
	h.MaxPrice = old.MaxPrice
	h.entry.serial = old.entry.serial
	Assign(p, &p.Hosts[i], h)
	p.PlaceLoads(h, p.Empty(old))
	return true
}

// Adopt moves the pods of leaving hosts to new nodes like the drafts, which have the same pods in total and are not part of the plan.
func (p *Placement) Adopt(leaving, drafts []*Host) {
	for _, h := range leaving {
		p.Empty(h)
	}
	p.DropEmpty()
	for _, draft := range drafts {
		h := p.Add(draft.Pool)
		Assign(p, &h.Chosen, true)
		p.PlaceLoads(h, draft.Loads)
	}
}

// DropEmpty returns added hosts without pods to the stock. It reports whether there were any.
func (p *Placement) DropEmpty() bool { return p.DropEmptyFrom(len(p.Machines)) }

// DropEmptyFrom is DropEmpty for the hosts from an index on.
func (p *Placement) DropEmptyFrom(first int) bool {
	if !slices.ContainsFunc(p.Hosts[first:], func(h *Host) bool { return h.Pods == 0 }) {
		return false
	}
	before := p.Hosts // Try may return to it
	p.Hosts = append(make([]*Host, 0, len(before)), before[:first]...)
	for _, h := range before[first:] {
		if h.Pods == 0 {
			p.leave(h)
			p.setListed(h, false)
		} else {
			p.Hosts = append(p.Hosts, h)
		}
	}
	return true
}
