package model

import "slices"

// RemoveForbiddenPlaces removes the open places that a rule between pods forbids, and reports whether there were any. A place may have been valid
// when it was planned: later pods and nodes change what the rules count, and so does a scheduler that departs from the plan. Gangs keep their places.
func (p *Placement) RemoveForbiddenPlaces() (changed bool) {
	return p.HasRules && p.KnowsRunningPods() && removeForbidden(p, func(need *Need) bool { return need.Unit.MinCount == 0 })
}

// KeepsRulesBetweenPods guards that RemoveForbiddenPlaces finds no forbidden place after pods have moved.
func (p *Placement) KeepsRulesBetweenPods() Guard {
	return func(o Outcome) bool { return !o.movesPods() || !p.RemoveForbiddenPlaces() }
}

// KeepsAllowedPlaces guards that the rules allow at least as many places of each need as before. It only compares, so the running pods need not be known.
func (p *Placement) KeepsAllowedPlaces() Guard {
	before := p.allowedPlaces()
	return func(Outcome) bool {
		for i, places := range p.allowedPlaces() {
			if places < before[i] {
				return false
			}
		}
		return p.Visits > 0 // or else the check is incomplete
	}
}

// allowedPlaces returns how many places the rules allow, by Need.Index.
func (p *Placement) allowedPlaces() (places []int32) {
	p.DryRun(func() {
		removeForbidden(p, func(*Need) bool { return true })
		for _, need := range p.Needs {
			places = append(places, p.StateOf(need).Placed)
		}
	})
	return places
}

// removeForbidden removes the forbidden places of the needs for which checks returns true. On a machine whose running pods are unknown, all places
// count as open.
func removeForbidden(p *Placement, checks func(*Need) bool) (changed bool) {
	places := map[*Need][]*Node{} // the least useful first
	for _, node := range slices.Backward(p.Nodes) {
		for _, count := range node.PodCounts {
			if need := count.Need; need.HasOwnRules() && checks(need) && node.State() != StateReclaiming && node.OpenPlacesOf(count) > 0 {
				places[need] = append(places[need], node)
			}
		}
	}
	for len(places) > 0 && p.Visits > 0 {
		removed := false
		for _, need := range slices.Backward(p.Needs) {
			if nodes := places[need]; len(nodes) > 0 {
				placed := p.StateOf(need).Placed
				verifyTerms(p, need, nodes)
				verifySpreads(p, need, nodes)
				removed = removed || p.StateOf(need).Placed < placed
			}
		}
		if !removed {
			break
		}
		changed = true
	}
	return changed
}

// verifyTerms removes the open places of the need, and adds those again that affinity and anti-affinity allow.
func verifyTerms(p *Placement, need *Need, nodes []*Node) {
	if len(need.AntiAffinities)+len(need.Affinities) == 0 {
		return
	}
	open := make([]int32, len(nodes))
	for i, node := range nodes {
		open[i] = p.OpenPlaces(node, need)
		p.Place(node, need, -open[i])
	}
	for i, node := range slices.Backward(nodes) {
		p.Place(node, need, min(open[i], p.PodsThatFit(node, need, BetweenPods)))
	}
}

// verifySpreads removes the open places that would exceed a skew once all places are taken. With several constraints, each place may also wait for
// another one to be taken first. If no pod can start for that reason, it removes all open places.
func verifySpreads(p *Placement, need *Need, nodes []*Node) {
	if !need.HasHardSpread() {
		return
	}
	p.Visits -= len(p.Nodes)
	skews := p.NewSkews(need)
	for _, node := range nodes {
		if n := min(p.OpenPlaces(node, need), -slackOn(node, skews)); n > 0 {
			p.Place(node, need, -n)
			UpdateSkews(skews, PodsOnNode{Node: node, PodCount: PodCount{Need: need, Pods: -n}})
		}
	}
	if len(skews) < 2 || slices.ContainsFunc(skews, waitsForOthers) {
		return
	}
	p.Try(func() bool {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(node *Node) bool { return p.OpenPlaces(node, need) == 0 })
		for _, node := range nodes {
			p.Place(node, need, -p.OpenPlaces(node, need))
		}
		skews = p.NewSkews(need)
		return !slices.ContainsFunc(nodes, func(node *Node) bool { return slackOn(node, skews) > 0 })
	})
}

// waitsForOthers reports whether the constraint counts pending pods of other needs, which may have to start first.
func waitsForOthers(skew *Skew) bool {
	for need := range skew.Needs {
		if need != skew.owner && need.Pending > 0 {
			return true
		}
	}
	return false
}
