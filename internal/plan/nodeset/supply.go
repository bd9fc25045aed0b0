package nodeset

import "slices"

// supply follows the stock and the quotas while nodes are added to a set.
type supply struct {
	types  []Type
	taken  map[int]int32
	quotas []float64
	inZone []int32
}

func newSupply(p *Problem) *supply {
	return &supply{types: p.Types, taken: map[int]int32{}, quotas: slices.Clone(p.Quotas), inZone: slices.Clone(p.NodesInZone)}
}

func (s *supply) has(t int) bool {
	for i, use := range s.types[t].Uses {
		if use > 0 && s.quotas[i]/use+rounding < 1 {
			return false
		}
	}
	return s.taken[t] < s.types[t].Stock
}

func (s *supply) take(t int) {
	s.taken[t]++
	s.inZone[s.types[t].Zone]++
	for i, use := range s.types[t].Uses {
		s.quotas[i] -= use
	}
}

// launchable reports whether the stock and the quotas allow all the nodes.
func (p *Problem) launchable(types []int) bool {
	left := newSupply(p)
	for _, t := range types {
		if !left.has(t) {
			return false
		}
		left.take(t)
	}
	return true
}

// ampleStock is a stock that one set of nodes rarely uses up.
const ampleStock = 100

// dominates reports whether nodes of type a can always take the place of nodes of type b.
func (p *Problem) dominates(a, b int) bool {
	x := &p.Types[a]
	y := &p.Types[b]
	if x.Stock < ampleStock || !within(y.Room, x.Room) {
		return false
	}
	for i, use := range x.Uses {
		if use > y.Uses[i] {
			return false
		}
	}
	return !slices.ContainsFunc(p.Groups, func(l PodGroup) bool { return l.Accepts[b] && !l.Accepts[a] })
}
