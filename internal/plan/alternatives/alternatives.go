// Package alternatives makes new nodes depend less on one pool. It lists the other offerings and domains from which a provider may choose for
// a node, meets MinValues, spreads spot nodes over pools, and keeps the provider's choice from undoing a saving. It never changes a machine
// that exists. Start reading at Offers.
package alternatives

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

const (
	// maxOffered is how many offerings a launch and its alternatives are at most. Karpenter passes no more to EC2.
	maxOffered = 60
	// minSpotOffered is how many they are at least for a spot node, if so many fit. Only the cloud knows which pools it will soon reclaim.
	minSpotOffered = 15
	// alternativePremium is how much more than the planned node an alternative may cost, unless MinValues or minSpotOffered needs it.
	alternativePremium = 0.2
)

// MayReplace reports whether a node of the pool is as good for the pods of an added host as that host.
func MayReplace(p *model.Placement, pl *model.Pool, h *model.Host) bool {
	return p.Carries(pl.Shape, h) && isNoWorse(p, pl, h)
}

// isNoWorse is MayReplace for a pool whose nodes can run the pods.
func isNoWorse(p *model.Placement, pl *model.Pool, h *model.Host) bool {
	return p.ExpectsAll(pl, h) && !h.Has(func(d *model.Demand) bool { return pl.Shape.Match(d) < h.Shape.Match(d) }) &&
		(h.Keeps == 0 || h.Needed().Within(pl.Shape.Room))
}

// Offer collects the alternatives for an added host. The provider may launch any of its offerings in any of its domains, as a NodeClaim cannot
// exclude a single pair.
type Offer struct {
	p      *model.Placement
	host   *model.Host
	needed model.Vector
	// pools are the planned one, and then the alternatives in its domain. rest are the relatives that are still to be examined.
	pools, rest []*model.Pool
	// domains are the planned one, and then the others.
	domains []string
	// maxPrice is the most that a further pool may cost.
	maxPrice float64
	// uses is the most that one of the pools uses of each limit. left is what remains of the limits then.
	uses, left []float64
	// confined are the demands whose nodes could all be in one spot pool with the host. Their inPool also counts alternatives.
	confined []*exposed
}

// newOffer returns the offer with the alternatives that MinValues needs, in the pool's domain.
func newOffer(p *model.Placement, pl *model.Pool, h *model.Host, left []float64, confined []*exposed) *Offer {
	o := &Offer{p: p, host: h, needed: h.Needed(), pools: []*model.Pool{pl}, rest: p.Relatives(pl), domains: []string{pl.Domain},
		maxPrice: mathutil.MaxCost, uses: slices.Clone(pl.Uses), left: left, confined: confined}
	o.addMinValues()
	return o
}

// Offers returns the offers of the added hosts. Whichever pools the provider chooses, the limits hold. Trials test their own pool.
func Offers(p *model.Placement) map[*model.Host]*Offer {
	var all []*Offer
	var exposure exposure
	offers := map[*model.Host]*Offer{}
	left := slices.Clone(p.Left)
	for _, h := range p.AddedHosts() {
		if h.Pool.Offering.Interchangeable == "" || h.Claimed() || len(h.Trial) > 0 {
			continue
		}
		if exposure == nil {
			exposure = newExposure(p)
		}
		confined := slices.DeleteFunc(exposure.of(h), func(e *exposed) bool { return !mayChangeZone(h) && e.inZone[h.Zone] < e.nodes })
		offers[h] = newOffer(p, h.Pool, h, left, confined)
		all = append(all, offers[h])
	}
	complete(all)
	return offers
}

// complete adds the other domains and the alternatives: first those at about the planned price, and then as many of the cheapest others as a
// spot launch needs.
func complete(offers []*Offer) {
	candidates := make([][]*model.Pool, len(offers))
	for i, o := range offers {
		o.maxPrice = o.priceLimit()
		o.addDomains()
		candidates[i] = o.candidates()
	}
	for _, next := range []func(*Offer) bool{(*Offer).addSimilar, (*Offer).addForSpot} {
		for i, o := range offers {
			o.rest = candidates[i]
		}
		// The offers take turns, as they compete for limits and for pools.
		for open := slices.Clone(offers); len(open) > 0; {
			open = slices.DeleteFunc(open, func(o *Offer) bool { return !next(o) })
		}
	}
}

func (o *Offer) addSimilar() bool {
	return len(o.pools) < maxOffered && o.addNext(func(pl *model.Pool) bool { return !o.dear(pl) && !o.crowded(pl) })
}

