package nodeset

import (
	"cmp"
	"math"
	"slices"
)

// cheapStarts is how many of the cheapest sets of equal nodes are improved.
const cheapStarts = 2

// starts returns the sets of equal nodes from which the search starts: the cheapest sets, and the set of the size with the lowest price for its
// resources. If caps require many nodes, the cheapest sets have small ones. No small change leads from there to a few large nodes among small ones.
func (s *search) starts() []*Result {
	sizes := s.sizes()
	found := s.cheapestOfOneSize(sizes)
	if len(found) == 0 {
		return nil
	}
	best := slices.MinFunc(sizes, func(a, b size) int { return cmp.Compare(a.divided, b.divided) })
	if result := s.ofOneSize(best.room, math.Inf(1)); result != nil {
		found = append(found, result)
	}
	return found
}

// cheapestOfOneSize returns up to cheapStarts sets, the cheapest first. Once it has found one, it stops when a third of the effort is spent.
func (s *search) cheapestOfOneSize(sizes []size) (found []*Result) {
	kept := s.effort * 2 / 3
	limit := math.Inf(1)
	for _, size := range sizes {
		if size.estimate >= limit || s.effort <= 0 || (len(found) > 0 && s.effort <= kept) {
			break
		}
		if result := s.ofOneSize(size.room, limit); result != nil {
			found = append(found, result)
			slices.SortStableFunc(found, func(a, b *Result) int { return cmp.Compare(a.Cost, b.Cost) })
		}
		if len(found) >= cheapStarts {
			found = found[:cheapStarts]
			limit = found[cheapStarts-1].Cost
		}
	}
	return found
}

// size is the room of some types.
type size struct {
	room []int64
	// estimate is the cost of the fewest such nodes that could hold the pods. divided is that cost without caps, if the last node could be divided.
	estimate, divided float64
}

// sizes returns the different sizes, the lowest estimate first.
func (s *search) sizes() (sizes []size) {
	for i := range s.Types {
		t := &s.Types[i]
		if slices.ContainsFunc(sizes, func(other size) bool { return slices.Equal(other.room, t.Room) }) {
			continue
		}
		nodes := 1.0
		for r, room := range t.Room {
			if room > 0 {
				nodes = max(nodes, s.bound.total[r]/float64(room))
			}
		}
		whole := max(math.Ceil(nodes), float64(s.bound.nodes))
		sizes = append(sizes, size{room: t.Room, estimate: whole * t.Cost, divided: nodes * t.Cost})
	}
	slices.SortStableFunc(sizes, func(a, b size) int { return cmp.Compare(a.estimate, b.estimate) })
	return sizes
}

// ofOneSize returns enough nodes with the given room; nil if they cost as much as limit, or cannot be launched.
func (s *search) ofOneSize(room []int64, limit float64) *Result {
	var types []int
	left := newSupply(s.Problem)
	open := func(group *PodGroup) (int, bool) {
		t, found := s.typeFor(group, room, left)
		if !found {
			t, found = s.typeFor(group, group.Request, left)
		}
		if !found {
			return 0, false
		}
		left.take(t)
		types = append(types, t)
		limit -= s.Types[t].Cost
		return t, limit > 0
	}
	// The pods are distributed differently over more nodes, so repeat until no node is added.
	for before := -1; len(types) > before; {
		before = len(types)
		if !s.distribute(types, open) {
			return nil
		}
	}
	return s.result()
}

// typeFor returns the cheapest type that has the room and admits the next pod of a group, in the zone with the fewest nodes.
func (s *search) typeFor(group *PodGroup, room []int64, left *supply) (best int, found bool) {
	for i := range s.Types {
		t := &s.Types[i]
		if found && cheaper(s.Types[best].Cost, t.Cost) {
			break
		}
		s.effort--
		if !group.Accepts[i] || !within(room, t.Room) || !left.has(i) || s.levelAt(group, t.Zone, nil) < s.level {
			continue
		}
		if !found || left.inZone[t.Zone] < left.inZone[s.Types[best].Zone] {
			best = i
			found = true
		}
	}
	return best, found
}

func within(amounts, room []int64) bool {
	for r, amount := range amounts {
		if amount > max(0, room[r]) {
			return false
		}
	}
	return true
}
