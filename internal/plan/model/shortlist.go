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
	type kin struct {
		class  *Class
		menu   *Menu
		domain string
		tier   int
	}
	groups := map[kin][]*Pool{}
	covered := make([]bool, len(all))
	for _, pl := range all {
		if k := (kin{class: pl.Shape.Class, menu: pl.Menu, domain: pl.Domain, tier: pl.Tier}); pl.Occupied == nil {
			groups[k] = append(groups[k], pl)
		}
	}
	for _, group := range groups {
		if len(group) <= FewPools {
			continue
		}
		slices.SortFunc(group, CheapestFirst)
		var kept []*Pool // the dearest first, as it is most likely to have the room
		for _, pl := range group {
			if i := slices.IndexFunc(kept, func(other *Pool) bool { return MayCover(other, pl) }); i >= 0 {
				kept[i].covers = append(kept[i].covers, pl)
				covered[pl.Index] = true
			} else {
				kept = slices.Insert(kept, 0, pl)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(pl *Pool) bool { return covered[pl.Index] })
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
	return UsesOnlyLimitsOf(a, b) && b.Shape.Room.Within(a.Shape.Room) && b.Shape.certain.Within(a.Shape.certain) && a.Available >= min(b.Available, AmpleStock)
}

// UsesOnlyLimitsOf reports whether each limit that counts the nodes of a also counts those of b.
func UsesOnlyLimitsOf(a, b *Pool) bool {
	for j, part := range a.Uses {
		if part > 0 && b.Uses[j] == 0 {
			return false
		}
	}
	return true
}

// LaunchablePools returns the pools with stock that a search for nodes for the loads has to examine. Covered pools are among them if the
// pool that covers them has run out, or if the scheduler has refused nodes for the pods.
func (p *Placement) LaunchablePools(loads ...Load) iter.Seq[*Pool] {
	return func(yield func(*Pool) bool) {
		doubts := slices.ContainsFunc(loads, func(l Load) bool { return p.TallyOf(l.Demand).Doubts() })
		for _, pl := range p.Pools {
			if pl.Choice != nil && !pl.Choice.WantedBy(loads) {
				continue
			}
			open := p.Launchable(pl) > 0
			if open && !yield(pl) {
				return
			}
			if open && !doubts {
				continue
			}
			for _, other := range pl.covers {
				other = pl.Choice.Apply(other)
				if p.Launchable(other) > 0 && !yield(other) {
					return
				}
			}
		}
	}
}

// AcceptingPools returns all pools whose labels and taints accept one of the demands, with or without stock. Each has at most one choice.
func (p *Problem) AcceptingPools(demands ...*Demand) iter.Seq[*Pool] {
	return func(yield func(*Pool) bool) {
		seen := make([]bool, len(p.AllPools))
		for _, pl := range p.Pools {
			if seen[pl.Index] || !slices.ContainsFunc(demands, pl.Shape.AcceptsPods) {
				continue
			}
			seen[pl.Index] = true
			if !yield(pl) {
				return
			}
			for _, other := range pl.covers {
				if !yield(pl.Choice.Apply(other)) {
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
	menu                    *Menu
}

func familyOf(pl *Pool) family {
	return family{interchangeable: pl.Offering.Interchangeable, domain: pl.Domain, weight: pl.Offering.Weight, prepaid: pl.Prepaid, menu: pl.Menu}
}

// Relatives returns the pools of a pool's family, the cheapest first.
func (p *Problem) Relatives(of *Pool) []*Pool {
	f := familyOf(of)
	list, known := p.families[f]
	if !known && f.interchangeable != "" {
		for _, pl := range p.AllPools {
			if pl.Occupied == nil && familyOf(pl) == f {
				list = append(list, pl)
			}
		}
		slices.SortFunc(list, CheapestFirst)
		p.families[f] = list
	}
	return list
}
