// Package alternatives makes new nodes depend less on one pool. It lists the other offerings that a provider may launch for a node, meets
// MinValues, and spreads spot nodes over pools. It never changes a machine that exists. Start reading at Offers.
package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

const (
	// maxOffered is how many offerings a launch and its alternatives are at most. Karpenter passes no more to EC2.
	maxOffered = 60
	// alternativePremium is how much more than the planned node an alternative may cost, unless MinValues needs it.
	alternativePremium = 0.2
)

// MayReplace reports whether a node of the pool is as good for the pods of an added host as that host.
func MayReplace(p *model.Placement, pl *model.Pool, h *model.Host) bool {
	return p.Carries(pl.Shape, h) && p.ExpectsAll(pl, h) && !h.Has(func(d *model.Demand) bool { return pl.Shape.Match(d) < h.Shape.Match(d) }) &&
		(h.Keeps == 0 || h.Needed().Within(pl.Shape.Room))
}

// Offer collects the alternatives for an added host.
type Offer struct {
	p      *model.Placement
	host   *model.Host
	needed model.Vector
	// pools are the planned one, and then the alternatives. rest are the relatives that next has not examined.
	pools, rest []*model.Pool
	// uses is the most that one of the pools uses of each limit. left is what remains of the limits then.
	uses, left []float64
	// confined are the demands that have only spot nodes in the host's zone. Their inPool also counts alternatives.
	confined []*exposed
}

func newOffer(p *model.Placement, pl *model.Pool, h *model.Host, left []float64) *Offer {
	return &Offer{p: p, host: h, needed: h.Needed(), pools: []*model.Pool{pl}, rest: p.Relatives(pl), uses: slices.Clone(pl.Uses), left: left}
}

// Offers returns the offers of the added hosts. Whichever pools the provider chooses, the limits hold. Trials test their own pool.
func Offers(p *model.Placement) map[*model.Host]*Offer {
	var open []*Offer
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
		o := newOffer(p, h.Pool, h, left)
		o.confined = slices.DeleteFunc(exposure.of(h), func(e *exposed) bool { return e.inZone[h.Zone] < e.nodes })
		o.addMinValues()
		offers[h] = o
		open = append(open, o)
	}
	// The hosts take turns, as they compete for limits and for pools.
	for len(open) > 0 {
		open = slices.DeleteFunc(open, func(o *Offer) bool { return !o.next() })
	}
	return offers
}

// next adds the cheapest further alternative, and reports whether there is one.
func (o *Offer) next() bool {
	for ; len(o.rest) > 0 && len(o.pools) < maxOffered && !o.dear(o.rest[0]); o.rest = o.rest[1:] {
		if pl := o.rest[0]; o.needed.Within(pl.Shape.Capacity) && !o.crowded(pl) && o.add(pl) {
			return true
		}
	}
	return false
}

func (o *Offer) dear(pl *model.Pool) bool {
	return pl.Price > (1+alternativePremium+mathutil.Tiny)*o.pools[0].Price
}

// crowded reports whether the provider could put more than half of the nodes of a confined demand into the pool.
func (o *Offer) crowded(pl *model.Pool) bool {
	return slices.ContainsFunc(o.confined, func(e *exposed) bool { return e.inPool[pl.Index] >= e.half() })
}

// add adds a relative if it can be launched and holds the pods, and reports whether it did.
func (o *Offer) add(pl *model.Pool) bool {
	pl = o.pools[0].Choice.Apply(pl)
	for j, part := range pl.Uses {
		if part-o.uses[j] > max(o.left[j], 0)+mathutil.Tiny {
			return false
		}
	}
	if o.p.Stock[pl.Index] <= 0 || slices.Contains(o.pools, pl) || !MayReplace(o.p, pl, o.host) {
		return false
	}
	for j, part := range pl.Uses {
		o.left[j] -= max(0, part-o.uses[j])
		o.uses[j] = max(part, o.uses[j])
	}
	for _, e := range o.confined {
		e.inPool[pl.Index]++
	}
	o.pools = append(o.pools, pl)
	return true
}

// Names returns the offerings of the alternatives, the cheapest first.
func (o *Offer) Names() (names []string) {
	for _, pl := range slices.SortedFunc(slices.Values(o.pools[1:]), model.CheapestFirst) {
		names = append(names, pl.OfferingName)
	}
	return names
}
