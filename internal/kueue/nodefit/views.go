package nodefit

import (
	"maps"
	"slices"
	"strings"

	"github.com/drover-sh/drover/internal/capacity/fit"
)

// GiveBackAll gives back the room of placements. They keep their shares.
func GiveBackAll(placements []Placement) {
	for _, p := range placements {
		giveBack(p.taken)
	}
}

// Shares returns where the pods of the placements are.
func Shares(placements []Placement) (shares []Share) {
	for _, p := range placements {
		shares = append(shares, p.taken...)
	}
	return shares
}

// NodesOf returns the sorted names of the nodes on which the placements have room.
func NodesOf(placements []Placement) (names []string) {
	for _, s := range Shares(placements) {
		names = append(names, s.Node.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Of returns a room that changes the nodes themselves. Among equal nodes it fills the first.
func Of(nodes []*fit.Node) *Room { return &Room{nodes: nodes} }

// Members is the inverse of Of.
func (r *Room) Members() []*fit.Node { return r.nodes }

// Nodes returns the nodes with what is free on them. They must not be changed.
func (r *Room) Nodes() []fit.Node {
	out := make([]fit.Node, len(r.nodes))
	for i, n := range r.nodes {
		out[i] = *n
	}
	return out
}

// Parts takes room for as many pods of each set as possible, whatever their groups require.
func (r *Room) Parts(sets []PodSet) []Placement {
	out := make([]Placement, len(sets))
	for i := range sets {
		out[i].Wanted = sets[i].Count
		out[i].taken, out[i].Placed = fill(r.nodes, sets[i:i+1])
	}
	return out
}

// BestDomain returns the accepted value of a label whose nodes have room for most pods, and a view of those nodes. If no such node has room
// for a pod, found is false and the view is empty.
func (r *Room) BestDomain(key string, sets []PodSet, accept func(value string) bool) (value string, nodes *Room, found bool) {
	domains := map[string][]*fit.Node{}
	for _, n := range r.nodes {
		if v, labelled := n.Labels[key]; labelled {
			domains[v] = append(domains[v], n)
		}
	}
	var most int32
	nodes = &Room{}
	for _, v := range slices.Sorted(maps.Keys(domains)) {
		shares, placed := fill(domains[v], byPlaces(domains[v], sets))
		giveBack(shares)
		if placed > most && accept(v) {
			most = placed
			value = v
			nodes.nodes = domains[v]
		}
	}
	return value, nodes, most > 0
}

// KindOf returns a key that is equal only for sets whose single pods fit on the same nodes.
func KindOf(sets []PodSet) string {
	ids := make([]string, len(sets))
	for i := range sets {
		p := sets[i].Profile
		p.Group = nil
		p.Priority = 0
		ids[i] = p.Key()
	}
	return strings.Join(ids, " ")
}

// Suits reports whether the node has room for a pod of one of the sets.
func Suits(n *fit.Node, sets []PodSet) bool { return Suiting(sets)(n) }

// Suiting returns Suits for many nodes.
func Suiting(sets []PodSet) func(*fit.Node) bool {
	pods := make([]fit.Pod, len(sets))
	for i := range sets {
		pods[i].Profile = sets[i].Profile
	}
	return func(n *fit.Node) bool {
		for i := range pods {
			if room, _ := n.Fits(&pods[i]); room > 0 {
				return true
			}
		}
		return false
	}
}
