package nodefit

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/fit"
)

// maxOrders are all orders of four pod sets.
const maxOrders = 24

// Orders returns the orders in which to place pod sets, as one may take the only nodes that suit another. It begins with the given order and
// its rotations, so that each set is tried first and last.
func Orders[T any](sets []T) (orders [][]T) {
	if len(sets) < 2 {
		return [][]T{sets}
	}
	rests := [][]T{sets[1:]}
	if len(sets) < maxOrders {
		rests = Orders(sets[1:])
	}
	for _, rest := range rests {
		order := slices.Concat(sets[:1], rest)
		for i := range min(len(order), maxOrders-len(orders)) {
			orders = append(orders, slices.Concat(order[i:], order[:i]))
		}
	}
	return orders
}

// placesFor returns how many pods of a set the nodes have room for at most.
func placesFor(nodes []*fit.Node, set PodSet) (places int64) {
	pod := &fit.Pod{Profile: set.Profile}
	for _, node := range nodes {
		room, _ := node.Fits(pod)
		places += int64(room)
	}
	return places
}

// byPlaces returns the sets, those with the fewest possible places first.
func byPlaces(nodes []*fit.Node, sets []PodSet) []PodSet {
	return slices.SortedStableFunc(slices.Values(sets), func(a, b PodSet) int { return cmp.Compare(placesFor(nodes, a), placesFor(nodes, b)) })
}

// place takes room for all pods in the first order in which they fit, and otherwise for as many as possible in the first order.
func (r *Room) place(sets []PodSet) Placement {
	if len(sets) < 2 {
		return r.placeInOrder(sets)
	}
	sets = byPlaces(r.nodes, sets)
	if slices.ContainsFunc(sets, func(set PodSet) bool { return placesFor(r.nodes, set) < int64(set.Count) }) {
		return r.placeInOrder(sets)
	}
	for _, order := range Orders(sets) {
		p := r.placeInOrder(order)
		if p.Complete() {
			return p
		}
		p.GiveBack()
	}
	return r.placeInOrder(sets)
}
