package plan

import "slices"

// addMinValues adds the cheapest alternatives with further values of the labels in MinValues. Dear and crowded pools come last.
func (o *offer) addMinValues() {
	least := o.pools[0].offering.MinValues
	for _, key := range sorted(least) {
		values := o.values(key)
		for _, anyPool := range []bool{false, true} {
			for _, pl := range o.rest {
				if len(values) >= int(least[key]) || len(o.pools) == maxOffered {
					break
				}
				if !o.needed.within(pl.shape.capacity) || !anyPool && (o.dear(pl) || o.crowded(pl)) {
					continue
				}
				if v, has := pl.label(key); has && !values[v] && o.add(pl) {
					values[v] = true
				}
			}
		}
	}
}

func (o *offer) values(key string) map[string]bool {
	values := map[string]bool{}
	for _, pl := range o.pools {
		if v, has := pl.label(key); has {
			values[v] = true
		}
	}
	return values
}

// lacking returns the first label with fewer values than MinValues asks for; empty if there is none.
func (o *offer) lacking() string {
	least := o.pools[0].offering.MinValues
	for _, key := range sorted(least) {
		if len(o.values(key)) < int(least[key]) {
			return key
		}
	}
	return ""
}

func meetsMinValues(p *placement, pl *pool, h *host) bool {
	return len(pl.offering.MinValues) == 0 || priceWithMinValues(p, pl, h) < maxCost
}

// priceWithMinValues returns what a node of the pool for the pods of h may cost because of MinValues; maxCost if that is not met.
// A provider may choose any spot alternative, but takes the cheapest of others.
func priceWithMinValues(p *placement, pl *pool, h *host) float64 {
	if len(pl.offering.MinValues) == 0 {
		return pl.price
	}
	o := newOffer(p, pl, h, slices.Clone(p.left))
	if o.addMinValues(); o.lacking() != "" {
		return maxCost
	}
	if dearest := slices.MaxFunc(o.pools, cheapestFirst); pl.offering.Spot && o.dear(dearest) {
		return dearest.price
	}
	return pl.price
}

// minValuesCost returns how much more than planned the new nodes of a consolidation may cost. If the provider's choice saved nothing, the
// same consolidation would start again.
func minValuesCost(p *placement, hosts ...*host) (more float64) {
	for _, h := range hosts {
		more += priceWithMinValues(p, h.pool, h) - h.pool.price
	}
	return more
}

// meetMinValues replaces added nodes with too few alternatives by nodes in another domain, or by smaller ones. If that does not help, a node
// stays as it is. It reports whether it has replaced any.
func meetMinValues(p *placement) (changed bool) {
	for _, h := range p.addedHosts() {
		if h.claimed() || meetsMinValues(p, h.pool, h) {
			continue
		}
		pack := func() bool {
			found := addWithMinValues(p, h, p.empty(h))
			p.dropEmpty()
			return found
		}
		if p.improve(revision{removes: []*host{h}, pack: pack, guards: []guard{p.breaksNoRule()}}) {
			changed = true
		}
	}
	return changed
}

// addWithMinValues adds a node like old that meets MinValues for the loads, or else such nodes for each half of them.
func addWithMinValues(p *placement, old *host, loads []load) bool {
	draft := newHost(old.pool)
	for _, l := range loads {
		draft.put(l.demand, l.pods)
	}
	if p.visits -= len(p.all); p.visits <= 0 {
		return false
	}
	var best *pool
	needed := draft.needed()
	for _, d := range old.pool.offering.Domains {
		for _, pl := range p.relatives(p.offered(poolName{old.pool.offeringName, d.Name})) {
			if pl.price > (1+alternativePremium)*old.pool.price || best != nil && cheapestFirst(pl, best) > 0 {
				break
			}
			if !needed.within(pl.shape.capacity) {
				continue
			}
			if pl = old.pool.choice.apply(pl); p.launchable(pl) > 0 && mayReplace(p, pl, draft) {
				if meetsMinValues(p, pl, draft) {
					best = pl
				}
				break // its relatives have the same alternatives
			}
		}
	}
	if best != nil {
		h := p.add(best)
		assign(p, &h.chosen, true)
		p.placeLoads(h, loads)
		return true
	}
	if draft.pods < 2 || draft.has(func(d *demand) bool { return d.unit.sameHost || d.tiedToHost && len(d.joins) > 0 }) {
		return false
	}
	first, second := halve(loads)
	return addWithMinValues(p, old, first) && addWithMinValues(p, old, second)
}

// halve divides each load. The halves take turns in getting an odd pod.
func halve(loads []load) (first, second []load) {
	odd := int32(0)
	for _, l := range loads {
		n := (l.pods + odd) / 2
		if odd = (l.pods + odd) % 2; n > 0 {
			first = append(first, load{l.demand, n})
		}
		if n < l.pods {
			second = append(second, load{l.demand, l.pods - n})
		}
	}
	return first, second
}
