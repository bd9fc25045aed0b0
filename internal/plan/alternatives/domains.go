package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file let the provider choose the domain of a spot node.

// addDomains adds the domains in which the provider may launch all offerings that the offer has so far. A launch in a failing pool tests that
// pool, and gets none.
func (o *Offer) addDomains() {
	planned := o.pools[0]
	if !planned.Offering.Spot || planned.Failing {
		return
	}
	for _, sibling := range o.p.Siblings(planned) {
		if slices.Contains(o.domains, sibling.Domain) || o.changesSpreads(sibling) {
			continue
		}
		pools := make([]*model.Pool, len(o.pools))
		for i, pl := range o.pools {
			pools[i] = o.siblingIn(pl, sibling.Domain)
		}
		if !slices.ContainsFunc(pools, o.forbids) && o.reserveLimits(pools) {
			o.domains = append(o.domains, sibling.Domain)
		}
	}
}

// changesSpreads reports whether a node of the pool would be the first in a zone that then counts for a hard spread. Pods whose volumes are
// in other zones could have no place any more.
func (o *Offer) changesSpreads(pl *model.Pool) bool {
	counts := func(d *model.Demand) bool { return len(d.Spreads) > 0 }
	return o.p.InZone[pl.Zone] == 0 && slices.ContainsFunc(o.p.Demands, counts)
}

// siblingIn returns the pool of the same offering in a domain, with the labels that were chosen for the host; nil if there is none.
func (o *Offer) siblingIn(pl *model.Pool, domain string) *model.Pool {
	for _, sibling := range o.p.Siblings(pl) {
		if sibling.Domain == domain && sibling.Occupied == nil {
			return o.pools[0].Choice.Apply(sibling)
		}
	}
	return nil
}

// suits is MayReplace, but a soft spread by host name does not keep the pods in their zone.
func (o *Offer) suits(pl *model.Pool) bool {
	if pl.Zone == o.host.Zone || !mayChangeZone(o.host) {
		return MayReplace(o.p, pl, o.host)
	}
	return o.p.Carries(pl.Shape, o.host.DraftIn(pl)) && isNoWorse(o.p, pl, o.host)
}

// mayChangeZone reports whether the host is a spot launch whose zone matters to no rule between pods.
func mayChangeZone(h *model.Host) bool {
	return h.Added() && h.Spot() && h.Pool.Offering.Interchangeable != "" && !h.Has(dependsOnDomain)
}

func dependsOnDomain(d *model.Demand) bool {
	if d.TiedToDomain || d.SpreadRules.Zones || len(d.Unit.Same)+len(d.Joins) > 0 {
		return true
	}
	for _, s := range d.Profile.Spread {
		if s.TopologyKey != model.HostnameKey {
			return true
		}
	}
	return false
}

// possiblePools returns the pools in which the host may end up if it is planned in pl. The caller must not modify the result.
func possiblePools(p *model.Placement, h *model.Host, pl *model.Pool) []*model.Pool {
	if mayChangeZone(h) {
		return p.Siblings(pl)
	}
	return p.AllPools[pl.Index : pl.Index+1]
}

// OtherDomains returns the domains besides the planned one that have stock of one of the offerings, sorted.
func (o *Offer) OtherDomains() (names []string) {
	for _, domain := range o.domains[1:] {
		if slices.ContainsFunc(o.pools, func(pl *model.Pool) bool { return o.inStock(o.siblingIn(pl, domain)) }) {
			names = append(names, domain)
		}
	}
	return names
}
