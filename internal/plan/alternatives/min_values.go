package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// addMinValues adds the cheapest alternatives with further values of the labels in MinValues. Dear and crowded pools come later, and
// more specialized ones last.
func (o *Offer) addMinValues() {
	least := o.pools[0].Offering.MinValues
	passes := []func(*model.Pool) bool{
		func(pl *model.Pool) bool { return !o.moreSpecialized(pl) && !o.dear(pl) && !o.crowded(pl) },
		func(pl *model.Pool) bool { return !o.moreSpecialized(pl) },
		o.moreSpecialized,
	}
	for _, key := range mathutil.SortedKeys(least) {
		values := o.values(key)
		for _, takes := range passes {
			for _, pl := range o.rest {
				if len(values) >= int(least[key]) || len(o.pools) == maxOffered {
					break
				}
				if !o.needed.Within(pl.Shape.Capacity) || !takes(pl) {
					continue
				}
				if v, has := pl.Label(key); has && !values[v] && o.add(pl) {
					values[v] = true
				}
			}
		}
	}
}

func (o *Offer) values(key string) map[string]bool {
	values := map[string]bool{}
	for _, pl := range o.pools {
		if v, has := pl.Label(key); has {
			values[v] = true
		}
	}
	return values
}

// Lacking returns the first label with fewer values than MinValues asks for; empty if there is none.
func (o *Offer) Lacking() string {
	least := o.pools[0].Offering.MinValues
	for _, key := range mathutil.SortedKeys(least) {
		if len(o.values(key)) < int(least[key]) {
			return key
		}
	}
	return ""
}

func meetsMinValues(p *model.Placement, pl *model.Pool, h *model.Host) bool {
	return len(pl.Offering.MinValues) == 0 || priceWithMinValues(p, pl, h) < mathutil.MaxCost
}

// priceWithMinValues returns what a node of the pool for the pods of h may cost because of MinValues; MaxCost if that is not met.
// A provider may choose any spot alternative, but takes the cheapest of others.
func priceWithMinValues(p *model.Placement, pl *model.Pool, h *model.Host) float64 {
	if len(pl.Offering.MinValues) == 0 {
		return pl.Price
	}
	o := newOffer(p, pl, h, slices.Clone(p.Left), nil)
	if o.Lacking() != "" {
		return mathutil.MaxCost
	}
	if dearest := slices.MaxFunc(o.pools, model.CheapestFirst); pl.Offering.Spot && o.dear(dearest) {
		return dearest.Price
	}
	return pl.Price
}

// MinValuesCost returns how much more than planned the new nodes of a consolidation may cost. If the provider's choice saved nothing, the
// same consolidation would start again.
func MinValuesCost(p *model.Placement, hosts ...*model.Host) (more float64) {
	for _, h := range hosts {
		more += priceWithMinValues(p, h.Pool, h) - h.Pool.Price
	}
	return more
}

// MeetMinValues replaces added nodes with too few alternatives by nodes in another domain, or by smaller ones. If that does not help, a node
// stays as it is. It reports whether it has replaced any.
func MeetMinValues(p *model.Placement) (changed bool) {
	for _, h := range p.AddedHosts() {
		if h.Claimed() || meetsMinValues(p, h.Pool, h) {
			continue
		}
		pack := func() bool {
			found := addWithMinValues(p, h, p.Empty(h))
			p.DropEmpty()
			return found
		}
		if p.Improve(model.Revision{Removes: []*model.Host{h}, Pack: pack, Guards: []model.Guard{p.KeepsRulesBetweenPods()}}) {
			changed = true
		}
	}
	return changed
}

// addWithMinValues adds a node like old that meets MinValues for the loads, or else such nodes for each half of them.
func addWithMinValues(p *model.Placement, old *model.Host, loads []model.Load) bool {
	draft := model.NewHost(old.Pool)
	for _, l := range loads {
		draft.Put(l.Demand, l.Pods)
	}
	p.Visits -= len(p.AllPools)
	if p.Visits <= 0 {
		return false
	}
	var best *model.Pool
	needed := draft.Needed()
	for _, d := range old.Pool.Offering.Domains {
		for _, pl := range p.Relatives(p.Offered(model.PoolName{OfferingName: old.Pool.OfferingName, Domain: d.Name})) {
			if pl.Avoided || pl.Tier != old.Tier {
				continue
			}
			if pl.Price > (1+alternativePremium)*old.Pool.Price || (best != nil && model.CheapestFirst(pl, best) > 0) {
				break
			}
			if !needed.Within(pl.Shape.Capacity) {
				continue
			}
			pl = old.Pool.Choice.Apply(pl)
			if p.Launchable(pl) > 0 && MayReplace(p, pl, draft) {
				if meetsMinValues(p, pl, draft) {
					best = pl
				}
				break // its relatives have the same alternatives
			}
		}
	}
	if best != nil {
		p.PlaceLoads(p.Add(best), loads)
		return true
	}
	if draft.Pods < 2 || draft.Has(func(d *model.Demand) bool { return d.Unit.SameHost || (d.TiedToHost && len(d.Joins) > 0) }) {
		return false
	}
	first, second := halve(loads)
	return addWithMinValues(p, old, first) && addWithMinValues(p, old, second)
}

// halve divides each load. The halves take turns in getting an odd pod.
func halve(loads []model.Load) (first, second []model.Load) {
	odd := int32(0)
	for _, l := range loads {
		n := (l.Pods + odd) / 2
		odd = (l.Pods + odd) % 2
		if n > 0 {
			first = append(first, model.Load{Demand: l.Demand, Pods: n})
		}
		if n < l.Pods {
			second = append(second, model.Load{Demand: l.Demand, Pods: l.Pods - n})
		}
	}
	return first, second
}
