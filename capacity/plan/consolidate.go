package plan

import (
	"cmp"
	"slices"
)

const (
	// minSaving is the least part of a cluster's cost that a consolidation has to save.
	minSaving = 0.05
	// minExchange is the least part of a machine's cost that has to be saved if new machines replace it.
	minExchange = 0.1
	// spareRoom is the part of a machine that a consolidation leaves free if it has several kinds of pods: the scheduler may
	// place them in another order than planned.
	spareRoom = 0.05
	// lostShare is the part of its pods, by cost, that a machine has to lose before pods that a consolidation has moved
	// there may move again.
	lostShare = 0.2
	// maxSearch bounds how many hosts a consolidation examines, as every plan repeats the search. The next consolidation
	// continues where it ends.
	maxSearch = 10_000_000
)

// consolidate looks for machines whose pods can move to free room or to cheaper machines. It starts from where the pods run
// and decides about all machines at once. Machines to give back are marked as leaving. The others are marked to keep
// their pods, except those that it could not consider and that get no pods. There is no further consolidation until the last
// leaving machine is gone, so that no pod moves twice.
//
// It starts only if no machine is on its way or being drained, and no pending pod waits for a place that the plan has. If
// Cluster.Consolidate is not set, it only reports in Plan.Wasteful whether it would save enough.
func (p *planner) consolidate(plan *Plan) {
	for _, h := range p.hosts {
		h.leaving = h.leaving && h.pods == 0 // it is needed again if the demand has grown
	}
	price, worth := 0.0, 0.0
	for _, h := range p.hosts {
		price += h.cost - p.nodePrice
		worth += h.worth()
	}
	if price-worth < minSaving*price {
		return
	}
	p.needsStanding = true
	if slices.ContainsFunc(p.demands, func(d *demand) bool { return d.Pending > d.missing() && p.launchBlocked(d) == "" }) ||
		slices.ContainsFunc(p.hosts, func(h *host) bool { return h.state() != MachineActive || h.leaving }) {
		return
	}
	p.journal = p.journal[:0]
	if !p.startFromObserved() {
		p.undo(0)
		return
	}
	mark, before := p.mark(), p.price()
	// later has the pods of hosts that this consolidation may not consider. Unless they get more pods, the next one can give them back.
	later := map[*host]int64{}
	for _, h := range p.hosts {
		if p.in.MaxMoves > 0 || h.mustWait() {
			later[h] = h.pods
		}
	}
	p.effort = min(p.effort, maxSearch)
	p.vacateAll(false)
	p.vacateAll(true)
	if before-p.price() < minSaving*before {
		p.undo(mark)
		return
	}
	plan.Wasteful = true
	if !p.in.Consolidate || p.in.Held {
		p.undo(mark)
		return
	}
	if p.in.MaxMoves > 0 {
		p.undo(mark)
		p.moves, p.effort = p.in.MaxMoves, maxSearch
		p.vacateAll(false)
		p.vacateAll(true)
	}
	p.repack(spareRoom)
	for _, h := range p.hosts {
		if !h.leaving && h.pods > later[h] {
			h.keeps = max(h.keeps, h.used, 1)
		}
	}
}

// price is the cost of the machines with pods.
func (p *planner) price() (sum float64) {
	for _, h := range p.hosts {
		if h.pods > 0 {
			sum += h.cost
		}
	}
	return sum
}

// mustWait reports whether the host cannot be given back yet: it is not settled, has a pod that must not move, or was refused.
func (h *host) mustWait() bool { return !h.settled() || h.fixed || h.machine.ReclaimRefused }

// worth is the least that the host's pods would cost on other nodes.
func (h *host) worth() (sum float64) {
	for _, l := range h.loads {
		sum += float64(l.pods) * l.demand.price
	}
	return sum
}

// usedBy returns the value of host.used for pods of this worth.
func (h *host) usedBy(worth float64) int32 { return max(1, int32(min(1000*worth/h.cost, 1<<30))) }

// lostEnough reports whether the host has lost so many pods that those which a consolidation has moved there may move again.
func (h *host) lostEnough(used int32) bool { return float64(used) < (1-lostShare)*float64(h.keeps) }

// startFromObserved replaces the planned places of pods by those where they run. Pods that run where the plan has no room
// for them get places on other machines, as the next plan would otherwise launch machines for them. It returns false if the
// places of some pods are unknown.
func (p *planner) startFromObserved() bool {
	if !p.observed() {
		return false
	}
	headroom := p.headroomPlaces()
	beyond := p.placeObserved()
	for _, d := range p.demands {
		p.shrink(d)
	}
	for _, e := range beyond {
		p.fill(e.load.demand, e.load.pods, e.load.demand.domainsOf(e.host), false)
	}
	for _, d := range p.demands {
		lost := p.restoreHeadroom(d, headroom)
		if p.fill(d, lost, where{}, false) < lost || d.missing() > d.Pending+d.Headroom {
			return false
		}
	}
	for _, h := range p.hosts {
		if h.used = h.usedBy(h.worth()); h.lostEnough(h.used) {
			h.keeps = 0
		} else if h.keeps > 0 {
			h.keeps = max(h.keeps, h.used)
		}
		if len(h.loads) > 1 {
			h.free.reduce(spareRoom, h.shape.room)
		}
	}
	return true
}

