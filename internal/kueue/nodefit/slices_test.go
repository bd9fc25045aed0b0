package nodefit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestEachSliceIsPlacedInOneDomain(t *testing.T) {
	inRacks := func(size int32) []Slice { return []Slice{{Key: "rack", Size: size}} }
	for name, c := range map[string]struct {
		racks  map[string]int // nodes by zone/rack; each has room for one pod
		count  int32
		key    string
		slices []Slice

		placed int32
		domain string
	}{
		"a rack for each":           {racks: map[string]int{"a/1": 4, "b/2": 4}, count: 8, slices: inRacks(4), placed: 8},
		"two slices share a rack":   {racks: map[string]int{"a/1": 3, "a/2": 8}, count: 8, slices: inRacks(4), placed: 8},
		"enough nodes, small racks": {racks: map[string]int{"a/1": 5, "a/2": 3, "a/3": 3}, count: 8, slices: inRacks(4), placed: 4},
		"a smaller last slice":      {racks: map[string]int{"a/1": 2, "a/2": 4}, count: 6, slices: inRacks(4), placed: 6},
		"racks in different zones":  {racks: map[string]int{"a/1": 4, "b/2": 4}, count: 8, key: "zone", slices: inRacks(4), placed: 4},
		"the zone with whole racks": {
			racks: map[string]int{"a/1": 5, "a/2": 3, "b/3": 4, "b/4": 4}, count: 8, key: "zone", slices: inRacks(4), placed: 8, domain: "b",
		},
		"two layers": {
			racks: map[string]int{"a/1": 2, "a/2": 2, "b/3": 3, "b/4": 1, "c/5": 4}, count: 8,
			slices: []Slice{{Key: "zone", Size: 4}, {Key: "rack", Size: 2}}, placed: 8,
		},
		"two layers, and the inner one does not fit": {
			racks: map[string]int{"a/1": 2, "a/2": 2, "b/3": 3, "b/4": 1}, count: 8,
			slices: []Slice{{Key: "zone", Size: 4}, {Key: "rack", Size: 2}}, placed: 4,
		},
		"no node has the label": {racks: map[string]int{"a/1": 8}, count: 8, slices: []Slice{{Key: "block", Size: 4}}},
	} {
		var nodes []fit.Node
		for rack, count := range c.racks {
			zone, _, _ := strings.Cut(rack, "/")
			for i := range count {
				nodes = append(nodes, fit.Node{Name: fmt.Sprint(rack, "-", i), Labels: map[string]string{"zone": zone, "rack": rack},
					Free: capacity.Resources{"cpu": 1000, "pods": 10}})
			}
		}
		r := New(nodes)
		pod := podneeds.Profile{Resources: capacity.Resources{"cpu": 1000}}
		set := PodSet{Profile: pod, Count: c.count, Slices: c.slices}
		set.Profile.Group = &podneeds.Group{Name: "g", TopologyKey: c.key}
		p := r.Place([]PodSet{set})
		if p.Placed != c.placed || p.Domain != c.domain {
			t.Errorf("%s: %d pods are placed in domain %q, expected %d in %q", name, p.Placed, p.Domain, c.placed, c.domain)
		}
		p.GiveBack()
		if all := r.Place([]PodSet{{Profile: pod, Count: int32(len(nodes))}}); !all.Complete() {
			t.Errorf("%s: afterwards, %d of %d nodes are free", name, all.Placed, len(nodes))
		}
	}
}
