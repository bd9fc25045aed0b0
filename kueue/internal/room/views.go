package room

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity/fit"
)

// These are functions and not methods, as the methods of Room and Placement are public through kueue/admission.

// Return gives back the room of placements, and keeps them so that Retake can take it again.
func Return(placements []Placement) {
	for _, p := range placements {
		giveBack(p.taken)
	}
}

// Retake takes the room of placements that were returned.
func Retake(placements []Placement) {
	for _, p := range placements {
		for _, s := range p.taken {
			s.node.Take(s.pod, s.pods)
		}
	}
}

// NodesOf returns the sorted names of the nodes on which the placements have room.
func NodesOf(placements []Placement) (names []string) {
	for _, p := range placements {
		for _, s := range p.taken {
			names = append(names, s.node.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// With returns a view of r with more nodes, which come last among equal ones. What is taken from the nodes of r is taken in both.
func With(r *Room, more []fit.Node) *Room {
	return &Room{nodes: slices.Concat(r.nodes, New(more).nodes)}
}

// Parts takes room for as many pods of each set as possible, whatever their groups require.
func Parts(r *Room, sets []PodSet) []Placement {
	out := make([]Placement, len(sets))
	for i := range sets {
		out[i].Wanted = sets[i].Count
		out[i].taken, out[i].Placed = fill(r.nodes, sets[i:i+1])
	}
	return out
}

// BestDomain returns the accepted value of a label whose nodes have room for most pods, and a view of those nodes. If no such node has room
// for a pod, found is false and the view is empty.
func BestDomain(r *Room, key string, sets []PodSet, accept func(value string) bool) (value string, nodes *Room, found bool) {
	domains := map[string][]*fit.Node{}
	for _, n := range r.nodes {
		if v, labelled := n.Labels[key]; labelled {
			domains[v] = append(domains[v], n)
		}
	}
	var most int32
	nodes = &Room{}
	for _, v := range slices.Sorted(maps.Keys(domains)) {
		shares, placed := fill(domains[v], sets)
		giveBack(shares)
		if placed > most && accept(v) {
			most, value, nodes.nodes = placed, v, domains[v]
		}
	}
	return value, nodes, most > 0
}

// Close takes all room of the nodes of r whose namesakes in other have room for a pod of one of the sets.
func Close(r, other *Room, sets []PodSet) {
	suitable := map[string]bool{}
	for _, n := range other.nodes {
		suitable[n.Name] = suits(n, sets)
	}
	for _, n := range r.nodes {
		if suitable[n.Name] {
			n.Free = nil
		}
	}
}
