package plan

import "slices"

// Nodes are chosen by price, which may spend a limit on the number of machines on small ones. The methods in this file take larger nodes
// in place of those that the plan adds, for pods that such a limit leaves without a place.

// maxRefusals is how many hosts may fail to give way to a demand before it gives up.
const maxRefusals = 3

// putAtNodeLimit places the missing pods of d within w.
func (p *placer) putAtNodeLimit(d *demand, w where) {
	if p.missing(d) <= 0 || w.host != nil || d.Headroom > 0 || p.of(d).doubts() {
		return
	}
	if !slices.ContainsFunc(p.addedHosts(), p.atNodeLimit) || !p.inStock(d, w) {
		return
	}
	p.putOnLargerNodes(d, p.missing(d), w)
	// Pods that no such node accepts need one of their own.
	mayGiveWay := func(h *host) bool { return p.atNodeLimit(h) && !staysAsItIs(p.placement, h) && h.podsOf(d) == 0 }
	for refusals := 0; refusals < maxRefusals && p.missing(d) > 0 && p.spendOnPut(); {
		hosts := rank(p.addedHosts(), mayGiveWay, (*host).worth, byRank)
		if len(hosts) <= refusals {
			return
		}
		h := hosts[refusals].host
		pack := func() bool { return p.takePlaceOf(h, d, w) }
		if !p.improve(revision{removes: []*host{h}, pack: pack, guards: []guard{p.keepsWidths(h.loads)}}) {
			refusals++
		}
	}
}

// inStock reports whether a pod of d would get a new node if there were no limits.
func (p *placer) inStock(d *demand, w where) bool {
	for pl := range p.acceptingPools(d) {
		if sh := pl.shape; p.stock[pl.index] > 0 && w.allows(sh) && p.roomOnNew(sh, d, forEmptyNode|betweenPods) > 0 {
			return true
		}
	}
	return false
}

// spendOnPut accounts for a call of put, which examines each host several times.
func (p *placer) spendOnPut() bool { return p.enlarging.spend(8 * (len(p.hosts) + len(p.pools))) }

// putOnLargerNodes places up to want pods, and returns how many. The hosts take turns, so that they stay of a similar size.
func (p *placer) putOnLargerNodes(d *demand, want int32, w where) (placed int32) {
	for before := int32(-1); placed > before; {
		before = placed
		for i := len(p.machines); i < len(p.hosts) && placed < want; i++ {
			placed += p.enlarge(i, d, want-placed, w)
		}
	}
	return placed
}

// enlarge replaces the added host with an index by a larger one, if room is what it lacks for a pod of d. It then places up to want pods, and
// returns how many.
func (p *placer) enlarge(i int, d *demand, want int32, w where) (placed int32) {
	h := p.hosts[i]
	if h.claimed() || !p.atNodeLimit(h) || !w.allows(h.shape) || p.room(h, d, betweenPods) == 0 || p.room(h, d, forNewPods) > 0 {
		return 0
	}
	if !p.enlarging.spend(len(p.pools) + len(h.loads)) {
		return 0
	}
	pack := func() bool {
		if !p.substitute(i, largerPool(p.placement, h, d)) {
			return false
		}
		p.spendOnPut()
		assign(p.placement, &p.enlarged, true)
		placed = p.put(d, want, w)
		return true
	}
	p.improve(revision{removes: []*host{h}, pack: pack, better: outcome.placesMore})
	return placed
}

// largerPool returns the cheapest pool for the pods of a leaving host and one more of d; nil if there is none.
func largerPool(p *placement, h *host, d *demand) *pool {
	draft := newHost(h.pool)
	draft.loads = slices.Clone(h.loads)
	draft.put(d, 1)
	draft.tier = 0 // a node of a lower tier is better than none
	pl := cheapestPool(p, draft, maxCost)
	if pl != nil && pl.occupied != nil {
		return nil
	}
	return pl
}

// takePlaceOf launches a node for d instead of a leaving host, whose pods get room on the others. It reports whether that has worked.
func (p *placer) takePlaceOf(h *host, d *demand, w where) bool {
	loads := p.empty(h)
	p.dropEmpty()
	if p.put(d, p.missing(d), w) == 0 {
		return false
	}
	for _, l := range loads {
		var within where
		if l.demand.tiedToDomain {
			within = l.demand.domainsOf(h, l.demand.domainKeys...)
		}
		p.spendOnPut()
		rest := l.pods - p.put(l.demand, l.pods, within)
		if p.putOnLargerNodes(l.demand, rest, within) < rest {
			return false
		}
	}
	p.putOnLargerNodes(d, p.missing(d), w)
	return true
}

// limitReached returns the reason for pods of d that the limit with an index keeps from a node.
func (p *placer) limitReached(j int, d *demand) string {
	l := &p.in.Limits[j]
	why := "limit reached: " + l.Text
	runs := func(n node) bool { return n.active() && n.pool != nil && n.pool.uses[j] > 0 }
	if l.Unit == UnitMachines && l.Left < 1 && d.Headroom == 0 && slices.ContainsFunc(p.machines, runs) {
		why += "; running nodes have used it up, and are not replaced by larger ones"
	}
	return why
}