func (o *Offer) addForSpot() bool {
	return o.host.Spot() && len(o.pools) < minSpotOffered && o.addNext(func(*model.Pool) bool { return true })
}

// addNext adds the next of the remaining relatives that is wanted, and reports whether there was one.
func (o *Offer) addNext(wanted func(*model.Pool) bool) bool {
	for len(o.rest) > 0 {
		pl := o.rest[0]
		o.rest = o.rest[1:]
		if wanted(pl) && o.add(pl) {
			return true
		}
	}
	return false
}

// candidates returns the relatives that are large enough and no more specialized, sorted by their highest price in the offer's domains. In this
// order, fewer than minSpotOffered offerings are cheaper than a dear one that the launch gets, so no saving replaces the new node.
func (o *Offer) candidates() []*model.Pool {
	type candidate struct {
		pool  *model.Pool
		price float64
	}
	var found []candidate
	for _, pl := range o.rest {
		if o.moreSpecialized(pl) || !o.needed.Within(pl.Shape.Capacity) {
			continue
		}
		c := candidate{pool: pl}
		for _, sibling := range o.p.Siblings(pl) {
			if slices.Contains(o.domains, sibling.Domain) {
				c.price = max(c.price, sibling.Price)
			}
		}
		if c.price <= o.maxPrice {
			found = append(found, c)
		}
	}
	slices.SortFunc(found, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.price, b.price), model.CheapestFirst(a.pool, b.pool))
	})
	pools := make([]*model.Pool, len(found))
	for i, c := range found {
		pools[i] = c.pool
	}
	return pools
}

func (o *Offer) dear(pl *model.Pool) bool { return pl.Price > withPremium(o.pools[0].Price) }

func withPremium(price float64) float64 { return (1 + alternativePremium + mathutil.Tiny) * price }

func (o *Offer) moreSpecialized(pl *model.Pool) bool {
	return pl.Offering.Specialization > o.pools[0].Offering.Specialization
}

// crowded reports whether the provider could put more than half of the nodes of a confined demand into a pool of the offering.
func (o *Offer) crowded(pl *model.Pool) bool {
	return slices.ContainsFunc(o.confined, func(e *exposed) bool { return e.most(possiblePools(o.p, o.host, pl)) >= e.half() })
}

// add adds the offering of a relative if the provider may launch it in all domains and can in one. It reports whether it did.
func (o *Offer) add(pl *model.Pool) bool {
	if slices.ContainsFunc(o.pools, func(other *model.Pool) bool { return other.Offering == pl.Offering }) {
		return false
	}
	pools := make([]*model.Pool, len(o.domains))
	for i, domain := range o.domains {
		pools[i] = o.siblingIn(pl, domain)
	}
	if slices.ContainsFunc(pools, o.forbids) || !slices.ContainsFunc(pools, o.inStock) || !o.reserveLimits(pools) {
		return false
	}
	for _, e := range o.confined {
		e.add(possiblePools(o.p, o.host, pl), 1)
	}
	o.pools = append(o.pools, pools[0])
	return true
}

// forbids reports whether the provider must not get the chance to launch a pool, which may be nil. If the planned pool is avoided or failing,
// the pods have no better one, and such pools are allowed.
func (o *Offer) forbids(pl *model.Pool) bool {
	planned := o.pools[0]
	switch {
	case pl == nil, pl.Price > o.maxPrice:
		return true
	case pl.Avoided && !planned.Avoided, pl.Failing && !planned.Failing:
		return true
	case !o.inStock(pl) && !pl.Offering.SkipsSoldOut:
		return true
	}
	return !o.suits(pl)
}

func (o *Offer) inStock(pl *model.Pool) bool { return o.p.Stock[pl.Index] > 0 }

// reserveLimits takes from the limits what a node of one of the pools may use beyond the offer so far. It reports whether enough is left.
func (o *Offer) reserveLimits(pools []*model.Pool) bool {
	for _, pl := range pools {
		for j, part := range pl.Uses {
			if part-o.uses[j] > max(o.left[j], 0)+mathutil.Tiny {
				return false
			}
		}
	}
	for _, pl := range pools {
		for j, part := range pl.Uses {
			o.left[j] -= max(0, part-o.uses[j])
			o.uses[j] = max(part, o.uses[j])
		}
	}
	return true
}

// Names returns the offerings of the alternatives, the cheapest first.
func (o *Offer) Names() (names []string) {
	for _, pl := range slices.SortedFunc(slices.Values(o.pools[1:]), model.CheapestFirst) {
		names = append(names, pl.OfferingName)
	}
	return names
}
