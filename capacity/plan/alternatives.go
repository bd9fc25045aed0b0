package plan

import "slices"

const (
	// maxOffered is how many offerings a launch and its alternatives are at most. Karpenter passes no more to EC2.
	maxOffered = 60
	// alternativePremium is how much more than the planned node an alternative may cost, unless MinValues needs it.
	alternativePremium = 0.2
)

// mayReplace reports whether a node of the pool is as good for the pods of an added host as that host.
func mayReplace(p *placement, pl *pool, h *host) bool {
	return p.carries(pl.shape, h) && p.expectsAll(pl, h) && !h.has(func(d *demand) bool { return pl.shape.match(d) < h.shape.match(d) }) &&
		(h.keeps == 0 || h.needed().within(pl.shape.room))
}

// offer collects the alternatives for an added host.
type offer struct {
	p      *placement
	host   *host
	needed vector
	// pools are the planned one, and then the alternatives. rest are the relatives that next has not examined.
	pools, rest []*pool
	// uses is the most that one of the pools uses of each limit. left is what remains of the limits then.
	uses, left []float64
	// confined are the demands that have only spot nodes in the host's zone. Their inPool also counts alternatives.
	confined []*exposed
}

func newOffer(p *placement, pl *pool, h *host, left []float64) *offer {
	return &offer{p: p, host: h, needed: h.needed(), pools: []*pool{pl}, rest: p.relatives(pl), uses: slices.Clone(pl.uses), left: left}
}

// alternatives returns the offers of the added hosts. Whichever pools the provider chooses, the limits hold. Trials test their own pool.
func alternatives(p *placement) map[*host]*offer {
	var open []*offer
	var exposure exposure
	offers, left := map[*host]*offer{}, slices.Clone(p.left)
	for _, h := range p.addedHosts() {
		if h.pool.offering.Interchangeable == "" || h.claimed() || len(h.trial) > 0 {
			continue
		}
		if exposure == nil {
			exposure = newExposure(p)
		}
		o := newOffer(p, h.pool, h, left)
		o.confined = slices.DeleteFunc(exposure.of(h), func(e *exposed) bool { return e.inZone[h.zone] < e.nodes })
		o.addMinValues()
		offers[h], open = o, append(open, o)
	}
	// The hosts take turns, as they compete for limits and for pools.
	for len(open) > 0 {
		open = slices.DeleteFunc(open, func(o *offer) bool { return !o.next() })
	}
	return offers
}

// next adds the cheapest further alternative, and reports whether there is one.
func (o *offer) next() bool {
	for ; len(o.rest) > 0 && len(o.pools) < maxOffered && !o.dear(o.rest[0]); o.rest = o.rest[1:] {
		if pl := o.rest[0]; o.needed.within(pl.shape.capacity) && !o.crowded(pl) && o.add(pl) {
			return true
		}
	}
	return false
}

func (o *offer) dear(pl *pool) bool { return pl.price > (1+alternativePremium+tiny)*o.pools[0].price }

// crowded reports whether the provider could put more than half of the nodes of a confined demand into the pool.
func (o *offer) crowded(pl *pool) bool {
	return slices.ContainsFunc(o.confined, func(e *exposed) bool { return e.inPool[pl.index] >= e.half() })
}

// add adds a relative if it can be launched and holds the pods, and reports whether it did.
func (o *offer) add(pl *pool) bool {
	pl = o.pools[0].choice.apply(pl)
	for j, part := range pl.uses {
		if part-o.uses[j] > max(o.left[j], 0)+tiny {
			return false
		}
	}
	if o.p.stock[pl.index] <= 0 || slices.Contains(o.pools, pl) || !mayReplace(o.p, pl, o.host) {
		return false
	}
	for j, part := range pl.uses {
		o.left[j], o.uses[j] = o.left[j]-max(0, part-o.uses[j]), max(part, o.uses[j])
	}
	for _, e := range o.confined {
		e.inPool[pl.index]++
	}
	o.pools = append(o.pools, pl)
	return true
}

// names returns the offerings of the alternatives, the cheapest first.
func (o *offer) names() (names []string) {
	for _, pl := range slices.SortedFunc(slices.Values(o.pools[1:]), cheapestFirst) {
		names = append(names, pl.offeringName)
	}
	return names
}
