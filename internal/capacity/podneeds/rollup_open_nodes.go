package podneeds

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
)

// openNodes records the order in which nodes have become usable for pods.
type openNodes struct {
	// clock counts the times that a node was added, has lost a taint, or has gained a resource.
	clock  uint64
	byName map[string]*openNode
	// tainted has the nodes with taints.
	tainted sets.Set[*openNode]
	// usable caches the results of countUsable until a node changes.
	usable map[*row]int32
}

// openNode is a node that exists. Its times are values of openNodes.clock.
type openNode struct {
	name    string
	addedAt uint64
	// taints includes a cordon.
	taints      []corev1.Taint
	allocatable corev1.ResourceList
	// openings are sorted by time. They have the last one of each taint and resource.
	openings []opening
}

// opening is a taint that a node has lost, or else a resource that it has gained.
type opening struct {
	at       uint64
	taint    corev1.Taint
	resource corev1.ResourceName
}

func newOpenNodes() openNodes {
	return openNodes{byName: map[string]*openNode{}, tainted: sets.New[*openNode](), usable: map[*row]int32{}}
}

// set takes the new state of a node, and reports whether that may change which pods can use it.
func (o *openNodes) set(n *node) (changed bool) {
	last := o.byName[n.name]
	if !n.known {
		o.tainted.Delete(last)
		delete(o.byName, n.name)
		clear(o.usable)
		return last != nil
	}
	taints := n.taints
	if n.cordoned {
		taints = append(slices.Clone(taints), corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
	}
	before := o.clock
	if last == nil {
		o.clock++
		last = &openNode{name: n.name, addedAt: o.clock}
		o.byName[n.name] = last
	} else {
		o.recordOpenings(last, taints, n.allocatable)
	}
	changed = o.clock > before || !slices.EqualFunc(last.taints, taints, sameTaint)
	last.taints = taints
	last.allocatable = n.allocatable
	o.tainted.Delete(last)
	if len(taints) > 0 {
		o.tainted.Insert(last)
	}
	if changed {
		clear(o.usable)
	}
	return changed
}

func (o *openNodes) recordOpenings(n *openNode, taints []corev1.Taint, allocatable corev1.ResourceList) {
	var added []opening
	for _, taint := range n.taints {
		if !slices.ContainsFunc(taints, func(kept corev1.Taint) bool { return sameTaint(kept, taint) }) {
			added = append(added, opening{taint: taint})
		}
	}
	for name, amount := range allocatable {
		if last := n.allocatable[name]; last.IsZero() && !amount.IsZero() {
			added = append(added, opening{resource: name})
		}
	}
	if len(added) > 0 {
		o.clock++
	}
	for _, next := range added {
		next.at = o.clock
		n.openings = slices.DeleteFunc(n.openings, func(old opening) bool { return old.resource == next.resource && old.taint.MatchTaint(&next.taint) })
		n.openings = append(n.openings, next)
	}
}

// countUsable returns how many nodes have only taints that the pods of a row tolerate. The row may be nil.
func (o *openNodes) countUsable(w *row, tolerations []corev1.Toleration) int32 {
	usable, cached := o.usable[w]
	if cached && w != nil {
		return usable
	}
	usable = int32(len(o.byName))
	for n := range o.tainted {
		if !Tolerates(tolerations, n.taints) {
			usable--
		}
	}
	if len(o.usable) >= maxCachedRows {
		clear(o.usable)
	}
	o.usable[w] = usable
	return usable
}

// maxCachedRows bounds openNodes.usable in a cluster whose nodes never change.
const maxCachedRows = 1024

// newestFirst sorts the nodes by their last opening.
func (o *openNodes) newestFirst() []*openNode {
	return slices.SortedFunc(maps.Values(o.byName), func(a, b *openNode) int { return cmp.Compare(b.lastOpenedAt(), a.lastOpenedAt()) })
}

func (n *openNode) lastOpenedAt() uint64 {
	if len(n.openings) == 0 {
		return n.addedAt
	}
	return n.openings[len(n.openings)-1].at
}

// usableSince returns the time of the last opening that matters to a pod.
func (n *openNode) usableSince(tolerations []corev1.Toleration, requests capacity.Resources) uint64 {
	for _, o := range slices.Backward(n.openings) {
		wasUntolerated := o.resource == "" && !Tolerates(tolerations, []corev1.Taint{o.taint})
		if wasUntolerated || requests[o.resource] > 0 {
			return o.at
		}
	}
	return n.addedAt
}
