package plan

import "slices"

// placement is the plan while it is made: which hosts there are, which pods they have, and what is left of stock and limits.
// Only the methods in this file and the function assign change it, so that try can undo every change.
type placement struct {
	*problem
	budget
	// hosts are the cluster's machines, followed by the nodes that this plan adds.
	hosts   []*host
	inZone  []int32   // number of hosts, by zone
	stock   []int32   // by pool.index
	left    []float64 // of each of the cluster's limits
	tallies []tally   // by demand.index
	// inDomain counts the pods of each term of a rule in each domain.
	inDomain map[domainOf]int32
	// members counts the pods of units that have to share a domain, by shape.together.
	members map[*unit]map[string]int32
	// noNewHeadroom: no nodes are launched for headroom, as pods need the rest of a limit.
	noNewHeadroom bool
	// enlarged: pods have got a place only because nodes were enlarged at a limit.
	enlarged bool
	journal  journal
}

// tally is the state of a demand.
type tally struct {
	placed int32
	// counts are its pods by topology key and domain.
	counts map[string]map[string]int32
	setbacks
}

type domainOf struct {
	term
	value string
}

// newPlacement returns the cluster's machines without any pods.
func newPlacement(in *problem) *placement {
	p := &placement{
		problem: in, budget: budget{effort: maxEffort, visits: maxVisits}, inZone: make([]int32, len(in.zones)),
		tallies: make([]tally, len(in.demands)), inDomain: map[domainOf]int32{}, members: map[*unit]map[string]int32{},
	}
	for _, n := range p.machines {
		p.hosts = append(p.hosts, &host{node: n, free: slices.Clone(n.shape.room)})
		p.inZone[n.zone]++
	}
	for _, pl := range p.all {
		p.stock = append(p.stock, pl.available)
	}
	for _, l := range p.limits {
		p.left = append(p.left, l.left)
	}
	for _, d := range p.demands {
		if len(d.domainKeys) > 0 {
			p.of(d).counts = map[string]map[string]int32{}
		}
		for _, key := range d.domainKeys {
			p.of(d).counts[key] = map[string]int32{}
		}
		if len(d.unit.same) > 0 {
			p.members[d.unit] = map[string]int32{}
		}
	}
	return p
}

func (p *placement) of(d *demand) *tally { return &p.tallies[d.index] }

// place puts n pods of d on a host; a negative n removes them.
func (p *placement) place(h *host, d *demand, n int32) {
	if n != 0 {
		p.record(change{hostLoad: hostLoad{h, load{d, n}}, first: h.pods == 0})
		p.count(h, d, n)
	}
}

func (p *placement) count(h *host, d *demand, n int32) {
	h.put(d, n)
	t := p.of(d)
	t.placed += n
	for _, key := range d.domainKeys {
		t.counts[key][h.shape.labels[key]] += n
	}
	for _, t := range d.counted {
		if value, labelled := h.shape.labels[t.key]; labelled {
			p.inDomain[domainOf{t, value}] += n
		}
	}
	if len(d.unit.same) > 0 {
		p.members[d.unit][h.shape.together(d.unit)] += n
	}
}

// empty removes all pods from a host, and returns them.
func (p *placement) empty(h *host) []load {
	loads := slices.Clone(h.loads)
	for _, l := range loads {
		p.place(h, l.demand, -l.pods)
	}
	return loads
}

func (p *placement) placeLoads(h *host, loads []load) {
	for _, l := range loads {
		p.place(h, l.demand, l.pods)
	}
}

// withdraw removes the unit's members from the hosts for which off returns true.
func (p *placement) withdraw(u *unit, off func(*host) bool) {
	for _, h := range p.hosts {
		for _, d := range u.demands {
			if n := h.podsOf(d); n > 0 && off(h) {
				p.place(h, d, -n)
				assign(p, &h.shrunk, true)
			}
		}
	}
}

// giveUp removes the places of a gang that cannot be completed. It does nothing if a member runs, as its machines are in use.
func (p *placement) giveUp(u *unit) bool {
	if p.placed(u) == 0 || p.runs(u) {
		return false
	}
	p.withdraw(u, everyHost)
	return true
}

// buy takes nodes for the hosts from the stock and the limits. With n = -1 it returns them.
func (p *placement) buy(n int32, hosts ...*host) {
	for _, h := range hosts {
		p.charge(h.pool, n)
		p.record(change{hostLoad: hostLoad{host: h}, bought: n})
	}
}

func (p *placement) charge(pl *pool, n int32) {
	p.stock[pl.index] -= n
	p.inZone[pl.zone] += n
	for j, part := range pl.uses {
		p.left[j] -= float64(n) * part
	}
}

// raiseLimit adds to what is left of a limit.
func (p *placement) raiseLimit(j int, amount float64) { assign(p, &p.left[j], p.left[j]+amount) }

// raiseStock adds to the stock of a pool.
func (p *placement) raiseStock(pl *pool, n int32) { assign(p, &p.stock[pl.index], p.stock[pl.index]+n) }

// keepFree takes a part of the host's room from the pods that are placed later.
func (p *placement) keepFree(h *host, part float64) {
	free := slices.Clone(h.free)
	free.reduce(part, h.shape.room)
	assign(p, &h.free, free)
}

// add adds a node of the pool to the plan.
func (p *placement) add(pl *pool) *host {
	h := newHost(pl)
	p.buy(1, h)
	p.hosts = append(p.hosts, h)
	return h
}

// leave marks a host as leaving. An added one returns to the stock.
func (p *placement) leave(h *host) {
	if h.added() && !h.returned() {
		p.buy(-1, h)
	}
	assign(p, &h.leaving, true)
}

// substitute puts a new node of the pool in the place of the leaving host with index i, and moves the pods there. It returns false if the pool is nil.
func (p *placement) substitute(i int, pl *pool) bool {
	if pl == nil {
		return false
	}
	old, h := p.hosts[i], newHost(pl)
	h.keeps = old.keeps
	assign(p, &p.hosts[i], h)
	p.buy(1, h)
	p.placeLoads(h, p.empty(old))
	return true
}

// adopt moves the pods of leaving hosts to new nodes like the drafts, which have the same pods in total and are not part of the plan.
func (p *placement) adopt(leaving, drafts []*host) {
	for _, h := range leaving {
		p.empty(h)
	}
	p.dropEmpty()
	for _, draft := range drafts {
		h := p.add(draft.pool)
		assign(p, &h.chosen, true)
		p.placeLoads(h, draft.loads)
	}
}

// dropEmpty returns added hosts without pods to the stock. It reports whether there were any.
func (p *placement) dropEmpty() bool { return p.dropEmptyFrom(len(p.machines)) }

// dropEmptyFrom is dropEmpty for the hosts from an index on.
func (p *placement) dropEmptyFrom(first int) bool {
	if !slices.ContainsFunc(p.hosts[first:], func(h *host) bool { return h.pods == 0 }) {
		return false
	}
	before := p.hosts // try may return to it
	p.hosts = append(make([]*host, 0, len(before)), before[:first]...)
	for _, h := range before[first:] {
		if h.pods == 0 {
			p.leave(h)
		} else {
			p.hosts = append(p.hosts, h)
		}
	}
	return true
}
