package nodeset

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

const (
	// drawsPerPod ends the search for few pods before the effort is spent.
	drawsPerPod = 30
	// maxRemoved is how many nodes one step may replace.
	maxRemoved = 3
)

// search has the state of one call of Search. A set of nodes is a list of the indexes of their types.
type search struct {
	distributor
	bound lowerBound
	// typesIn has the types of each zone, the cheapest first, without those that a cheaper type dominates.
	typesIn [][]int
	random  mathutil.RandomSequence
	// lacking is a buffer for missingRoom.
	lacking []int64
	// proposed is a buffer for neighbour.
	proposed []int
}

func newSearch(p *Problem, level Level, effort int) *search {
	s := &search{distributor: newDistributor(p, level, effort), bound: lowerBoundOf(p)}
	s.lacking = make([]int64, len(s.bound.total))
	s.typesIn = make([][]int, len(p.NodesInZone))
	for i, t := range p.Types {
		if !slices.ContainsFunc(s.typesIn[t.Zone], func(other int) bool { return s.dominates(other, i) }) {
			s.typesIn[t.Zone] = append(s.typesIn[t.Zone], i)
		}
	}
	for range p.NodesInZone {
		s.inZone = append(s.inZone, make([]int32, p.Counters))
	}
	given := make([]int, len(p.Groups))
	for i := range given {
		given[i] = i
	}
	for range p.Shuffles {
		order := slices.Clone(given)
		mathutil.Shuffle(&s.random, order)
		s.orders = append(s.orders, order)
	}
	s.orders = append(s.orders, given)
	return s
}

// improve replaces a few nodes at a time by cheaper ones.
func (s *search) improve(best *Result, effort int) *Result {
	tried := map[uint64]bool{}
	kept := s.effort - effort
	for draws := min(drawsPerPod, 2*len(s.Types)) * s.bound.pods; draws > 0 && s.effort > kept; draws-- {
		next, found := s.neighbour(best)
		if !found {
			continue
		}
		slices.Sort(next)
		key := hash(next)
		if !tried[key] && s.launchable(next) && s.distribute(next, noFurtherNode) {
			best = s.result()
		}
		tried[key] = true
	}
	return best
}

// neighbour returns the nodes of a result with a few of them replaced by others in their zones. It reports whether that set costs less, and meets the
// lower bound.
func (s *search) neighbour(r *Result) ([]int, bool) {
	s.proposed = slices.Grow(s.proposed[:0], len(r.Nodes)+maxRemoved)
	types := s.proposed
	for i := range r.Nodes {
		types = append(types, r.Nodes[i].Type)
	}
	s.effort -= 2 * len(types)
	zones := make([]int, 0, maxRemoved)
	limit := 0.0
	for range 1 + s.random.Below(min(maxRemoved, len(types))) {
		i := s.random.Below(len(types))
		zones = append(zones, s.Types[types[i]].Zone)
		limit += s.Types[types[i]].Cost
		types = slices.Delete(types, i, i+1)
	}
	// All new nodes but the last one are of any size. The last one has to have what is still lacking.
	clear(s.lacking)
	for i := range s.random.Below(len(zones) + 1) {
		if t, found := s.randomType(zones[i], limit); found {
			types = append(types, t)
			limit -= s.Types[t].Cost
		}
	}
	last := zones[len(zones)-1]
	lacksRoom := s.missingRoom(s.lacking, types, last)
	if lacksRoom || len(types) < s.bound.nodes || s.random.Below(2) == 0 {
		t, found := s.randomType(last, limit)
		if !found {
			return types, false
		}
		types = append(types, t)
	}
	lacks := func(zone int) bool { return s.missingRoom(s.lacking, types, zone) }
	return types, len(types) >= s.bound.nodes && !slices.ContainsFunc(zones, lacks)
}

// randomType returns a random type in a zone that has the lacking resources, and costs less than limit.
func (s *search) randomType(zone int, limit float64) (drawn int, found bool) {
	candidates := 0
	for _, t := range s.typesIn[zone] {
		if !cheaper(s.Types[t].Cost, limit) {
			break
		}
		s.effort--
		if !within(s.lacking, s.Types[t].Room) {
			continue
		}
		candidates++
		if s.random.Below(candidates) == 0 {
			drawn = t
		}
	}
	return drawn, candidates > 0
}

// hash identifies a set of nodes. A collision only leaves out a candidate.
func hash(types []int) (sum uint64) {
	for _, t := range types {
		sum = sum*1_000_003 + uint64(t) + 1
	}
	return sum
}
