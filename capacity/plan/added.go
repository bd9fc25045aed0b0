package plan

import (
	"cmp"
	"slices"
)

// The passes in this file improve the added hosts one at a time.

// reduceCost drops added nodes without pods, moves pods that fit on other nodes, and replaces nodes by cheaper ones. It
// reports whether this has freed any stock.
func (p *planner) reduceCost() (freed bool) {
	if len(p.addedHosts()) == 0 {
		return false
	}
	// With many offerings, repack could spend all the effort. regroup and the consolidation need some, too.
	kept := p.effort / 4
	p.effort -= kept
	if !p.repacked {
		freed = p.improve(revision{pack: func() bool { return repack(p.placement, 0) }, guards: []guard{p.keepsReplacedWidths()}})
	}
	p.repacked = true
	p.effort += kept
	if !p.corrected {
		promoteAddedHosts(p.placer)
		emptyAddedHosts(p.placer)
	}
	freed = p.dropEmpty() || freed
	return downsizeAddedHosts(p.placement) || freed
}

// promoteAddedHosts empties added nodes whose pods can all get nodes of a higher tier. Repacking may have freed stock there, or have given
// pods that only filled gaps a node of their own.
func promoteAddedHosts(p *placer) {
	promote := func(h *host) bool {
		for _, l := range p.empty(h) {
			w := l.demand.domainsOf(h, l.demand.domainKeys...)
			w.tier = h.tier + 1
			rest := l.pods - p.fill(l.demand, l.pods, w, false)
			if p.launch(l.demand, rest, w) < rest {
				return false
			}
		}
		return true
	}
	for _, h := range p.addedHosts() {
		if mayBePromoted(p.placement, h) {
			p.improve(revision{removes: []*host{h}, pack: func() bool { return promote(h) }})
		}
	}
}

func mayBePromoted(p *placement, h *host) bool {
	stays := func(l load) bool { return !p.interchangeable(l.demand) || p.tierFor(h, l) == h.tier }
	return h.pods > 0 && !slices.ContainsFunc(h.loads, stays)
}

// movableShare is how full a new node may be for emptyAddedHosts to try it. The pods of fuller nodes rarely fit on others.
const movableShare = 0.5

// emptyAddedHosts moves the pods of little used new nodes to other hosts. Free room only becomes less, so each node is tried once.
func emptyAddedHosts(p *placer) {
	movable := func(h *host) bool { return !h.chosen && h.pods > 0 && h.used() <= movableShare }
	sources := rank(p.addedHosts(), movable, (*host).used, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.cost, a.cost), cmp.Compare(a.shape.key, b.shape.key))
	})
	if len(sources) == 0 {
		return
	}
	m := newMover(p)
	for _, h := range sources {
		if movable(h.host) {
			m.vacate(h.host, false)
		}
	}
}

// downsizeAddedHosts replaces each new node by a cheaper one for the same pods, if there is one. It reports whether there was any.
func downsizeAddedHosts(p *placement) (changed bool) {
	for i, h := range p.hosts {
		if !h.added() || h.chosen || h.spread {
			continue
		}
		cheaper := func() *pool { return cheaperPool(p, h, h.cost) }
		if p.improve(p.changingPool(i, cheaper)) {
			changed = true
		}
	}
	return changed
}

// dropUnwantedChoices gives added nodes the labels of their offering if the pods that wanted others have got another place.
func dropUnwantedChoices(p *placement) {
	for i, h := range p.hosts {
		if !h.added() || h.pool.choice == nil || h.pool.choice.wantedBy(h.loads) {
			continue
		}
		if plain := p.all[h.pool.index]; slices.Equal(plain.uses, h.pool.uses) && mayReplace(p, plain, h) {
			p.improve(p.changingPool(i, func() *pool { return plain }))
		}
	}
}
