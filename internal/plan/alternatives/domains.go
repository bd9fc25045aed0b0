package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file let the provider choose the domain of a spot node.

// addDomains adds the domains in which the provider may launch all offerings that the options have so far. A launch in a failing pool tests that
// pool, so it gets no other domains.
func (o *LaunchOptions) addDomains() {
	planned := o.pools[0]
	if !planned.Offering.Spot || planned.Failing {
		return
	}
	for _, sibling := range o.p.PoolsOfOffering(planned) {
		if slices.Contains(o.domains, sibling.Domain) || o.changesSpreads(sibling) {
			continue
		}
		pools := make([]*model.Pool, len(o.pools))
		for i, pool := range o.pools {
			pools[i] = o.poolInDomain(pool, sibling.Domain)
		}
		if !slices.ContainsFunc(pools, o.forbids) && o.reserveLimits(pools) {
			o.domains = append(o.domains, sibling.Domain)
		}
	}
}

// changesSpreads reports whether a node of the pool would be the first one in its zone, while some pods have a hard spread constraint. The zone would
// then count for the constraint, and pods whose volumes are in other zones could become unschedulable.
func (o *LaunchOptions) changesSpreads(pool *model.Pool) bool {
	counts := func(need *model.Need) bool { return len(need.DomainSpreads) > 0 }
	return o.p.NodesInZone[pool.Zone] == 0 && slices.ContainsFunc(o.p.Needs, counts)
}

// poolInDomain returns the pool of the same offering in a domain, with the labels that were chosen for the node; nil if there is none.
func (o *LaunchOptions) poolInDomain(pool *model.Pool, domain string) *model.Pool {
	for _, sibling := range o.p.PoolsOfOffering(pool) {
		if sibling.Domain == domain && sibling.Occupied == nil {
			return o.pools[0].Choice.Apply(sibling)
		}
	}
	return nil
}

// suits is like MayReplace, but lets pods that only have a soft spread by host name change their zone.
func (o *LaunchOptions) suits(pool *model.Pool) bool {
	if pool.Zone == o.node.Zone || !mayChangeZone(o.node) {
		return MayReplace(o.p, pool, o.node)
	}
	return o.p.AdmitsAllPodsOf(pool.Shape, o.node.DraftIn(pool)) && isNoWorse(o.p, pool, o.node)
}

// mayChangeZone reports whether the node is a spot launch whose zone matters to no rule between pods.
func mayChangeZone(node *model.Node) bool {
	return node.IsNew() && node.Spot() && node.Pool.Offering.Interchangeable != "" && !node.HasNeed(dependsOnDomain)
}

func dependsOnDomain(need *model.Need) bool {
	if need.TiedToDomain || need.SpreadRules.Zones || len(need.Unit.SameDomain)+len(need.Affinities) > 0 {
		return true
	}
	for _, s := range need.Profile.Spread {
		if s.TopologyKey != model.HostnameKey {
			return true
		}
	}
	return false
}

// possiblePools returns the pools in which the node may end up if it is planned in the pool. The caller must not modify the result.
func possiblePools(p *model.Placement, node *model.Node, pool *model.Pool) []*model.Pool {
	if mayChangeZone(node) {
		return p.PoolsOfOffering(pool)
	}
	return p.AllPools[pool.Index : pool.Index+1]
}

// OtherDomains returns the domains besides the planned one that have stock of one of the offerings, sorted.
func (o *LaunchOptions) OtherDomains() (names []string) {
	for _, domain := range o.domains[1:] {
		if slices.ContainsFunc(o.pools, func(pool *model.Pool) bool { return o.inStock(o.poolInDomain(pool, domain)) }) {
			names = append(names, domain)
		}
	}
	return names
}
