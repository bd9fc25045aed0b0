package capacity

import (
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// anchor is a label by which selectors and pods find each other. An empty namespace stands for all namespaces, and an empty key for all
// labels.
type anchor struct{ namespace, key, value string }

// anchorsOf yields all anchors that a pod has.
func anchorsOf(namespace string, podLabels map[string]string) iter.Seq[anchor] {
	return func(yield func(anchor) bool) {
		both := func(key, value string) bool {
			return yield(anchor{"", key, value}) && (namespace == "" || yield(anchor{namespace, key, value}))
		}
		if !both("", "") {
			return
		}
		for key, value := range podLabels {
			if key != "" && !both(key, value) {
				return
			}
		}
	}
}

// selectorIndex finds the few selectors that may select a pod, as there may be as many selectors as pods.
type selectorIndex[T comparable] map[anchor][]T

// add stores an item under the rarest label that its selector requires. It returns the anchors: each selected pod has exactly one of them.
func (x selectorIndex[T]) add(item T, s podSelector) []anchor {
	var namespace string
	for _, c := range s.clauses {
		if c.byLabels == nil && len(c.namespaces) == 1 {
			namespace = c.namespaces[0]
		}
	}
	var best []anchor
	var fewest int
	for _, c := range s.clauses {
		reqs, selectable := c.pods.Requirements()
		if !selectable {
			return nil
		}
		for _, r := range reqs {
			if r.Operator() != selection.Equals && r.Operator() != selection.In {
				continue
			}
			var anchors []anchor
			others := 0
			for _, value := range sortedUnique(r.ValuesUnsorted()) {
				a := anchor{namespace, r.Key(), value}
				anchors, others = append(anchors, a), others+len(x[a])
			}
			if best == nil || others < fewest {
				best, fewest = anchors, others
			}
		}
	}
	if best == nil {
		best = []anchor{{namespace: namespace}}
	}
	for _, a := range best {
		x[a] = append(x[a], item)
	}
	return best
}

// remove undoes add.
func (x selectorIndex[T]) remove(item T, anchors []anchor) {
	for _, a := range anchors {
		if x[a] = slices.DeleteFunc(x[a], func(other T) bool { return other == item }); len(x[a]) == 0 {
			delete(x, a)
		}
	}
}

// candidates yields each item whose selector may select the pod, once.
func (x selectorIndex[T]) candidates(namespace string, podLabels map[string]string) iter.Seq[T] {
	return func(yield func(T) bool) {
		if len(x) == 0 {
			return
		}
		for a := range anchorsOf(namespace, podLabels) {
			for _, item := range x[a] {
				if !yield(item) {
					return
				}
			}
		}
	}
}

// podIndex finds the pods with an anchor. It indexes a label key only after it was asked for it, so it costs nothing in a cluster
// without rules between pods.
type podIndex struct {
	all     map[types.NamespacedName]*pod // shared with the Rollup
	indexed sets.Set[anchorKind]
	pods    map[anchor]sets.Set[*pod]
}

type anchorKind struct {
	key           string
	allNamespaces bool
}

func (a anchor) kind() anchorKind { return anchorKind{a.key, a.namespace == ""} }

// with returns the pods that have the anchor. The first call for a label key reads all pods.
func (x *podIndex) with(a anchor) sets.Set[*pod] {
	if !x.indexed.Has(a.kind()) {
		x.indexed.Insert(a.kind())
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
	for a := range anchorsOf(p.key.Namespace, p.labels) {
		if x.indexed.Has(a.kind()) {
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
	for a := range anchorsOf(p.key.Namespace, p.labels) {
		if x.pods[a].Delete(p).Len() == 0 {
			delete(x.pods, a)
		}
	}
}
