package model

import "slices"

// The methods in this file check what a packer has proposed. Packers count with resources alone, or with a copy of the rules.

// feasible reports whether the new nodes of a proposal are in stock and within the limits, and whether each node admits the pods that it has got. It
// does not check the rules between pods, which depend on the order of the moves. Guards check those.
func (p *Placement) feasible(o Outcome) bool {
	gains := map[*Node][]PodCount{}
	for _, c := range o.Changes {
		if c.Launched > 0 && p.exceedsStockOrLimits(c.Node.Pool) {
			return false
		}
		if c.Pods != 0 {
			gains[c.Node] = addPodCount(gains[c.Node], c.PodCount)
		}
	}
	for node, counts := range gains {
		if !p.admitsGains(node, slices.DeleteFunc(counts, func(count PodCount) bool { return count.Pods < 0 })) {
			return false
		}
	}
	return true
}

// exceedsStockOrLimits reports whether the plan has more nodes of the pool than its stock or a limit allows.
func (p *Placement) exceedsStockOrLimits(pool *Pool) bool {
	const rounding = 1e-6 // of a node
	for j, part := range pool.LimitUses {
		if part > 0 && p.LimitsLeft[j] < -rounding*part {
			return true
		}
	}
	return p.Stock[pool.Index] < 0
}

// admitsGains reports whether the node admits the pods that it has gained, beside its other pods.
func (p *Placement) admitsGains(node *Node, gains []PodCount) bool {
	if len(gains) == 0 {
		return true
	}
	draft := &p.draft
	node.copyWithoutSpareRoom(draft)
	for _, count := range gains {
		draft.Put(count.Need, -count.Pods)
	}
	for _, count := range gains {
		if p.PodsThatFit(draft, count.Need, ForAnyNode) < count.Pods {
			return false
		}
		draft.Put(count.Need, count.Pods)
	}
	return true
}