// vacateAll moves the pods off as many machines as possible, starting with those whose cost is highest compared with their
// pods. The pods move to free room or, if launch is set, also to new machines that are cheaper.
func (p *planner) vacateAll(launch bool) {
	type source struct {
		host  *host
		share float64 // worth of the pods, as a part of the machine's cost
	}
	var sources []source
	for _, h := range p.hosts {
		if h.mustWait() || h.pods == 0 || h.keeps > 0 ||
			slices.ContainsFunc(h.loads, func(l load) bool { return !l.demand.movable() }) {
			continue
		}
		if share := h.worth() / h.cost; share <= 1-minSaving {
			sources = append(sources, source{h, share})
		}
	}
	slices.SortStableFunc(sources, func(a, b source) int {
		return cmp.Or(cmp.Compare(a.share, b.share), cmp.Compare(a.host.shape.key, b.host.shape.key))
	})
	to := p.fullestFirst()
	for _, source := range sources {
		if p.moves == 0 {
			return
		}
		if launch && slices.ContainsFunc(source.host.loads, func(l load) bool { return l.demand.hostSkew > 0 }) {
			p.exchange(source.host)
		} else {
			p.vacate(source.host, to, launch)
		}
		if source.host.leaving {
			p.moves--
		}
	}
}

// exchange moves all pods of a host to one cheaper new node, if there is one. This does not change how evenly pods are spread over nodes.
func (p *planner) exchange(from *host) {
	best := p.cheaper(from, (1-minExchange)*from.cost)
	if best < 0 {
		return
	}
	to := p.add(best)
	for _, l := range slices.Clone(from.loads) {
		p.place(from, l.demand, -l.pods)
		p.place(to, l.demand, l.pods)
	}
	p.leave(from)
}

// fullestFirst returns the hosts in the order in which they get pods from others, so that empty hosts stay empty.
func (p *planner) fullestFirst() []*host {
	used := make(map[*host]float64, len(p.hosts))
	for _, h := range p.hosts {
		used[h] = share(h.shape.room, h.free)
	}
	return slices.SortedStableFunc(slices.Values(p.hosts), func(a, b *host) int {
		return cmp.Or(cmp.Compare(a.preference(), b.preference()), cmp.Compare(used[b], used[a]), cmp.Compare(a.shape.key, b.shape.key))
	})
}

// vacate moves all pods off a host, or none if they do not fit on others in the same domains.
func (p *planner) vacate(from *host, to []*host, launch bool) {
	mark := p.mark()
	if !p.spend(len(from.loads)) || !p.moveAll(from, to, launch) {
		p.undo(mark)
	}
}

func (p *planner) moveAll(from *host, to []*host, launch bool) bool {
	mark, saved := p.mark(), p.priceFor(from.cost, from.shape, from.loads...)
	loads := slices.Clone(from.loads)
	slices.SortFunc(loads, func(a, b load) int { return cmp.Compare(a.demand.index, b.demand.index) })
	for _, l := range loads {
		p.place(from, l.demand, -l.pods)
	}
	p.leave(from)
	for _, l := range loads {
		if l.demand.hostSkew > 0 || l.demand.unit.sameHost {
			return false
		}
		w := l.demand.domainsOf(from)
		rest := l.pods
		for i := 0; i < len(p.hosts) && rest > 0 && p.spend(1); i++ {
			h := p.hosts[i]
			if i < len(to) {
				h = to[i] // the remaining hosts were added later
			}
			n := min(rest, p.room(h, l.demand))
			if n == 0 || h.reclaiming() || !w.allows(h.shape) {
				continue
			}
			if h.pods == 0 {
				saved -= h.cost // without these pods it would be given back
			}
			p.place(h, l.demand, n)
			rest -= n
		}
		if rest > 0 && launch && p.effort > 0 {
			rest -= p.launch(l.demand, rest, w)
		}
		if rest > 0 {
			return false
		}
	}
	for _, c := range p.journal[mark:] {
		if c.kind == changeAdd {
			saved -= c.host.cost
		}
	}
	return saved >= minExchange*from.cost
}

// domainsOf returns the domains of h in which pods of d have to stay, because of a spread constraint or their group.
func (d *demand) domainsOf(h *host) (w where) {
	for _, spread := range d.hard {
		w = w.with(spread.TopologyKey, h.shape.labels[spread.TopologyKey])
	}
	for _, r := range d.unit.same {
		w = w.with(r.Key, h.shape.labels[r.Key])
	}
	return w
}

// movable reports whether pods of d may move within their domains.
func (d *demand) movable() bool { return !d.unit.gang() }
