package nodefit

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podsetslice"
)

// Slice requires that each Size consecutive pods of a set run in one domain of the node label Key.
type Slice = podsetslice.Slice

// SliceAt returns one of the largest slices of a set, counted from 0. It is a group of its own, and has the smaller slices. The last one
// may have fewer pods.
func SliceAt(set PodSet, n int32) PodSet {
	layer := set.Slices[0]
	whole := set.Profile.Group
	slice := PodSet{Name: set.Name, Profile: set.Profile, Count: min(set.Count-n*layer.Size, layer.Size), Slices: set.Slices[1:]}
	slice.Profile.Group = &podneeds.Group{
		Name: fmt.Sprintf("%s/slice-%d", whole.Name, n), TopologyKey: layer.Key, MinCount: min(whole.MinCount, slice.Count),
	}
	return slice
}

// domainsOf returns the nodes by their value of a label, sorted by value. Nodes without the label belong to no domain.
func domainsOf(nodes []*fit.Node, key string) (values []string, domains map[string][]*fit.Node) {
	domains = map[string][]*fit.Node{}
	for _, n := range nodes {
		if value, labelled := n.Labels[key]; labelled {
			domains[value] = append(domains[value], n)
		}
	}
	return slices.Sorted(maps.Keys(domains)), domains
}

// fillWithSlices is like fill, but keeps each slice in one domain. Sets with slices come first, as they have fewer possible places.
func fillWithSlices(nodes []*fit.Node, sets []PodSet) (shares []Share, placed int32) {
	var plain []PodSet
	for _, set := range sets {
		if len(set.Slices) == 0 {
			plain = append(plain, set)
			continue
		}
		more, pods := fillSlices(nodes, set)
		shares = append(shares, more...)
		placed += pods
	}
	more, pods := fill(nodes, plain)
	return append(shares, more...), placed + pods
}

// fillSlices places as many complete slices of the set as possible. A domain may get several.
func fillSlices(nodes []*fit.Node, set PodSet) (shares []Share, placed int32) {
	layer := set.Slices[0]
	values, domains := domainsOf(nodes, layer.Key)
	// A domain without room for one slice has none for the next, except for a smaller last one. So each size visits each domain once.
	for _, pods := range []int32{set.Count - set.Count%layer.Size, set.Count % layer.Size} {
		slice := PodSet{Name: set.Name, Profile: set.Profile, Count: min(pods, layer.Size), Slices: set.Slices[1:]}
		for left := values; pods > 0 && len(left) > 0; {
			more, n := fillWithSlices(domains[left[0]], []PodSet{slice})
			if n < slice.Count {
				giveBack(more)
				left = left[1:]
				continue
			}
			shares = append(shares, more...)
			placed += n
			pods -= n
		}
	}
	return shares, placed
}
