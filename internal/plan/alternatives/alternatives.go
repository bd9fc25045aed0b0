// Package alternatives makes new nodes depend less on one pool. It lists the other offerings and domains from which a provider may choose for
// a node, meets MinValues, spreads spot nodes over pools, and keeps the provider's choice from undoing a consolidation. It never changes a machine
// that exists. Start reading at ForNewNodes.
package alternatives

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

const (
	// maxOffered is the maximum number of offerings of a launch, including its alternatives. Karpenter passes no more to EC2.
	maxOffered = 60
	// minSpotOffered is the number of offerings that a spot launch gets, if so many fit. Only the cloud knows which pools it will soon reclaim.
	minSpotOffered = 15
	// alternativePremium is how much more than the planned node an alternative may cost, unless MinValues or minSpotOffered needs it.
	alternativePremium = 0.2
)

// MayReplace reports whether a node of the pool would be as good for the pods of a new node as that node.
func MayReplace(p *model.Placement, pool *model.Pool, node *model.Node) bool {
	return p.AdmitsAllPodsOf(pool.Shape, node) && isNoWorse(p, pool, node)
}

// isNoWorse reports whether the pods are as likely to be scheduled in the pool as on the node, and prefer it as much. The caller checks that they fit.
func isNoWorse(p *model.Placement, pool *model.Pool, node *model.Node) bool {
	prefersCurrent := func(need *model.Need) bool { return pool.Shape.Match(need) < node.Shape.Match(need) }
	if !p.BackoffsAllow(pool, node) || node.HasNeed(prefersCurrent) {
		return false
	}
	// The target of a consolidation also has to keep its spare room.
	return node.TargetUsage == 0 || node.RequiredRoom().Within(pool.Shape.Room)
}

// LaunchOptions collects the alternatives for a new node. The provider may launch any of its offerings in any of its domains, because a NodeClaim
// cannot exclude a single pair.
type LaunchOptions struct {
	p            *model.Placement
	node         *model.Node
	requiredRoom model.Vector
	// pools has the planned pool, followed by the alternatives in its domain. unexamined has the interchangeable pools that may still be added.
	pools, unexamined []*model.Pool
	// domains has the planned domain, followed by the others.
	domains []string
	// maxPrice is the most that a further pool may cost.
	maxPrice float64
	// uses is the most that one of the pools uses of each limit. limitsLeft is what remains of the limits after that.
	uses, limitsLeft []float64
	// atRisk has the needs whose nodes could all end up in the same spot pool as this node. Their counts also include alternatives.
	atRisk []*spotUsage
}

// newLaunchOptions returns the options with only the alternatives that MinValues requires, in the pool's domain.
func newLaunchOptions(p *model.Placement, pool *model.Pool, node *model.Node, left []float64, confined []*spotUsage) *LaunchOptions {
	o := &LaunchOptions{p: p, node: node, requiredRoom: node.RequiredRoom(), pools: []*model.Pool{pool}, unexamined: p.InterchangeablePools(pool),
		domains:  []string{pool.Domain},
		maxPrice: mathutil.MaxCost, uses: slices.Clone(pool.LimitUses), limitsLeft: left, atRisk: confined}
	o.addMinValues()
	return o
}

// ForNewNodes returns the launch options of the new nodes. The limits hold whichever pools the provider chooses. A trial gets no alternatives,
// because it has to test its own pool.
func ForNewNodes(p *model.Placement) map[*model.Node]*LaunchOptions {
	var all []*LaunchOptions
	var usages spotUsages
	byNode := map[*model.Node]*LaunchOptions{}
	left := slices.Clone(p.LimitsLeft)
	for _, node := range p.NewNodes() {
		if node.Pool.Offering.Interchangeable == "" || node.Preempts() || len(node.TrialFor) > 0 {
			continue
		}
		if usages == nil {
			usages = newSpotUsages(p)
		}
		isSafe := func(usage *spotUsage) bool { return !mayChangeZone(node) && usage.inZone[node.Zone] < usage.nodes }
		confined := slices.DeleteFunc(usages.of(node), isSafe)
		byNode[node] = newLaunchOptions(p, node.Pool, node, left, confined)
		all = append(all, byNode[node])
	}
	complete(all)
	return byNode
}

// complete adds the other domains and the alternatives: first those at about the planned price, and then as many of the cheapest others as a
// spot launch needs.
func complete(all []*LaunchOptions) {
	candidates := make([][]*model.Pool, len(all))
	for i, o := range all {
		o.maxPrice = o.priceLimit()
		o.addDomains()
		candidates[i] = o.candidates()
	}
	for _, next := range []func(*LaunchOptions) bool{(*LaunchOptions).addSimilar, (*LaunchOptions).addForSpot} {
		for i, o := range all {
			o.unexamined = candidates[i]
		}
		// Each launch gets one alternative at a time, because the launches compete for limits and for pools.
		for open := slices.Clone(all); len(open) > 0; {
			open = slices.DeleteFunc(open, func(o *LaunchOptions) bool { return !next(o) })
		}
	}
}

