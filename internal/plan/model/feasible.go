package model

import "slices"

// The methods in this file check what a packer has proposed. Packers count with resources alone, or with a copy of the rules.

// feasible reports whether the new nodes of a revision are in stock and within the limits, and whether each host admits the pods that it has
// got. The rules between pods depend on the order of the moves, so guards check these.
func (p *Placement) feasible(o Outcome) bool {
	gains := map[*Host][]Load{}
	for _, c := range o.Changes {
		if c.Bought > 0 && p.overdrawn(c.Host.Pool) {
			return false
		}
		if c.Pods != 0 {
			gains[c.Host] = addLoad(gains[c.Host], c.Load)
		}
	}
	for h, loads := range gains {
		if !p.admitsGains(h, slices.DeleteFunc(loads, func(l Load) bool { return l.Pods < 0 })) {
			return false
		}
	}
	return true
}

// overdrawn reports whether the plan has more nodes of the pool than its stock or a limit allows.
func (p *Placement) overdrawn(pl *Pool) bool {
	const rounding = 1e-6 // of a node
	for j, part := range pl.Uses {
		if part > 0 && p.Left[j] < -rounding*part {
			return true
		}
	}
	return p.Stock[pl.Index] < 0
}

// admitsGains reports whether the host admits some of its pods beside the others.
func (p *Placement) admitsGains(h *Host, gains []Load) bool {
	if len(gains) == 0 {
		return true
	}
	draft := &p.draft
	h.copyWithoutSpareRoom(draft)
	for _, l := range gains {
		draft.Put(l.Demand, -l.Pods)
	}
	for _, l := range gains {
		if p.Room(draft, l.Demand, ForAnyNode) < l.Pods {
			return false
		}
		draft.Put(l.Demand, l.Pods)
	}
	return true
}
