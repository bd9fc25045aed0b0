package timeline

import (
	"cmp"
	"slices"
	"sort"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file spares a search the nodes that are of no use to its pods.

// suited says when a node has room for a pod of some kind, if nothing is booked.
type suited struct {
	// firstState is the number of states if none has room.
	firstState int
	whenEmpty  bool
}

// suitedFor returns an entry for each node.
func (t *Timeline) suitedFor(sets []nodefit.PodSet) []suited {
	if len(t.nodes) == 0 {
		return nil
	}
	kind := nodefit.KindOf(sets)
	known := t.suited[kind]
	suits := nodefit.Suiting(sets)
	for _, n := range t.nodes[len(known):] {
		known = append(known, suited{
			firstState: sort.Search(len(n.States), func(i int) bool { return suits(&n.States[i].Node) }),
			whenEmpty:  suits(cmp.Or(n.Empty, &n.States[len(n.States)-1].Node)),
		})
	}
	t.suited[kind] = known
	return known
}

type request struct {
	name   corev1.ResourceName
	amount int64
}

// leastOf returns what each of the pods requests at least. It returns nothing for pods with rules about other pods, as these count on full
// nodes, too.
func leastOf(sets []nodefit.PodSet) (least []request) {
	hasRules := func(set nodefit.PodSet) bool { return set.Spread != nil || len(set.Profile.AntiAffinity) > 0 }
	if len(sets) == 0 || slices.ContainsFunc(sets, hasRules) {
		return nil
	}
	for name, amount := range sets[0].Profile.Resources {
		for i := range sets {
			amount = min(amount, sets[i].Profile.Resources[name])
		}
		if amount > 0 {
			least = append(least, request{name: name, amount: amount})
		}
	}
	return least
}

// isFull reports whether the booked pods leave too little of a state of the node. That is much cheaper than a copy of the node with them.
func (n *node) isFull(state *fit.Node, at time.Time, least []request) bool {
	if state.Devices != nil { // they may provide a resource
		return false
	}
	return slices.ContainsFunc(least, func(r request) bool {
		free := state.Free[r.name]
		for i := range n.taken {
			if p := &n.taken[i]; p.runsAt(at) {
				free -= p.pod.Resources[r.name] * int64(p.pods)
			}
		}
		return free < r.amount
	})
}
