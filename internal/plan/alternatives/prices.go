package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file bound what the provider's choice may cost.

// priceLimit returns the most that the provider's choice may cost. A node that a consolidation launches has to stay cheap enough to keep the savings.
// Any other spot node should not cost more than an on-demand node of its NodePool for the same pods.
func (o *LaunchOptions) priceLimit() float64 {
	planned := o.pools[0]
	limit := withPremium(planned.Price)
	switch {
	case planned.Offering.Spot && o.node.MaxPrice > 0:
		limit = o.node.MaxPrice
	case planned.Offering.Spot:
		limit = max(limit, o.priceOnNeed())
	case o.node.MaxPrice > 0:
		limit = min(limit, o.node.MaxPrice)
	}
	return max(limit, planned.Price)
}

// priceOnNeed returns the lowest price of a node for the pods that is not spot, in the planned tier and NodePool; MaxCost if there is none.
// Offerings without a NodePool count as one.
func (o *LaunchOptions) priceOnNeed() float64 {
	least := float64(mathutil.MaxCost)
	planned := o.pools[0]
	nodePool := nodelabels.NodePoolOf(planned.Offering.Labels)
	for _, pool := range o.p.AllPools {
		if pool.Price >= least || pool.Offering.Spot || pool.Tier != o.node.Tier || pool.Occupied != nil || pool.Failing {
			continue
		}
		if !o.requiredRoom.Within(pool.Shape.Capacity) || nodelabels.NodePoolOf(pool.Offering.Labels) != nodePool {
			continue
		}
		pool = planned.Choice.Apply(pool)
		if o.p.LaunchableNodes(pool) > 0 && o.suits(pool) {
			least = pool.Price
		}
	}
	return least
}

// KeepsSavings returns the guard for a consolidation that empties some of the nodes. The guard sets MaxPrice of the new nodes, so that they cost less
// than the nodes that they replace, whatever the provider chooses. Otherwise the same consolidation could repeat.
//
// Like Karpenter, it lets a spot node replace a spot node only if the launch has minSpotOffered offerings within that price. With fewer, the pods
// would move to the cheapest pools, which the cloud avoided at the first launch. The rule does not apply if the consolidation reduces the number of
// nodes.
func KeepsSavings(p *model.Placement, nodes ...*model.Node) model.Guard {
	return func(result model.Outcome) bool {
		launched := result.LaunchedNodes()
		hasAlternatives := func(node *model.Node) bool { return node.Pool.Offering.Interchangeable != "" }
		if !slices.ContainsFunc(launched, hasAlternatives) {
			return true
		}
		replaced := slices.DeleteFunc(slices.Clone(nodes), func(node *model.Node) bool { return node.Pods > 0 })
		isForRunningPods := func(node *model.Node) bool { return !node.IsNew() || node.MaxPrice > 0 }
		if !slices.ContainsFunc(replaced, isForRunningPods) {
			return true
		}
		merges := len(launched) < len(replaced)
		saved := minSavings
		if merges {
			saved = minMergeSavings
		}
		freedPrice := highestPrice(p, replaced) - highestPrice(p, result.ReusedNodes())
		factor := freedPrice / plannedPrice(launched) * (1 - saved)
		for _, node := range launched {
			model.Assign(p, &node.MaxPrice, max(1, factor)*node.Pool.Price)
		}
		if merges {
			return true
		}
		return !slices.ContainsFunc(launched, func(node *model.Node) bool { return offersTooFew(p, node, replaced...) })
	}
}

// MayReplaceMachine reports whether the rule of KeepsSavings allows one node of the pool in place of a machine.
func MayReplaceMachine(p *model.Placement, machine *model.Node, pool *model.Pool) bool {
	if pool.Offering.Interchangeable == "" {
		return true
	}
	maxPrice := highestPrice(p, []*model.Node{machine}) * (1 - minSavings)
	return !offersTooFew(p, machine.DraftOfReplacement(pool, maxPrice), machine)
}

// offersTooFew reports whether a spot node replaces spot nodes although too few offerings are within its MaxPrice.
func offersTooFew(p *model.Placement, node *model.Node, replaced ...*model.Node) bool {
	if !node.Spot() || !slices.ContainsFunc(replaced, (*model.Node).Spot) || offersEnough(p, node, node.MaxPrice) {
		return false
	}
	always := slices.ContainsFunc(replaced, func(old *model.Node) bool { return old.Spot() && old.Pool.Offering.NeedsCheaperTypes })
	return always || offersEnough(p, node, 0)
}

// minSavings is the fraction of the price that a consolidation has to save with the most expensive alternative. It only excludes equal prices.
const minSavings = 1e-6

// minMergeSavings is that fraction for a merge. A merge does not need minSpotOffered cheaper offerings, so even the most expensive alternative has to
// justify the evictions.
const minMergeSavings = 0.1

// highestPrice returns the total price of the nodes. A node that a consolidation launches counts with its MaxPrice.
func highestPrice(p *model.Placement, nodes []*model.Node) (sum float64) {
	for _, node := range nodes {
		if node.IsNew() {
			sum += max(node.MaxPrice, node.Pool.Price)
		} else {
			sum += node.Cost - p.NodePrice
		}
	}
	return sum
}

func plannedPrice(added []*model.Node) (sum float64) {
	for _, node := range added {
		sum += node.Pool.Price
	}
	return sum
}

// offersEnough reports whether a consolidation's launch of the node would have minSpotOffered offerings within maxPrice.
func offersEnough(p *model.Placement, node *model.Node, maxPrice float64) bool {
	draft := node.DraftOfReplacement(node.Pool, maxPrice)
	o := newLaunchOptions(p, node.Pool, draft, slices.Clone(p.LimitsLeft), nil)
	complete([]*LaunchOptions{o})
	return len(o.pools) >= minSpotOffered
}
