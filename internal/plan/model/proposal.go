package model

import "slices"

// Proposal is a change of a plan that may turn out invalid, or no better. Each pass that moves pods or replaces nodes describes its change as a
// proposal, and leaves the decision to TryProposal.
type Proposal struct {
	// Removes are the nodes that the proposal removes. They are marked as leaving, and the new ones return to the stock.
	Removes []*Node
	// Pack moves the pods to other places, and reports whether it has found places. It need not undo anything.
	Pack func() bool
	// Better compares the result with the plan before. Without it, any result that Pack finds is better.
	Better func(Outcome) bool
	// Guards verify the result, in their order.
	Guards []Guard
}

// Guard reports whether the result of a proposal keeps a rule. A guard that compares with the earlier plan has to be created before the proposal is applied.
type Guard func(Outcome) bool

// TryProposal applies a proposal, and reports whether it has kept the result. It keeps the result if all pods of the removed nodes have other places,
// the result is better and feasible, and all guards accept it. Pods may get nodes of a lower rank only if more pods get a place. A packer may call
// TryProposal for parts of its own work.
//
// New nodes that were removed stay in Placement.Nodes until DropEmpty is called, so that the indexes of the others do not change.
func (p *Placement) TryProposal(proposal Proposal) bool {
	return p.Try(func() bool {
		had := p.placesOfPodsOn(proposal.Removes)
		for _, node := range proposal.Removes {
			p.markLeaving(node)
		}
		if !proposal.Pack() || slices.ContainsFunc(proposal.Removes, hasPods) || p.lostAny(had) {
			return false
		}
		result := Outcome{Changes: p.ChangesOfTry()}
		// The checks take more time than the comparison.
		if proposal.Better != nil && !proposal.Better(result) {
			return false
		}
		// A node of a lower rank is better than no node, but lower cost does not justify it.
		if result.lowersRanks() && !result.PlacesMore() {
			return false
		}
		return p.feasible(result) && !slices.ContainsFunc(proposal.Guards, func(keeps Guard) bool { return !keeps(result) })
	})
}

func hasPods(node *Node) bool { return node.Pods > 0 }

// placesOfPodsOn returns, for each pod count of the nodes, how many places its need has in the whole plan.
func (p *Placement) placesOfPodsOn(nodes []*Node) (places []PodCount) {
	for _, node := range nodes {
		places = slices.Grow(places, len(node.PodCounts))
		for _, count := range node.PodCounts {
			places = append(places, PodCount{Need: count.Need, Pods: p.StateOf(count.Need).Placed})
		}
	}
	return places
}

func (p *Placement) lostAny(places []PodCount) bool {
	return slices.ContainsFunc(places, func(count PodCount) bool { return p.StateOf(count.Need).Placed < count.Pods })
}

// ProposeReplacement returns the proposal to replace nodes by new nodes like a packer's drafts. drafts returns nil if the packer finds none.
func (p *Placement) ProposeReplacement(nodes []*Node, drafts func() []*Node) Proposal {
	return Proposal{Removes: nodes, Pack: func() bool {
		found := drafts()
		if found != nil {
			p.ReplaceByDrafts(nodes, found)
		}
		return found != nil
	}}
}

// ProposePool returns the proposal to replace the new node at index i by a node of another pool. choose returns nil if there is no such pool.
func (p *Placement) ProposePool(i int, choose func() *Pool) Proposal {
	return Proposal{Removes: []*Node{p.Nodes[i]}, Pack: func() bool { return p.ReplaceAt(i, choose()) }}
}

// WithDraftStock calls a packer with the stock and the limits that there would be without some new nodes. The stock that the packer takes for its
// drafts is returned afterwards.
func (p *Placement) WithDraftStock(without []*Node, pack func()) {
	p.DryRun(func() {
		for _, node := range without {
			p.markLeaving(node)
		}
		pack()
	})
}

// Outcome is what a proposal has changed.
type Outcome struct{ Changes []Change }

// LaunchedNodes returns the nodes with pods that the proposal has added.
func (o Outcome) LaunchedNodes() (nodes []*Node) {
	for _, c := range o.Changes {
		if c.Launched > 0 && c.Node.Pods > 0 {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

// ReusedNodes returns the nodes that have got their first pods, except those that the proposal has added. They would otherwise be reclaimed.
func (o Outcome) ReusedNodes() (nodes []*Node) {
	launched := o.LaunchedNodes()
	for _, c := range o.Changes {
		if c.wasEmpty && !slices.Contains(launched, c.Node) {
			nodes = AppendUnique(nodes, c.Node)
		}
	}
	return nodes
}

// movesPods reports whether any pod has got or lost a place.
func (o Outcome) movesPods() bool {
	return slices.ContainsFunc(o.Changes, func(c Change) bool { return c.Pods != 0 })
}

// PlacesMore reports whether more pods have a place than before.
func (o Outcome) PlacesMore() bool {
	var more int64
	for _, c := range o.Changes {
		more += int64(c.Pods)
	}
	return more > 0
}
