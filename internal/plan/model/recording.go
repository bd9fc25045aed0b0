package model

import "slices"

// Recording has the changes that a simulation has made to a placement.
type Recording struct {
	changes []Change
	// nodes and limitsLeft are those fields of the placement at the end of the simulation.
	nodes      []*Node
	limitsLeft []float64
	// order has the needs of each changed node, in the order of its pod counts at the end of the simulation. That order breaks ties.
	order map[*Node][]*Need
}

// Simulate is like DryRun, but returns the changes that it has undone.
func (p *Placement) Simulate(simulation func()) (r Recording) {
	p.DryRun(func() {
		simulation()
		r = Recording{
			changes:    slices.Clone(p.ChangesOfTry()),
			nodes:      slices.Clone(p.Nodes),
			limitsLeft: slices.Clone(p.LimitsLeft),
			order:      map[*Node][]*Need{},
		}
		for _, c := range r.changes {
			if c.Pods != 0 && r.order[c.Node] == nil {
				r.order[c.Node] = c.Node.needs()
			}
		}
	})
	return r
}

// Replay makes the changes of a simulation again. The placement must not have changed since the simulation. Try can undo a replay.
func (p *Placement) Replay(r Recording) {
	for _, c := range r.changes {
		p.apply(c, 1)
		p.record(c)
	}
	p.Nodes = slices.Clone(r.nodes)
	copy(p.LimitsLeft, r.limitsLeft)
	position := make([]int, len(p.Needs))
	for node, needs := range r.order {
		for i, need := range needs {
			position[need.Index] = i
		}
		slices.SortFunc(node.PodCounts, func(a, b PodCount) int { return position[a.Need.Index] - position[b.Need.Index] })
	}
}

// needs returns the needs that have pods on the node, in the order of its pod counts.
func (node *Node) needs() []*Need {
	needs := make([]*Need, len(node.PodCounts))
	for i, count := range node.PodCounts {
		needs[i] = count.Need
	}
	return needs
}
