package plan

import (
	"cmp"
	"iter"
	"slices"
)

const (
	// fewPools is how many comparable pools all stay in the shortlist. Searching them takes little time.
	fewPools = 40
	// ampleStock is a stock that one plan rarely uses up.
	ampleStock = 100
)

// shortlist returns the pools that searches examine, in the same order. It leaves out a pool if another one in its domain accepts the same
// pods, has at least its room, and costs no more. That one covers it.
func shortlist(all []*pool) []*pool {
	type kin struct {
		class  *class
		menu   *menu
		domain string
		tier   int
	}
	groups, covered := map[kin][]*pool{}, make([]bool, len(all))
	for _, pl := range all {
		if k := (kin{pl.shape.class, pl.menu, pl.domain, pl.tier}); pl.occupied == nil {
			groups[k] = append(groups[k], pl)
		}
	}
	for _, group := range groups {
		if len(group) <= fewPools {
			continue
		}
		slices.SortFunc(group, cheapestFirst)
		var kept []*pool // the dearest first, as it is most likely to have the room
		for _, pl := range group {
			if i := slices.IndexFunc(kept, func(other *pool) bool { return mayCover(other, pl) }); i >= 0 {
				kept[i].covers, covered[pl.index] = append(kept[i].covers, pl), true
			} else {
				kept = slices.Insert(kept, 0, pl)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(pl *pool) bool { return covered[pl.index] })
}

func cheapestFirst(a, b *pool) int {
	if a.cost != b.cost {
		return cmp.Compare(a.cost, b.cost)
	}
	return a.index - b.index
}

// mayCover reports whether a has at least the room of b, and is not likely to run out before it.
func mayCover(a, b *pool) bool {
	return usesOnlyLimitsOf(a, b) && b.shape.room.within(a.shape.room) && b.shape.certain.within(a.shape.certain) && a.available >= min(b.available, ampleStock)
}

// usesOnlyLimitsOf reports whether each limit that counts the nodes of a also counts those of b.
func usesOnlyLimitsOf(a, b *pool) bool {
	for j, part := range a.uses {
		if part > 0 && b.uses[j] == 0 {
			return false
		}
	}
	return true
}

// launchablePools returns the pools with stock that a search for nodes for the loads has to examine. Covered pools are among them if the
// pool that covers them has run out, or if the scheduler has refused nodes for the pods.
func (p *placement) launchablePools(loads ...load) iter.Seq[*pool] {
	return func(yield func(*pool) bool) {
		doubts := slices.ContainsFunc(loads, func(l load) bool { return p.of(l.demand).doubts() })
		for _, pl := range p.pools {
			if pl.choice != nil && !pl.choice.wantedBy(loads) {
				continue
			}
			open := p.launchable(pl) > 0
			if open && !yield(pl) {
				return
			}
			if open && !doubts {
				continue
			}
			for _, other := range pl.covers {
				if other = pl.choice.apply(other); p.launchable(other) > 0 && !yield(other) {
					return
				}
			}
		}
	}
}

// acceptingPools returns all pools whose labels and taints accept one of the demands, with or without stock. Each has at most one choice.
func (p *problem) acceptingPools(demands ...*demand) iter.Seq[*pool] {
	return func(yield func(*pool) bool) {
		seen := make([]bool, len(p.all))
		for _, pl := range p.pools {
			if seen[pl.index] || !slices.ContainsFunc(demands, pl.shape.acceptsPods) {
				continue
			}
			if seen[pl.index] = true; !yield(pl) {
				return
			}
			for _, other := range pl.covers {
				if !yield(pl.choice.apply(other)) {
					return
				}
			}
		}
	}
}

// family identifies the pools that the provider can launch in place of each other.
type family struct {
	interchangeable, domain string
	tier                    int
	menu                    *menu
}

func familyOf(pl *pool) family {
	return family{pl.offering.Interchangeable, pl.domain, pl.tier, pl.menu}
}

// relatives returns the pools of a pool's family that are not avoided, the cheapest first.
func (p *problem) relatives(of *pool) []*pool {
	f := familyOf(of)
	list, known := p.families[f]
	if !known && f.interchangeable != "" {
		for _, pl := range p.all {
			if !pl.avoided && pl.occupied == nil && familyOf(pl) == f {
				list = append(list, pl)
			}
		}
		slices.SortFunc(list, cheapestFirst)
		p.families[f] = list
	}
	return list
}
