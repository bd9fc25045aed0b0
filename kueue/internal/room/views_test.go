package room

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
)

// An index gives the same placements as the whole room while room is taken, and it drops the nodes that have become full.
func TestIndexFollowsTheRoom(t *testing.T) {
	nodes := func() (out []fit.Node) {
		for name, cpu := range map[string]int64{"a": 1, "b": 2, "c": 4} {
			out = append(out, fit.Cluster{}.New(name, nil, nil, capacity.Resources{"cpu": cpu}))
		}
		return out
	}
	plain, indexed, index := New(nodes()), New(nodes()), Index{}
	var sets []PodSet
	for _, cpu := range []int64{2, 1, 2, 2, 1, 2} {
		sets = []PodSet{{Count: 1, Profile: capacity.Profile{Resources: capacity.Resources{"cpu": cpu}}}}
		want, got := plain.Place(sets), index.For(indexed, sets).Place(sets)
		if !slices.Equal(got.Nodes, want.Nodes) {
			t.Errorf("a pod with %d cpu is placed on %v, expected %v", cpu, got.Nodes, want.Nodes)
		}
	}
	if left := len(index.For(indexed, sets).nodes); left != 0 {
		t.Errorf("%d full nodes are still looked at", left)
	}
}
