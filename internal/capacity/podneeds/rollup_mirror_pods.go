package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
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

// maxOlderSizes bounds the sizes of one static pod that get rows besides its newest size.
const maxOlderSizes = 3

// staticPod is a static pod with its mirror pods, the one on the newest node first.
type staticPod struct {
	// name is that of the mirror pods without the name of their node.
	name    types.NamespacedName
	mirrors []*pod
}

func nodesOf(pods []*pod) []*node {
	nodes := make([]*node, len(pods))
	for i, p := range pods {
		nodes[i] = p.node
	}
	return nodes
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
		selector, score := selectorFor(nodesOf(p.mirrors), examples.UnsortedList())
		if score > 0 && (managed || selector == nil) {
			x.rows = append(x.rows, x.rowsOf(p, selector)...)
		}
	}
	x.rows = atMost(maxStaticPods, slices.DeleteFunc(x.rows, func(row Daemon) bool { return row.Check() != nil }))
	return x.rows
}

// rowsOf returns the rows of a static pod for the selected nodes. These reserve its newest size, unless a label tells the nodes with another
// size apart, as with node pools.
func (x *mirrorPods) rowsOf(p *staticPod, selector [][]capacity.Requirement) (rows []Daemon) {
	newest := p.mirrors[0]
	var older []string
	bySize := map[string][]*pod{}
	for _, mirror := range p.mirrors {
		size := x.sizes[mirror]
		if bySize[size] == nil && size != x.sizes[newest] {
			older = append(older, size)
		}
		bySize[size] = append(bySize[size], mirror)
	}
	for _, size := range atMost(maxOlderSizes, older) {
		own, score := selectorFor(nodesOf(bySize[size]), nodesOf(p.mirrors))
		if own == nil || int(score) < len(bySize[size]) {
			continue
		}
		rule := own[0][0]
		rows = append(rows, staticPodRow(bySize[size][0], narrowed(selector, rule)))
		selector = narrowed(selector, opposite(rule))
	}
	return append(rows, staticPodRow(newest, selector))
}

// staticPodRow returns a row that is only Expected: its nodes are inferred, so it must not make a need impossible.
func staticPodRow(mirror *pod, selector [][]capacity.Requirement) Daemon {
	return Daemon{Resources: mirror.takes.Resources, AntiAffinity: mirror.takes.AntiAffinity, NodeAffinity: selector, Expected: true,
		Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}
}

// narrowed returns a selector of the nodes that also meet the rule.
func narrowed(selector [][]capacity.Requirement, rule capacity.Requirement) (out [][]capacity.Requirement) {
	if selector == nil {
		return [][]capacity.Requirement{{rule}}
	}
	for _, set := range selector {
		out = append(out, append(slices.Clone(set), rule))
	}
	return out
}

// opposite negates a requirement with the operator In or NotIn.
func opposite(rule capacity.Requirement) capacity.Requirement {
	if rule.Operator == capacity.OperatorIn {
		rule.Operator = capacity.OperatorNotIn
	} else {
		rule.Operator = capacity.OperatorIn
	}
	return rule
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
	found := map[types.NamespacedName]*staticPod{}
	for p := range x.sizes {
		if nodes.Has(p.node) {
			name := types.NamespacedName{Namespace: p.key.Namespace, Name: strings.TrimSuffix(p.key.Name, "-"+p.node.name)}
			static := entryOf(found, name, staticPod{name: name})
			static.mirrors = append(static.mirrors, p)
		}
	}
	for _, static := range found {
		slices.SortFunc(static.mirrors, func(a, b *pod) int {
			return cmp.Or(b.node.created.Compare(a.node.created), cmp.Compare(b.node.name, a.node.name))
		})
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *staticPod) int {
		return cmp.Or(len(b.mirrors)-len(a.mirrors), compareNames(a.name, b.name))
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

// share is how many of some nodes have a pod.
type share struct{ with, all int32 }

// nearlyAll allows for exceptions, such as a node that has become Ready just before its mirror pod appears.
func (s share) nearlyAll() bool { return 4*s.with >= 3*s.all }

// score is what it is worth to select the nodes. A node without the pod counts against that, as the row takes room from the pods that run there.
func (s share) score() int32 { return s.with - (s.all - s.with) }

// selectorFor returns the ORed sets that best tell some nodes from the other examples, and their score. nil selects all nodes. The score is 0
// if nothing describes the nodes, and their number if exactly they are selected.
//
// Of equal scores, the label with the fewest values wins, such as that of a node pool: it also holds for instance types that have no node yet.
func selectorFor(with, examples []*node) (selector [][]capacity.Requirement, best int32) {
	total := share{with: int32(len(with)), all: int32(len(examples))}
	if total.nearlyAll() {
		best = total.score()
	}
	if total.with == total.all {
		return nil, best
	}
	own := countLabels(with)
	all := countLabels(examples)
	var fewestValues int
	for _, key := range slices.Sorted(maps.Keys(all)) {
		rule, score := requirementFor(key, own[key], all[key], total)
		order := cmp.Or(cmp.Compare(score, best), cmp.Compare(fewestValues, len(all[key])))
		if len(rule.Values) == 0 || order < 0 {
			continue
		}
		if order > 0 {
			selector = nil
			best = score
			fewestValues = len(all[key])
		}
		selector = append(selector, []capacity.Requirement{rule})
	}
	return atMost(maxAlternatives, selector), best
}

// requirementFor is selectorFor with one label. own counts the values of the nodes with the pod, and all those of all examples. A value that
// no node has yet counts like most nodes.
func requirementFor(key string, own, all counter[string], total share) (rule capacity.Requirement, score int32) {
	var having, lacking []string
	unlabelled := total
	for _, value := range slices.Sorted(maps.Keys(all)) {
		nodes := share{with: own[value], all: all[value]}
		unlabelled.all -= nodes.all
		unlabelled.with -= nodes.with
		if nodes.nearlyAll() {
			having = append(having, value)
			score += nodes.score()
		} else {
			lacking = append(lacking, value)
		}
	}
	if unlabelled.nearlyAll() && (unlabelled.all > 0 || 2*score > total.all) {
		return capacity.Requirement{Key: key, Operator: capacity.OperatorNotIn, Values: lacking}, score + unlabelled.score()
	}
	return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: having}, score
}
