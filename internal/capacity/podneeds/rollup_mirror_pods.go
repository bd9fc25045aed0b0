package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// A kubelet starts static pods from its own files, such as kube-proxy on GKE, kOps and RKE2. No object says on which nodes they run. So the
// roll-up infers that from their mirror pods, and reports each static pod as a Daemon.

// maxStaticPods bounds these rows. The pods on most nodes come first.
const maxStaticPods = 16

// controlPlaneLabels mark the nodes whose static pods say nothing about workers.
var controlPlaneLabels = []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master", "node-role.kubernetes.io/etcd"}

// mirrorPods is the part of a Rollup that knows what new nodes have to reserve for static pods.
type mirrorPods struct {
	// sizes has the ID of what each mirror pod takes of its node.
	sizes map[*pod]string
	// rows is the last result of Rollup.staticPodRows. It is valid while current is set.
	rows    []Daemon
	current bool
	version uint64
}

// set updates a pod. isMirror is false for one that is deleted.
func (x *mirrorPods) set(p *pod, isMirror bool) {
	size := ""
	if isMirror && p.takes != nil && !p.terminal && !p.terminating {
		size = p.takes.id()
	}
	if size == x.sizes[p] {
		return
	}
	x.sizes[p] = size
	x.invalidate()
	if size == "" {
		delete(x.sizes, p)
	}
}

// invalidate is called when a mirror pod changes, or the labels or the readiness of a node.
func (x *mirrorPods) invalidate() {
	if len(x.sizes) > 0 {
		x.current = false
		x.version++
	}
}

// staticPod is a static pod with the nodes that run it. Pods of the same size count as the same, as their names differ on each node.
type staticPod struct {
	size string
	// number tells the pods of one node with that size apart.
	number int
	takes  *Profile
	nodes  []*node
}

// staticPodRows returns what new nodes reserve for static pods. The caller must not modify the result.
func (r *Rollup) staticPodRows() []Daemon {
	x := &r.mirrorPods
	if len(x.sizes) == 0 {
		return nil
	}
	if x.current {
		return x.rows
	}
	examples, managed := exampleNodes(r.nodes)
	x.current = true
	x.rows = nil
	for _, p := range atMost(maxStaticPods, x.on(examples)) {
		row := Daemon{Resources: p.takes.Resources, AntiAffinity: p.takes.AntiAffinity, Expected: !managed || len(p.nodes) < provenPods,
			Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}
		onAll := len(p.nodes) == len(examples)
		if !onAll && managed {
			row.NodeAffinity = selectorFor(p.nodes, examples)
		}
		if (onAll || row.NodeAffinity != nil) && row.Check() == nil {
			x.rows = append(x.rows, row)
		}
	}
	return x.rows
}

// exampleNodes returns the Ready nodes of the autoscaler. Without any, it returns the other Ready workers.
func exampleNodes(nodes map[string]*node) (examples sets.Set[*node], managed bool) {
	own := sets.New[*node]()
	others := sets.New[*node]()
	for _, n := range nodes {
		hasLabel := func(key string) bool {
			_, has := n.labels[key]
			return has
		}
		switch {
		case !n.known || !n.ready:
		case n.managed():
			own.Insert(n)
		case !slices.ContainsFunc(controlPlaneLabels, hasLabel):
			others.Insert(n)
		}
	}
	if len(own) > 0 {
		return own, true
	}
	return others, false
}

// on returns the static pods of some nodes, those on most nodes first.
func (x *mirrorPods) on(nodes sets.Set[*node]) []*staticPod {
	type onNode struct {
		*node
		size string
	}
	type id struct {
		size   string
		number int
	}
	numbers := map[onNode]int{}
	found := map[id]*staticPod{}
	for p, size := range x.sizes {
		if !nodes.Has(p.node) {
			continue
		}
		at := onNode{node: p.node, size: size}
		numbers[at]++
		static := entryOf(found, id{size: size, number: numbers[at]}, staticPod{size: size, number: numbers[at], takes: p.takes})
		static.nodes = append(static.nodes, p.node)
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *staticPod) int {
		return cmp.Or(len(b.nodes)-len(a.nodes), cmp.Compare(a.size, b.size), a.number-b.number)
	})
}

// labelCounts counts nodes by the key and the value of each label that may describe a kind of node.
type labelCounts map[string]counter[string]

func countLabels(nodes []*node) labelCounts {
	counts := labelCounts{}
	for _, n := range nodes {
		for key, value := range n.labels {
			if counts[key] == nil {
				counts[key] = counter[string]{}
			}
			counts[key].add(value, 1)
		}
	}
	maps.DeleteFunc(counts, func(key string, _ counter[string]) bool { return namesAPlace(key) })
	return counts
}

// namesAPlace reports whether a label says which node it is or where it is, and not what kind of node.
func namesAPlace(key string) bool {
	return key == corev1.LabelHostname || strings.HasPrefix(key, fleetv1alpha1.GroupName+"/") ||
		strings.Contains(key, "topology") || strings.HasPrefix(key, "failure-domain.")
}

// selectorFor returns ORed sets that select as many as possible of some nodes, and none of the other examples; nil if there are none. A row
// that selected a node without the pod would take room from the pods that run there.
//
// The label with the fewest values wins, such as that of a node pool: it also holds for instance types that have no node yet.
func selectorFor(with []*node, examples sets.Set[*node]) (selector [][]capacity.Requirement) {
	own := countLabels(with)
	all := countLabels(examples.UnsortedList())
	var most int32
	var fewestValues int
	for _, key := range slices.Sorted(maps.Keys(all)) {
		rule, selected := requirementFor(key, own[key], all[key], int32(len(with)), int32(len(examples)))
		order := cmp.Or(cmp.Compare(selected, most), cmp.Compare(fewestValues, len(all[key])))
		if selected == 0 || order < 0 {
			continue
		}
		if order > 0 {
			selector = nil
			most = selected
			fewestValues = len(all[key])
		}
		selector = append(selector, []capacity.Requirement{rule})
	}
	return atMost(maxAlternatives, selector)
}

// requirementFor is selectorFor with one label. It also returns how many nodes the requirement selects. own counts the values of the nodes
// with the pod, and all those of all examples. A value that no node has yet counts like most nodes.
func requirementFor(key string, own, all counter[string], with, examples int32) (rule capacity.Requirement, selected int32) {
	var having, lacking []string
	unlabelled := examples
	unlabelledWith := with
	for _, value := range slices.Sorted(maps.Keys(all)) {
		unlabelled -= all[value]
		unlabelledWith -= own[value]
		if own[value] == all[value] {
			having = append(having, value)
			selected += own[value]
		} else {
			lacking = append(lacking, value)
		}
	}
	if unlabelled == unlabelledWith && (unlabelled > 0 || 2*selected > examples) {
		return capacity.Requirement{Key: key, Operator: capacity.OperatorNotIn, Values: lacking}, selected + unlabelled
	}
	return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: having}, selected
}
