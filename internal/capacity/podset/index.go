package podset

import (
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/selection"
)

// Anchor is a label by which selectors and pods find each other. An empty namespace stands for all namespaces, and an empty key for all
// labels.
type Anchor struct{ Namespace, Key, Value string }

// AnchorsOf yields all anchors that a pod has.
func AnchorsOf(namespace string, podLabels map[string]string) iter.Seq[Anchor] {
	return func(yield func(Anchor) bool) {
		both := func(key, value string) bool {
			return yield(Anchor{Namespace: "", Key: key, Value: value}) && (namespace == "" || yield(Anchor{Namespace: namespace, Key: key, Value: value}))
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

// Index finds the few selectors that may select a pod, as there may be as many selectors as pods.
type Index[T comparable] map[Anchor][]T

// Add stores an item under the rarest label that its selector requires. It returns the anchors: each selected pod has exactly one of them.
func (x Index[T]) Add(item T, s Selector) []Anchor {
	var namespace string
	for _, c := range s.clauses {
		if c.byLabels == nil && len(c.namespaces) == 1 {
			namespace = c.namespaces[0]
		}
	}
	var best []Anchor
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
			var anchors []Anchor
			others := 0
			for _, value := range sortedUnique(r.ValuesUnsorted()) {
				a := Anchor{Namespace: namespace, Key: r.Key(), Value: value}
				anchors = append(anchors, a)
				others += len(x[a])
			}
			if best == nil || others < fewest {
				best = anchors
				fewest = others
			}
		}
	}
	if best == nil {
		best = []Anchor{{Namespace: namespace}}
	}
	for _, a := range best {
		x[a] = append(x[a], item)
	}
	return best
}

// Remove undoes Add.
func (x Index[T]) Remove(item T, anchors []Anchor) {
	for _, a := range anchors {
		x[a] = slices.DeleteFunc(x[a], func(other T) bool { return other == item })
		if len(x[a]) == 0 {
			delete(x, a)
		}
	}
}

// Candidates yields each item whose selector may select the pod, once.
func (x Index[T]) Candidates(namespace string, podLabels map[string]string) iter.Seq[T] {
	return func(yield func(T) bool) {
		if len(x) == 0 {
			return
		}
		for a := range AnchorsOf(namespace, podLabels) {
			for _, item := range x[a] {
				if !yield(item) {
					return
				}
			}
		}
	}
}