func (o *LaunchOptions) addSimilar() bool {
	return len(o.pools) < maxOffered && o.addNext(func(pool *model.Pool) bool { return !o.tooExpensive(pool) && !o.crowded(pool) })
}

func (o *LaunchOptions) addForSpot() bool {
	return o.node.Spot() && len(o.pools) < minSpotOffered && o.addNext(func(*model.Pool) bool { return true })
}

// addNext adds the next unexamined pool for which wanted returns true, and reports whether there was one.
func (o *LaunchOptions) addNext(wanted func(*model.Pool) bool) bool {
	for len(o.unexamined) > 0 {
		pool := o.unexamined[0]
		o.unexamined = o.unexamined[1:]
		if wanted(pool) && o.add(pool) {
			return true
		}
	}
	return false
}

// candidates returns the interchangeable pools that are large enough and no more specialized, sorted by their highest price in the launch's domains.
// With this order, an expensive offering is included only if fewer than minSpotOffered cheaper ones exist. So no consolidation will replace the new
// node.
func (o *LaunchOptions) candidates() []*model.Pool {
	type candidate struct {
		pool  *model.Pool
		price float64
	}
	var found []candidate
	for _, pool := range o.unexamined {
		if o.moreSpecialized(pool) || !o.requiredRoom.Within(pool.Shape.Capacity) {
			continue
		}
		c := candidate{pool: pool}
		for _, sibling := range o.p.PoolsOfOffering(pool) {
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

func (o *LaunchOptions) tooExpensive(pool *model.Pool) bool {
	return pool.Price > withPremium(o.pools[0].Price)
}

func withPremium(price float64) float64 { return (1 + alternativePremium + mathutil.Tiny) * price }

func (o *LaunchOptions) moreSpecialized(pool *model.Pool) bool {
	return pool.Offering.Specialization > o.pools[0].Offering.Specialization
}

// crowded reports whether the provider could put more than half of the nodes of a need at risk into a pool of the offering.
func (o *LaunchOptions) crowded(pool *model.Pool) bool {
	return slices.ContainsFunc(o.atRisk, func(usage *spotUsage) bool { return usage.maxInPools(possiblePools(o.p, o.node, pool)) >= usage.half() })
}

// add adds the pool's offering, if launching it is allowed in all domains and possible in at least one. It reports whether it did.
func (o *LaunchOptions) add(pool *model.Pool) bool {
	if slices.ContainsFunc(o.pools, func(other *model.Pool) bool { return other.Offering == pool.Offering }) {
		return false
	}
	pools := make([]*model.Pool, len(o.domains))
	for i, domain := range o.domains {
		pools[i] = o.poolInDomain(pool, domain)
	}
	if slices.ContainsFunc(pools, o.forbids) || !slices.ContainsFunc(pools, o.inStock) || !o.reserveLimits(pools) {
		return false
	}
	for _, usage := range o.atRisk {
		usage.add(possiblePools(o.p, o.node, pool), 1)
	}
	o.pools = append(o.pools, pools[0])
	return true
}

// forbids reports whether a pool must not be among the options. The pool may be nil. Avoided or failing pools are allowed only if the planned pool is
// one, too, because the pods then have no better pool.
func (o *LaunchOptions) forbids(pool *model.Pool) bool {
	planned := o.pools[0]
	switch {
	case pool == nil, pool.Price > o.maxPrice:
		return true
	case pool.Avoided && !planned.Avoided, pool.Failing && !planned.Failing:
		return true
	case !o.inStock(pool) && !pool.Offering.SkipsSoldOut:
		return true
	}
	return !o.suits(pool)
}

func (o *LaunchOptions) inStock(pool *model.Pool) bool { return o.p.Stock[pool.Index] > 0 }

// reserveLimits subtracts from the limits what a node of these pools may use beyond the options so far. If too little is left, it subtracts nothing
// and returns false.
func (o *LaunchOptions) reserveLimits(pools []*model.Pool) bool {
	for _, pool := range pools {
		for j, part := range pool.LimitUses {
			if part-o.uses[j] > max(o.limitsLeft[j], 0)+mathutil.Tiny {
				return false
			}
		}
	}
	for _, pool := range pools {
		for j, part := range pool.LimitUses {
			o.limitsLeft[j] -= max(0, part-o.uses[j])
			o.uses[j] = max(part, o.uses[j])
		}
	}
	return true
}

// Names returns the offerings of the alternatives, the cheapest first.
func (o *LaunchOptions) Names() (names []string) {
	for _, pool := range slices.SortedFunc(slices.Values(o.pools[1:]), model.CheapestFirst) {
		names = append(names, pool.OfferingName)
	}
	return names
}
