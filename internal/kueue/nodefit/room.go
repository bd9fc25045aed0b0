// Package nodefit computes where sets of pods fit on existing nodes, besides the room that was reserved for others. It does no I/O, and it
// never chooses the node of a real pod: the scheduler does. Start reading at Room.Place.
package nodefit

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// PodSet is a number of equal pods.
type PodSet struct {
	// Profile is what each pod needs of a node, including the booking's group.
	Profile podneeds.Profile
	Count   int32
	// Name is the name of the pod set in Kueue's Workload; empty if unknown.
	Name string
	// Slices are the layers of slices, the largest first. They apply within the domain of the group, which the set must have.
	Slices []Slice
	// Spread is one of the pods if they have hard spread constraints, for its labels and selectors. Without it, constraints are ignored.
	Spread *fit.Pod
}

// ReservedRoom is room on existing nodes that is reserved for pods without a node.
type ReservedRoom struct {
	PodSets []PodSet
	// Nodes with the reserved room; empty: any node.
	Nodes []string
}

// Room is the free room on a set of nodes. Placed pods and reservations are subtracted. Volumes are ignored.
type Room struct {
	nodes []*fit.Node
}

// New returns the room on nodes, in any order.
func New(nodes []fit.Node) *Room {
	r := &Room{nodes: fit.Together(nodes)}
	slices.SortFunc(r.nodes, func(a, b *fit.Node) int { return cmp.Compare(a.Name, b.Name) })
	return r
}

// Placement is where pod sets fit.
type Placement struct {
	// Wanted is how many pods needed room, and Placed how many found it.
	Wanted, Placed int32
	// Nodes with the room, sorted. Empty unless all pods found room.
	Nodes []string
	// Domain is the value of the topology key for a group. With several groups, it belongs to the last one.
	Domain string

	taken []Share
}

// Complete reports whether every pod found room.
func (p Placement) Complete() bool { return p.Placed >= p.Wanted }

// Place takes room for all pods, with each group that has a topology key in one domain. If some pods find no room, it takes
// nothing, and Placed is how many could be placed.
func (r *Room) Place(sets []PodSet) Placement {
	p := r.place(sets)
	if !p.Complete() {
		p.GiveBack()
		return p
	}
	for _, s := range p.taken {
		p.Nodes = append(p.Nodes, s.Node.Name)
	}
	slices.Sort(p.Nodes)
	p.Nodes = slices.Compact(p.Nodes)
	return p
}

// Fit takes room for as many pods as possible. For a group with a topology key it takes room for all pods or none.
func (r *Room) Fit(set PodSet) Placement {
	p := r.place([]PodSet{set})
	if g := set.Profile.Group; g != nil && g.TopologyKey != "" && !p.Complete() {
		p.GiveBack()
		p.Placed = 0
	}
	return p
}

// GiveBack returns the room that the placement took.
func (p *Placement) GiveBack() {
	giveBack(p.taken)
	p.taken = nil
	p.Nodes = nil
}

// placeInOrder takes room for as many pods as possible.
func (r *Room) placeInOrder(sets []PodSet) Placement {
	p := Placement{}
	// Groups that have to share a domain come first, as they have the fewest possible places.
	for _, g := range groupsOf(sets) {
		p.Wanted += g.wanted
		if g.key == "" {
			shares, placed := fillWithSlices(r.nodes, g.sets)
			p.taken = append(p.taken, shares...)
			p.Placed += placed
			continue
		}
		var best int32
		values, domains := domainsOf(r.nodes, g.key)
		for _, value := range values {
			shares, placed := fillWithSlices(domains[value], g.sets)
			best = max(best, placed)
			if placed == g.wanted {
				p.taken = append(p.taken, shares...)
				p.Domain = value
				break
			}
			giveBack(shares)
		}
		p.Placed += best
	}
	return p
}

// TakeReserved subtracts reserved room, as far as it is still free. Without named nodes, the pods may use any: one domain if they require that
// and one has enough room, else several. It returns the room that it has taken.
func (r *Room) TakeReserved(reserved ReservedRoom) (taken Placement) {
	nodes := r.nodes
	if named := sets.New(reserved.Nodes...); len(named) > 0 {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *fit.Node) bool { return !named.Has(n.Name) })
	} else if p := r.Place(reserved.PodSets); p.Complete() {
		return p
	}
	for _, g := range groupsOf(byPlaces(nodes, reserved.PodSets)) {
		shares, _ := fill(nodes, g.sets)
		taken.taken = append(taken.taken, shares...)
	}
	return taken
}

// Share is the room of some pods of a set on a node.
type Share struct {
	Node *fit.Node
	Pod  *fit.Pod
	Pods int32
	// Set is the name of the pod set.
	Set string
}

func giveBack(shares []Share) {
	for _, s := range shares {
		s.Node.Release(s.Pod, s.Pods)
	}
}

// fill places as many pods as possible on the nodes, in the order of the sets, and returns the taken room.
func fill(nodes []*fit.Node, sets []PodSet) (shares []Share, placed int32) {
	for i := range sets {
		if sets[i].Spread != nil {
			more, pods := fillSpread(nodes, sets[i])
			shares = append(shares, more...)
			placed += pods
			continue
		}
		pod := &fit.Pod{Profile: sets[i].Profile}
		left := sets[i].Count
		type place struct {
			node *fit.Node
			room int32
		}
		var places []place
		for _, n := range nodes {
			if room, _ := n.Fits(pod); room > 0 {
				places = append(places, place{node: n, room: min(room, left)})
			}
		}
		// Fill the fullest nodes first, to keep room for large pods.
		slices.SortStableFunc(places, func(a, b place) int { return cmp.Compare(a.room, b.room) })
		for _, pl := range places {
			if left == 0 {
				break
			}
			room, _ := pl.node.Fits(pod) // may have decreased because of anti-affinity in a larger domain
			if pods := min(room, left); pods > 0 {
				pl.node.Take(pod, pods)
				shares = append(shares, Share{Node: pl.node, Pod: pod, Pods: pods, Set: sets[i].Name})
				left -= pods
				placed += pods
			}
		}
	}
	return shares, placed
}

type group struct {
	key    string
	sets   []PodSet
	wanted int32
}

// groupsOf returns the sets by group, with those that have a topology key first.
func groupsOf(sets []PodSet) []group {
	var groups []group
	at := map[string]int{}
	for _, s := range sets {
		if s.Count <= 0 {
			continue
		}
		var name, key string
		if g := s.Profile.Group; g != nil {
			name = g.Name
			key = g.TopologyKey
		}
		i, known := at[name]
		if !known {
			i = len(groups)
			at[name] = i
			groups = append(groups, group{key: key})
		}
		groups[i].key = cmp.Or(groups[i].key, key)
		groups[i].sets = append(groups[i].sets, s)
		groups[i].wanted += s.Count
	}
	slices.SortStableFunc(groups, func(a, b group) int { return min(len(b.key), 1) - min(len(a.key), 1) })
	return groups
}
