package dispatch

import (
	"cmp"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// launchedFor returns the pools with the labels that their nodes have if they are launched for the pods.
func launchedFor(sets []nodefit.PodSet, pools []*pool) []*pool {
	var needs []podneeds.Need
	for i := range sets {
		needs = append(needs, podneeds.Need{Profile: sets[i].Profile})
	}
	keys := nodelabels.KeysOf(needs, nil)
	out := slices.Clone(pools)
	for i, from := range pools {
		if len(keys)+len(from.choices) == 0 {
			continue
		}
		own := *from
		out[i] = &own
		own.node.Labels = keys.Node(from.node.Labels)
		for j := range sets {
			own.node.Labels = choose(own.node.Labels, from.choices, &sets[j].Profile)
		}
	}
	return out
}

func choose(node map[string]string, open []capacity.Requirement, p *podneeds.Profile) map[string]string {
	if !p.MatchesLabels(node) {
		for _, wanted := range p.Sets() {
			if chosen, found := nodelabels.For(node, open, wanted); found {
				return labels.Merge(node, chosen)
			}
		}
	}
	return node
}

// maxUnknownPools is how many pools with an unknown stock are tried for a pod set. A cloud has thousands, and the worker chooses among all anyway.
const maxUnknownPools = 32

// shortlist removes the pools with an unknown stock that are not among the best ones for any set.
func shortlist(sets []nodefit.PodSet, pools []*pool, stock func(*pool) int32) []*pool {
	if len(pools) <= maxUnknownPools {
		return pools
	}
	type rated struct {
		*pool
		short bool
		price float64
	}
	kept := map[*pool]bool{}
	for i := range sets {
		var all []rated
		for _, from := range pools {
			if each := roomFor([]fit.Node{from.node}, &sets[i]); from.unknown && each > 0 {
				nodes := math.Ceil(float64(sets[i].Count) / float64(each))
				all = append(all, rated{pool: from, short: nodes > float64(stock(from)), price: nodes * from.cost})
			}
		}
		slices.SortStableFunc(all, func(a, b rated) int {
			return cmp.Or(podneeds.CompareBools(a.short, b.short), cmp.Compare(a.start, b.start), cmp.Compare(a.price, b.price))
		})
		for _, r := range all[:min(len(all), maxUnknownPools)] {
			kept[r.pool] = true
		}
	}
	return slices.DeleteFunc(pools, func(from *pool) bool { return from.unknown && !kept[from] })
}
