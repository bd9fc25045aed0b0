package model

import (
	"cmp"
	"iter"
	"slices"
)

const (
	// FewPools is how many comparable pools all stay in the shortlist. Searching them takes little time.
	FewPools = 40
	// AmpleStock is a stock that one plan rarely uses up.
	AmpleStock = 100
)

// shortlist returns the pools that searches examine, in the same order. It leaves out a pool if another one in its domain accepts the same
// pods, has at least its room, and costs no more. That one covers it.
//
// NodePools give thousands of pools. A fixed number of the cheapest ones would lose the only type that some pod can use.
func shortlist(all []*Pool) []*Pool {
	type peers struct {
		class  *Class
		menu   *LabelOptions
		domain string
		tier   int
	}
	groups := map[peers][]*Pool{}
	covered := make([]bool, len(all))
	for _, pool := range all {
		if pool.Occupied == nil {
			k := peers{class: pool.Shape.Class, menu: pool.LabelOptions, domain: pool.Domain, tier: pool.Tier}
			groups[k] = append(groups[k], pool)
		}
	}
	for _, group := range groups {
		if len(group) <= FewPools {
			continue
		}
		slices.SortFunc(group, CheapestFirst)
		var kept []*Pool // the most expensive first, as it is most likely to have the room
		for _, pool := range group {
			if i := slices.IndexFunc(kept, func(other *Pool) bool { return MayCover(other, pool) }); i >= 0 {
				kept[i].covers = append(kept[i].covers, pool)
				covered[pool.Index] = true
			} else {
				kept = slices.Insert(kept, 0, pool)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(pool *Pool) bool { return covered[pool.Index] })
}

// CheapestFirst sorts pools by cost, then by name.
func CheapestFirst(a, b *Pool) int {
	if a.Cost != b.Cost {
		return cmp.Compare(a.Cost, b.Cost)
	}
	return a.Index - b.Index
}

// MayCover reports whether a has at least the room of b, and is not likely to run out before it.
func MayCover(a, b *Pool) bool {
	hasRoom := b.Shape.Room.Within(a.Shape.Room) && b.Shape.certain.Within(a.Shape.certain)
	return hasRoom && a.Available >= min(b.Available, AmpleStock) && UsesOnlyLimitsOf(a, b)
}

// UsesOnlyLimitsOf reports whether each limit that counts the nodes of a also counts those of b.
func UsesOnlyLimitsOf(a, b *Pool) bool {
	for j, part := range a.LimitUses {
		if part > 0 && b.LimitUses[j] == 0 {
			return false
		}
	}
	return true
}

// LaunchablePools returns the pools with stock that a search for nodes for some pods has to examine. It includes a pool outside of the shortlist if
// the pool that covers it has run out, or if the pods have a back-off.
func (p *Placement) LaunchablePools(counts ...PodCount) iter.Seq[*Pool] {
	return func(yield func(*Pool) bool) {
		hasBackoff := slices.ContainsFunc(counts, func(count PodCount) bool { return p.StateOf(count.Need).HasBackoff() })
		for _, pool := range p.Shortlist {
			if pool.Choice != nil && !pool.Choice.WantedBy(counts) {
				continue
			}
			open := p.LaunchableNodes(pool) > 0
			if open && !yield(pool) {
				return
			}
			if open && !hasBackoff {
				continue
			}
			for _, other := range pool.covers {
				other = pool.Choice.Apply(other)
				if p.LaunchableNodes(other) > 0 && !yield(other) {
					return
				}
			}
		}
	}
}

// AcceptingPools returns all pools whose labels and taints accept one of the needs, with or without stock. Each has at most one choice.
func (p *Problem) AcceptingPools(needs ...*Need) iter.Seq[*Pool] {
	return func(yield func(*Pool) bool) {
		seen := make([]bool, len(p.AllPools))
		for _, pool := range p.Shortlist {
			if seen[pool.Index] || !slices.ContainsFunc(needs, pool.Shape.AcceptsPods) {
				continue
			}
			seen[pool.Index] = true
			if !yield(pool) {
				return
			}
			for _, other := range pool.covers {
				if !yield(pool.Choice.Apply(other)) {
					return
				}
			}
		}
	}
}

// family identifies the pools that the provider can launch in place of each other.
type family struct {
	interchangeable, domain string
	weight                  int32
	prepaid                 bool
	options                 *LabelOptions
}

func familyOf(pool *Pool) family {
	return family{interchangeable: pool.Offering.Interchangeable, domain: pool.Domain, weight: pool.Offering.Weight, prepaid: pool.Prepaid,
		options: pool.LabelOptions}
}

// InterchangeablePools returns the pools of a pool's family, the cheapest first.
func (p *Problem) InterchangeablePools(of *Pool) []*Pool {
	f := familyOf(of)
	list, known := p.families[f]
	if !known && f.interchangeable != "" {
		for _, pool := range p.AllPools {
			if pool.Occupied == nil && familyOf(pool) == f {
				list = append(list, pool)
			}
		}
		slices.SortFunc(list, CheapestFirst)
		p.families[f] = list
	}
	return list
}
