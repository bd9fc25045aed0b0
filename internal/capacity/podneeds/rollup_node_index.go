package podneeds

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// nodeIndex finds the nodes that could run a pod if they were empty. Each of thousands of local volumes names another node, so it does
// not try all nodes.
type nodeIndex struct {
	all []*emptyNode
	// byLabel has the nodes by key and value. A key is added when it is first needed.
	byLabel map[string]map[string][]*emptyNode
}

// emptyNode is a node without its pods and its state.
type emptyNode struct {
	*node
	// size is nil until it is first needed. So are lastingTaints, which leave out those of a state such as a cordon.
	size          capacity.Resources
	lastingTaints []corev1.Taint
	// taken: the index has returned it, and does not do so again.
	taken bool
}

func newNodeIndex(nodes map[string]*node, includes func(*node) bool) *nodeIndex {
	x := &nodeIndex{byLabel: map[string]map[string][]*emptyNode{}}
	for _, n := range nodes {
		if n.known && includes(n) {
			x.all = append(x.all, &emptyNode{node: n})
		}
	}
	return x
}

// canRun reports whether one of the nodes can run a pod.
func (x *nodeIndex) canRun(p *Profile) bool {
	return slices.ContainsFunc(p.Sets(), func(set []capacity.Requirement) bool {
		return slices.ContainsFunc(x.thatMayMeet(set), func(n *emptyNode) bool { return n.canRun(p, set) })
	})
}

// take returns the nodes that can run a pod, without those that an earlier call has returned.
func (x *nodeIndex) take(p *Profile) (nodes []*node) {
	for _, set := range p.Sets() {
		for _, n := range x.thatMayMeet(set) {
			if !n.taken && n.canRun(p, set) {
				n.taken = true
				nodes = append(nodes, n.node)
			}
		}
	}
	return nodes
}

// thatMayMeet returns the nodes that meet the most selective of the requirements for a single value, or all nodes.
func (x *nodeIndex) thatMayMeet(set []capacity.Requirement) []*emptyNode {
	fewest := x.all
	for _, r := range set {
		if r.Operator != capacity.OperatorIn || len(r.Values) != 1 {
			continue
		}
		if nodes := x.byValue(r.Key)[r.Values[0]]; len(nodes) < len(fewest) {
			fewest = nodes
		}
	}
	return fewest
}

func (x *nodeIndex) byValue(key string) map[string][]*emptyNode {
	if x.byLabel[key] == nil {
		x.byLabel[key] = map[string][]*emptyNode{}
		for _, n := range x.all {
			value := n.labelsFor(key)[key]
			x.byLabel[key][value] = append(x.byLabel[key][value], n)
		}
	}
	return x.byLabel[key]
}

// canRun reports whether the node can run a pod by one of the pod's sets of requirements.
func (n *emptyNode) canRun(p *Profile, set []capacity.Requirement) bool {
	if slices.ContainsFunc(set, func(r capacity.Requirement) bool { return !r.Matches(n.labelsFor(r.Key)) }) {
		return false
	}
	if n.size == nil {
		n.size = capacity.ResourcesOf(n.allocatable)
		n.lastingTaints = withoutStateTaints(n.taints)
	}
	return Tolerates(p.Tolerations, n.lastingTaints) && p.Resources.Fits(n.size)
}

// labelsFor returns the labels that a requirement with this key is compared with. A node affinity can also select the node's name.
func (n *node) labelsFor(key string) map[string]string {
	if key == fieldNodeName {
		return map[string]string{fieldNodeName: n.name}
	}
	return n.labels
}
