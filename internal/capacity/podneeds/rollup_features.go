package podneeds

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-helpers/nodedeclaredfeatures/features"
	"k8s.io/component-helpers/nodedeclaredfeatures/types"

	"github.com/drover-sh/drover/internal/base/maputil"
)

// FeaturesOf returns what a node has to have in status.declaredFeatures for the scheduler to bind the pod there. It is empty for most pods.
func FeaturesOf(spec *corev1.PodSpec) (names []string) {
	pod := &types.PodInfo{Spec: spec}
	for _, feature := range features.AllFeatures {
		if feature.InferForScheduling(pod) {
			names = append(names, feature.Name())
		}
	}
	return names
}

// setFeatures updates the features that a pod needs.
func (r *Rollup) setFeatures(p *pod, names []string) {
	if slices.Equal(r.features[p], names) {
		return
	}
	r.version++
	if len(names) == 0 {
		delete(r.features, p)
	} else {
		r.features[p] = names
	}
}

// lackingFeatures returns, for each row, the domains by host name of the nodes that lack a feature for its pods.
//
// It lists only nodes that are no newer than one with the feature. If new nodes lacked it, too, each would be followed by another launch.
// And if no node declares a feature, the scheduler may not compare features at all.
func (r *Rollup) lackingFeatures() (lacking map[*row][]string) {
	needed := map[*row]sets.Set[string]{}
	for p, names := range r.features {
		if w := p.countedIn(); w != nil {
			needed[w] = needed[w].Union(sets.New(names...))
		}
	}
	if len(needed) == 0 {
		return nil
	}
	newest := map[string]time.Time{}
	for _, n := range r.nodes {
		for _, name := range n.features {
			if last, seen := newest[name]; n.known && (!seen || n.created.After(last)) {
				newest[name] = n.created
			}
		}
	}
	for w, names := range needed {
		for _, n := range r.nodes {
			// Other pods with the same profile may need no feature.
			if domain, ok := n.domain(corev1.LabelHostname); ok && n.lacksAny(names, newest) && !n.runs(w) {
				maputil.Put(&lacking, w, append(lacking[w], domain))
			}
		}
	}
	return lacking
}

// lacksAny reports whether the node lacks one of the features, and is no newer than the newest node that has it.
func (n *node) lacksAny(names sets.Set[string], newest map[string]time.Time) bool {
	for name := range names {
		if last, declared := newest[name]; declared && !n.created.After(last) && !slices.Contains(n.features, name) {
			return true
		}
	}
	return false
}

// runs reports whether a pod of the row is bound to the node.
func (n *node) runs(w *row) bool {
	for _, p := range n.pods {
		if p.countedIn() == w {
			return true
		}
	}
	return false
}
