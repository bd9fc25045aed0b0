package podneeds

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// nodeIndex finds the nodes that can run a pod. Each of thousands of local volumes names another node, so it does not try all nodes.
type nodeIndex struct {
	all []*node
	// byLabel has the nodes by key and value. A key is added when it is first needed.
	byLabel map[string]map[string][]*node
}

func newNodeIndex(nodes map[string]*node) *nodeIndex {
	x := &nodeIndex{byLabel: map[string]map[string][]*node{}}
	for _, n := range nodes {
		if n.known {
			x.all = append(x.all, n)
		}
	}
	return x
}

// staticNodesIfPinned returns the nodes that could run a pod if they were empty. It returns none if a machine is among them.
func (x *nodeIndex) staticNodesIfPinned(p *Profile) (static []*node) {
	for _, set := range p.Sets() {
		for _, n := range x.thatMayMeet(set) {
			if !n.meets(set) || !Tolerates(p.Tolerations, n.lastingTaints()) || !p.Resources.Fits(capacity.ResourcesOf(n.allocatable)) {
				continue
			}
			if n.managed() {
				return nil
			}
			static = append(static, n)
		}
	}
	return static
}

// thatMayMeet returns the nodes that meet the most selective of the requirements with the operator In, or all nodes.
func (x *nodeIndex) thatMayMeet(set []capacity.Requirement) []*node {
	fewest := x.all
	for _, r := range set {
		if r.Operator != capacity.OperatorIn {
			continue
		}
		var nodes []*node
		for _, value := range r.Values {
			nodes = append(nodes, x.byValue(r.Key)[value]...)
		}
		if len(nodes) < len(fewest) {
			fewest = nodes
		}
	}
	return fewest
}

func (x *nodeIndex) byValue(key string) map[string][]*node {
	if x.byLabel[key] == nil {
		x.byLabel[key] = map[string][]*node{}
		for _, n := range x.all {
			value := n.labelsFor(key)[key]
			x.byLabel[key][value] = append(x.byLabel[key][value], n)
		}
	}
	return x.byLabel[key]
}

// labelsFor returns the labels that a requirement with this key is compared with. A node affinity can also select the node's name.
func (n *node) labelsFor(key string) map[string]string {
	if key == fieldNodeName {
		return map[string]string{fieldNodeName: n.name}
	}
	return n.labels
}

func (n *node) meets(set []capacity.Requirement) bool {
	return !slices.ContainsFunc(set, func(r capacity.Requirement) bool { return !r.Matches(n.labelsFor(r.Key)) })
}

// lastingTaints returns the node's taints without those of its state, such as a cordon.
func (n *node) lastingTaints() []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(n.taints), func(t corev1.Taint) bool { return slices.Contains(stateTaints, t.Key) })
}
