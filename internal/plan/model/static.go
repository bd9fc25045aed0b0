package model

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A static node is one that the autoscaler does not own. In the model it has only its free room, and costs nothing. It is in Placement.Static, and
// neither in Placement.Nodes nor in the results of NodesWithRoom. So a pass can neither reclaim it nor place pods there by accident.

// AddStatic adds the static nodes. It has to be called after Finish.
func (p *Problem) AddStatic(nodes []podneeds.StaticNode) {
	for i := range nodes {
		n := &nodes[i]
		// Each node has its own class, as its pods differ. The class has no DaemonSets: their pods are not part of the free room.
		class := &Class{Labels: n.Labels, Taints: n.Taints, zone: n.Labels[corev1.LabelTopologyZone], matches: make([]Match, len(p.Needs))}
		for _, need := range p.Needs {
			// The scheduler has found no room for a pending pod, so the node must not be its place. Headroom is kept on machines.
			if need.Pending+need.Headroom > 0 {
				class.matches[need.Index] = Withheld
			}
		}
		for _, id := range n.Refuses {
			if need := p.ByID[id]; need != nil {
				class.matches[need.Index] = Withheld
			}
		}
		free := p.Space.Capacity(n.Free)
		p.static = append(p.static, NodeSpec{
			Machine: &Machine{Index: -1, ID: n.ID, Labels: n.Labels, State: StateStatic},
			Zone:    p.ZoneOf(n.Labels),
			Shape:   &Shape{Class: class, Key: n.ID, Capacity: free, Room: free, certain: free},
		})
	}
}

func (p *Placement) addStatic() {
	for _, n := range p.static {
		node := &Node{NodeSpec: n, Free: slices.Clone(n.Shape.Room), inPlacement: true}
		p.index.register(node)
		p.Static = append(p.Static, node)
	}
}
