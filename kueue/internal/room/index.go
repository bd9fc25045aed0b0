package room

import (
	"slices"
	"strings"

	"github.com/drover-sh/drover/capacity/fit"
)

// Index remembers which nodes have room for each kind of pod, so that many equal workloads do not each look at all full nodes. It is valid
// as long as no room becomes free that was taken at the time of a call. A nil Index remembers nothing.
type Index map[indexKey]*Room

type indexKey struct {
	of   *Room
	pods string
}

// For returns a view of the nodes of r that have room for a pod of one of the sets.
func (x Index) For(r *Room, sets []PodSet) *Room {
	if x == nil {
		return r
	}
	key := indexKey{r, KindOf(sets)}
	if x[key] == nil {
		x[key] = &Room{nodes: slices.Clone(r.nodes)}
	}
	x[key].nodes = slices.DeleteFunc(x[key].nodes, func(n *fit.Node) bool { return !suits(n, sets) })
	return x[key]
}

// KindOf returns a key that is equal for sets whose single pods fit on the same nodes.
func KindOf(sets []PodSet) string {
	ids := make([]string, len(sets))
	for i := range sets {
		p := sets[i].Profile
		p.Group, p.Priority = nil, 0
		ids[i] = p.ID()
	}
	return strings.Join(ids, " ")
}

func suits(n *fit.Node, sets []PodSet) bool {
	return slices.ContainsFunc(sets, func(s PodSet) bool {
		pods, _ := n.Fits(&fit.Pod{Profile: s.Profile})
		return pods > 0
	})
}
