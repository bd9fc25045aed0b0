package plan

import "slices"

// revision is a change of a plan that may turn out wrong or no better. Each pass that moves pods or replaces nodes describes its change
// as one, and leaves the decision to improve.
type revision struct {
	// removes are the hosts that go. They are marked as leaving, and the added ones return to the stock.
	removes []*host
	// pack moves their pods to the places that it proposes, and reports whether it has found any. It need not undo anything.
	pack func() bool
	// better compares the result with the plan before. Without it, any result that pack finds is better.
	better func(outcome) bool
	// guards verify the result, in their order.
	guards []guard
}

// guard reports whether a revision has kept a rule. One that compares with the plan before has to be created before the revision is made.
type guard func(outcome) bool

// improve makes a revision if the pods of the removed hosts get other places, the result is better, and all guards accept it. Otherwise it
// changes nothing. A packer may call it for parts of its own work.
//
// Removed hosts that the plan has added stay among the hosts until dropEmpty is called, so that the indexes of the others do not change.
func (p *placement) improve(r revision) bool {
	return p.try(func() bool {
		had := p.placesOfPodsOn(r.removes)
		for _, h := range r.removes {
			p.leave(h)
		}
		if !r.pack() || slices.ContainsFunc(r.removes, hasPods) || p.lostAny(had) {
			return false
		}
		result := outcome{p.tried()}
		// Guards take more time than the comparison.
		if r.better != nil && !r.better(result) {
			return false
		}
		return !slices.ContainsFunc(r.guards, func(keeps guard) bool { return !keeps(result) })
	})
}

func hasPods(h *host) bool { return h.pods > 0 }

// placesOfPodsOn returns, for each load of the hosts, how many places its demand has in the whole plan.
func (p *placement) placesOfPodsOn(hosts []*host) (places []load) {
	for _, h := range hosts {
		for _, l := range h.loads {
			places = append(places, load{l.demand, p.of(l.demand).placed})
		}
	}
	return places
}

func (p *placement) lostAny(places []load) bool {
	return slices.ContainsFunc(places, func(l load) bool { return p.of(l.demand).placed < l.pods })
}

// replacing returns the revision that replaces hosts by new nodes like the drafts of a packer. That returns nil if it finds none.
func (p *placement) replacing(hosts []*host, drafts func() []*host) revision {
	return revision{removes: hosts, pack: func() bool {
		found := drafts()
		if found != nil {
			p.adopt(hosts, found)
		}
		return found != nil
	}}
}

// changingPool returns the revision that replaces the added host with an index by a node of another pool. choose returns nil if there is none.
func (p *placement) changingPool(i int, choose func() *pool) revision {
	return revision{removes: []*host{p.hosts[i]}, pack: func() bool { return p.substitute(i, choose()) }}
}

// drafting calls a packer with the stock and the limits that there would be without some added hosts. The nodes that it buys are drafts:
// they return to the stock afterwards.
func (p *placement) drafting(without []*host, pack func()) {
	p.suppose(func() {
		p.buy(-1, without...)
		pack()
	})
}

// outcome is what a revision has changed.
type outcome struct{ changes []change }

// launched returns the nodes with pods that the revision has added.
func (o outcome) launched() (hosts []*host) {
	for _, c := range o.changes {
		if c.bought > 0 && c.host.pods > 0 {
			hosts = append(hosts, c.host)
		}
	}
	return hosts
}

// reused returns the other hosts that have got their first pods. They would otherwise be reclaimed.
func (o outcome) reused() (hosts []*host) {
	launched := o.launched()
	for _, c := range o.changes {
		if c.first && !slices.Contains(launched, c.host) {
			hosts = including(hosts, c.host)
		}
	}
	return hosts
}

// movesPods reports whether any pod has got or lost a place.
func (o outcome) movesPods() bool {
	return slices.ContainsFunc(o.changes, func(c change) bool { return c.pods != 0 })
}

// placesMore reports whether more pods have a place than before.
func (o outcome) placesMore() bool {
	var more int64
	for _, c := range o.changes {
		more += int64(c.pods)
	}
	return more > 0
}
