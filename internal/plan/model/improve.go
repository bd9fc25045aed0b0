package model

import "slices"

// Revision is a change of a plan that may turn out wrong or no better. Each pass that moves pods or replaces nodes describes its change
// as one, and leaves the decision to Improve.
type Revision struct {
	// Removes are the hosts that go. They are marked as leaving, and the added ones return to the stock.
	Removes []*Host
	// Pack moves their pods to the places that it proposes, and reports whether it has found any. It need not undo anything.
	Pack func() bool
	// Better compares the result with the plan before. Without it, any result that Pack finds is better.
	Better func(Outcome) bool
	// Guards verify the result, in their order.
	Guards []Guard
}

// Guard reports whether a revision has kept a rule. One that compares with the plan before has to be created before the revision is made.
type Guard func(Outcome) bool

// Improve makes a revision if the pods of the removed hosts get other places, the result is better and feasible, and all guards accept it.
// Pods get lower ranks only if more pods get a place. Otherwise it changes nothing. A packer may call it for parts of its own work.
//
// Removed hosts that the plan has added stay among the hosts until DropEmpty is called, so that the indexes of the others do not change.
func (p *Placement) Improve(r Revision) bool {
	return p.Try(func() bool {
		had := p.placesOfPodsOn(r.Removes)
		for _, h := range r.Removes {
			p.leave(h)
		}
		if !r.Pack() || slices.ContainsFunc(r.Removes, hasPods) || p.lostAny(had) {
			return false
		}
		result := Outcome{Changes: p.Tried()}
		// The checks take more time than the comparison.
		if r.Better != nil && !r.Better(result) {
			return false
		}
		// A node of a lower rank is better than none, but it is no way to save.
		if result.lowersRanks() && !result.PlacesMore() {
			return false
		}
		return p.feasible(result) && !slices.ContainsFunc(r.Guards, func(keeps Guard) bool { return !keeps(result) })
	})
}

func hasPods(h *Host) bool { return h.Pods > 0 }

// placesOfPodsOn returns, for each load of the hosts, how many places its demand has in the whole plan.
func (p *Placement) placesOfPodsOn(hosts []*Host) (places []Load) {
	for _, h := range hosts {
		places = slices.Grow(places, len(h.Loads))
		for _, l := range h.Loads {
			places = append(places, Load{Demand: l.Demand, Pods: p.TallyOf(l.Demand).Placed})
		}
	}
	return places
}

func (p *Placement) lostAny(places []Load) bool {
	return slices.ContainsFunc(places, func(l Load) bool { return p.TallyOf(l.Demand).Placed < l.Pods })
}

// Replacing returns the revision that replaces hosts by new nodes like the drafts of a packer. That returns nil if it finds none.
func (p *Placement) Replacing(hosts []*Host, drafts func() []*Host) Revision {
	return Revision{Removes: hosts, Pack: func() bool {
		found := drafts()
		if found != nil {
			p.Adopt(hosts, found)
		}
		return found != nil
	}}
}

// ChangingPool returns the revision that replaces the added host with an index by a node of another pool. choose returns nil if there is none.
func (p *Placement) ChangingPool(i int, choose func() *Pool) Revision {
	return Revision{Removes: []*Host{p.Hosts[i]}, Pack: func() bool { return p.Substitute(i, choose()) }}
}

// Drafting calls a packer with the stock and the limits that there would be without some added hosts. The nodes that it buys are drafts:
// they return to the stock afterwards.
func (p *Placement) Drafting(without []*Host, pack func()) {
	p.Suppose(func() {
		for _, h := range without {
			p.leave(h)
		}
		pack()
	})
}

// Outcome is what a revision has changed.
type Outcome struct{ Changes []Change }

// Launched returns the nodes with pods that the revision has added.
func (o Outcome) Launched() (hosts []*Host) {
	for _, c := range o.Changes {
		if c.Bought > 0 && c.Host.Pods > 0 {
			hosts = append(hosts, c.Host)
		}
	}
	return hosts
}

// Reused returns the other hosts that have got their first pods. They would otherwise be reclaimed.
func (o Outcome) Reused() (hosts []*Host) {
	launched := o.Launched()
	for _, c := range o.Changes {
		if c.first && !slices.Contains(launched, c.Host) {
			hosts = Including(hosts, c.Host)
		}
	}
	return hosts
}

// movesPods reports whether any pod has got or lost a place.
func (o Outcome) movesPods() bool {
	return slices.ContainsFunc(o.Changes, func(c Change) bool { return c.Pods != 0 })
}

// PlacesMore reports whether more pods have a place than before.
func (o Outcome) PlacesMore() bool {
	var more int64
	for _, c := range o.Changes {
		more += int64(c.Pods)
	}
	return more > 0
}
