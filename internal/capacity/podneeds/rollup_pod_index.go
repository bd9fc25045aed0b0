package podneeds

import (
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podset"
)

// podIndex finds the pods with an anchor. It indexes a label key only after it was asked for it, so it costs nothing in a cluster
// without rules between pods.
type podIndex struct {
	all     map[types.NamespacedName]*pod // shared with the Rollup
	indexed sets.Set[anchorKind]
	pods    map[podset.Anchor]sets.Set[*pod]
}

type anchorKind struct {
	key           string
	allNamespaces bool
}

func kindOf(a podset.Anchor) anchorKind {
	return anchorKind{key: a.Key, allNamespaces: a.Namespace == ""}
}

// with returns the pods that have the anchor. The first call for a label key reads all pods.
func (x *podIndex) with(a podset.Anchor) sets.Set[*pod] {
	if !x.indexed.Has(kindOf(a)) {
		x.indexed.Insert(kindOf(a))
		for _, p := range x.all {
			x.add(p)
		}
	}
	return x.pods[a]
}

func (x *podIndex) add(p *pod) {
	if len(x.indexed) == 0 {
		return
	}
	for a := range podset.AnchorsOf(p.key.Namespace, p.labels) {
		if x.indexed.Has(kindOf(a)) {
			if x.pods[a] == nil {
				x.pods[a] = sets.Set[*pod]{}
			}
			x.pods[a].Insert(p)
		}
	}
}

func (x *podIndex) remove(p *pod) {
	if len(x.pods) == 0 {
		return
	}
	for a := range podset.AnchorsOf(p.key.Namespace, p.labels) {
		if x.pods[a].Delete(p).Len() == 0 {
			delete(x.pods, a)
		}
	}
}
