package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file bound what the provider's choice may cost.

// priceLimit returns the most that the provider's choice may cost. The node of a saving has to keep that saving. Another spot node should not
// cost more than a node on demand that its NodePool has for the pods.
func (o *Offer) priceLimit() float64 {
	planned := o.pools[0]
	limit := withPremium(planned.Price)
	switch {
	case planned.Offering.Spot && o.host.MaxPrice > 0:
		limit = o.host.MaxPrice
	case planned.Offering.Spot:
		limit = max(limit, o.priceOnDemand())
	case o.host.MaxPrice > 0:
		limit = min(limit, o.host.MaxPrice)
	}
	return max(limit, planned.Price)
}

// priceOnDemand returns the lowest price of a node for the pods that is not spot, in the planned tier and NodePool; MaxCost if there is none.
// Offerings without a NodePool count as one.
func (o *Offer) priceOnDemand() float64 {
	least := float64(mathutil.MaxCost)
	planned := o.pools[0]
	nodePool := nodelabels.NodePoolOf(planned.Offering.Labels)
	for _, pl := range o.p.AllPools {
		if pl.Price >= least || pl.Offering.Spot || pl.Tier != o.host.Tier || pl.Occupied != nil || pl.Failing {
			continue
		}
		if !o.needed.Within(pl.Shape.Capacity) || nodelabels.NodePoolOf(pl.Offering.Labels) != nodePool {
			continue
		}
		pl = planned.Choice.Apply(pl)
		if o.p.Launchable(pl) > 0 && o.suits(pl) {
			least = pl.Price
		}
	}
	return least
}

// KeepsSaving guards a saving that empties some of the hosts, and sets MaxPrice of the nodes that it launches. Whatever the provider chooses,
// these then cost less than the nodes that they replace, so savings do not repeat.
//
// Unless the saving merges nodes into fewer ones, it replaces a spot node only if each spot launch can offer minSpotOffered offerings within
// that price, as Karpenter does. With fewer, the pods would move to the cheapest pools, which the cloud has avoided at the first launch.
func KeepsSaving(p *model.Placement, hosts ...*model.Host) model.Guard {
	return func(result model.Outcome) bool {
		launched := result.Launched()
		if !slices.ContainsFunc(launched, func(h *model.Host) bool { return h.Pool.Offering.Interchangeable != "" }) {
			return true
		}
		replaced := slices.DeleteFunc(slices.Clone(hosts), func(h *model.Host) bool { return h.Pods > 0 })
		if !slices.ContainsFunc(replaced, func(h *model.Host) bool { return !h.Added() || h.MaxPrice > 0 }) {
			return true // these launches are for pending pods
		}
		merges := len(launched) < len(replaced)
		saved := leastSaved
		if merges {
			saved = leastSavedByMerge
		}
		factor := (highestPrice(p, replaced) - highestPrice(p, result.Reused())) / plannedPrice(launched) * (1 - saved)
		for _, h := range launched {
			model.Assign(p, &h.MaxPrice, max(1, factor)*h.Pool.Price)
		}
		if merges {
			return true
		}
		return !slices.ContainsFunc(launched, func(h *model.Host) bool { return offersTooFew(p, h, replaced...) })
	}
}

// MayExchange reports whether the rule of KeepsSaving allows one node of the pool in place of a machine.
func MayExchange(p *model.Placement, machine *model.Host, pl *model.Pool) bool {
	if pl.Offering.Interchangeable == "" {
		return true
	}
	maxPrice := highestPrice(p, []*model.Host{machine}) * (1 - leastSaved)
	return !offersTooFew(p, machine.DraftOfReplacement(pl, maxPrice), machine)
}

// offersTooFew reports whether a spot node replaces spot nodes although too few offerings are within its MaxPrice.
func offersTooFew(p *model.Placement, h *model.Host, replaced ...*model.Host) bool {
	if !h.Spot() || !slices.ContainsFunc(replaced, (*model.Host).Spot) || offersEnough(p, h, h.MaxPrice) {
		return false
	}
	always := slices.ContainsFunc(replaced, func(old *model.Host) bool { return old.Spot() && old.Pool.Offering.NeedsCheaperTypes })
	return always || offersEnough(p, h, 0)
}

// leastSaved is the part of the price that a saving keeps with the dearest alternative. It only excludes equal prices.
const leastSaved = 1e-6

// leastSavedByMerge is the same for a merge. It need not have minSpotOffered cheaper offerings, so the dearest one has to be worth the evictions.
const leastSavedByMerge = 0.1

// highestPrice returns the sum of what the hosts cost, or may cost if a saving launches them.
func highestPrice(p *model.Placement, hosts []*model.Host) (sum float64) {
	for _, h := range hosts {
		if h.Added() {
			sum += max(h.MaxPrice, h.Pool.Price)
		} else {
			sum += h.Cost - p.NodePrice
		}
	}
	return sum
}

func plannedPrice(added []*model.Host) (sum float64) {
	for _, h := range added {
		sum += h.Pool.Price
	}
	return sum
}

// offersEnough reports whether the launch of a saving's node would have minSpotOffered offerings with this value of MaxPrice.
func offersEnough(p *model.Placement, h *model.Host, maxPrice float64) bool {
	draft := h.DraftOfReplacement(h.Pool, maxPrice)
	o := newOffer(p, h.Pool, draft, slices.Clone(p.Left), nil)
	complete([]*Offer{o})
	return len(o.pools) >= minSpotOffered
}
