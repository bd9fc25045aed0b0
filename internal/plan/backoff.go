package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// If pods stay pending where the plan has room, the scheduler has a rule that the planner does not know. The functions in this file then add
// scheduling back-offs. The model applies them to other nodes, and trial.go searches for a pool whose nodes get the pods.

// addBackoff records a back-off of the need, and returns it.
func (p *placer) addBackoff(need *model.Need, backoff SchedulingBackoff) SchedulingBackoff {
	p.SetBackoff(need, model.PoolName{OfferingName: backoff.Offering, Domain: backoff.Domain},
		model.Backoff{Pods: backoff.Pods, Closed: backoff.Closed, HostPort: backoff.HostPort})
	return backoff
}

// readBackoffs reads the back-offs that earlier plans have found, and the trials for pods that are still pending.
func readBackoffs(p *placer) {
	for id, pods := range p.in.Paused {
		if need := p.ByID[id]; need != nil {
			model.Assign(p.Placement, &p.StateOf(need).Paused, pods)
		}
	}
	for _, backoff := range p.in.SchedulingBackoffs {
		need := p.ByID[backoff.Need]
		poolIsGone := backoff.Offering != "" && p.PoolByName(model.PoolName{OfferingName: backoff.Offering, Domain: backoff.Domain}) == nil
		if need != nil && !poolIsGone {
			p.addBackoff(need, backoff)
		}
	}
	for _, node := range p.Nodes {
		for _, id := range p.machineOf(node).Trial {
			if need := p.ByID[id]; need != nil && need.Pending > 0 && node.State() != model.StateReclaiming {
				model.Assign(p.Placement, &node.TrialFor, append(node.TrialFor, need))
			}
		}
	}
}

// unusedNode is a settled machine on which the scheduler has put fewer pods of a need than planned.
type unusedNode struct {
	*model.Node
	trial bool
}

// findBackoffs looks for pods that are still pending although the scheduler has had time to place them where the plan has room. It removes their
// places from these machines, and adds and returns back-offs for the machines' pools.
func findBackoffs(p *placer) (found []SchedulingBackoff) {
	var unused map[*model.Need][]unusedNode
	if p.in.FollowRunningPods && p.KnowsRunningPods() {
		unused = findUnusedNodes(p.Placement)
	}
	for _, need := range p.Needs {
		backoffs := &p.StateOf(need).Backoffs
		model.Assign(p.Placement, &backoffs.PlacesUnused, len(unused[need]) > 0)
		if backoffs.PlacesUnused {
			found = append(found, learnBackoffs(p, need, unused[need])...)
		}
		if backoffs.HasBackoff() {
			model.Assign(p.Placement, &backoffs.Evidence, p.GatherEvidence(need))
		}
	}
	return found
}

// findUnusedNodes removes the places that the scheduler does not use, marks their machines as full, and ends their trials.
func findUnusedNodes(p *model.Placement) map[*model.Need][]unusedNode {
	awaited, skewed := podsAwaitingNodes(p)
	unused := map[*model.Need][]unusedNode{}
	for _, node := range p.Nodes {
		if !node.Settled() || (len(node.TrialFor) == 0 && !mayDiffer(node)) {
			continue
		}
		needs := slices.Clone(node.TrialFor)
		for _, count := range node.PodCounts {
			needs = model.AppendUnique(needs, count.Need)
		}
		for _, need := range needs {
			if skewed[need.Index] && node.Machine.Running[need.ID] > 0 {
				continue
			}
			// Some pending pods wait for other machines, or have no place at all. They show nothing about an open place here, which may belong to a
			// pod that will move.
			rejectedPods := need.Pending - awaited[need.Index] - max(p.Unplaced(need), 0)
			unusedPlaces := min(p.OpenPlaces(node, need), rejectedPods)
			if unusedPlaces > 0 {
				p.Place(node, need, -unusedPlaces)
			}
			// A trial needs no planned pods to show that its pool does not help.
			isTrial := slices.Contains(node.TrialFor, need)
			trialHasFailed := isTrial && node.PodsOf(need) == 0 && need.Pending > awaited[need.Index] && p.PodsThatFit(node, need, model.ForRunningPods) > 0
			if unusedPlaces > 0 || trialHasFailed {
				model.Assign(p, &node.FullFor, model.AppendUnique(node.FullFor, need))
				unused[need] = append(unused[need], unusedNode{Node: node, trial: isTrial})
			} else if p.OpenPlaces(node, need) > 0 || (node.PodsOf(need) == 0 && awaited[need.Index] > 0) {
				continue // the result is not known yet
			}
			model.Assign(p, &node.TrialFor, slices.DeleteFunc(slices.Clone(node.TrialFor), func(other *model.Need) bool { return other == need }))
		}
	}
	return unused
}

// podsAwaitingNodes returns two lists by Need.Index. awaited is how many pending pods wait for machines that are not settled. skewed is true if a
// need has a hard spread constraint, and a settled machine has got none of its planned pods. The constraint then keeps the pods off other machines,
// too.
func podsAwaitingNodes(p *model.Placement) (awaited []int32, skewed []bool) {
	awaited = make([]int32, len(p.Needs))
	skewed = make([]bool, len(p.Needs))
	for _, node := range p.Nodes {
		for _, count := range node.PodCounts {
			need := count.Need
			open := p.OpenPlaces(node, count.Need)
			switch {
			case need.Pending == 0 || open == 0:
			case node.Settled():
				skewed[need.Index] = skewed[need.Index] || (need.HasHardSpread() && open == count.Pods)
			case gangWaitsFor(p, need.Unit, node):
				for _, member := range need.Unit.Needs {
					awaited[member.Index] = member.Pending
				}
			default:
				awaited[need.Index] += open
			}
		}
	}
	for _, need := range p.Needs {
		if need.Pending > 0 && p.WaitsByRule(need) {
			awaited[need.Index] = need.Pending
		}
	}
	return awaited, skewed
}

// gangWaitsFor reports whether the unit's other members cannot start before those on a node that is not settled.
func gangWaitsFor(p *model.Placement, unit *model.Unit, node *model.Node) bool {
	if unit.IsGang() && !node.Active() {
		return true
	}
	return unit.MinCount > 0 && !p.HasRunningPods(unit)
}

// learnBackoffs adds and returns back-offs for the pools of the machines that the scheduler has left unused.
func learnBackoffs(p *placer, need *model.Need, unused []unusedNode) (added []SchedulingBackoff) {
	backoffs := &p.StateOf(need).Backoffs
	mostPods := map[*model.Pool]int32{}
	for _, node := range p.Nodes {
		if node.Settled() {
			mostPods[node.Pool] = max(mostPods[node.Pool], node.PodsOf(need))
		}
	}
	// The last machine that a search waits for is a trial, even if the caller has lost its mark.
	wasLastTrial := backoffs.Search != nil && !slices.ContainsFunc(p.Nodes, func(node *model.Node) bool { return node.AwaitsPodsOf(need) })
	poolHasFailed := false
	portSuspected := false
	learned := map[*model.Pool]SchedulingBackoff{}
	for _, m := range unused {
		if !m.representsPool(p.Placement, need) {
			continue
		}
		backoff := SchedulingBackoff{Need: need.ID, Offering: m.Pool.OfferingName, Domain: m.Pool.Domain}
		switch pods := m.PodsOf(need); {
		case pods == 0 || need.Unit.IsGang(): // some members of a gang may fit and wait for the others, so their number shows nothing
			_, suspected := p.PortTaken(m.Shape, need)
			backoff.Closed = m.trial || wasLastTrial
			poolHasFailed = true
			portSuspected = portSuspected || suspected
			model.Assign(p.Placement, &backoffs.FirstFailure, backoffs.FirstFailure || !backoff.Closed)
		case pods < mostPods[m.Pool]:
			continue // other nodes of the pool have more pods, so the cause is this node
		default:
			backoff.Pods = pods
		}
		if other, known := learned[m.Pool]; !known || backoff.Pods > other.Pods {
			learned[m.Pool] = backoff
		}
	}
	for _, pool := range p.AllPools {
		backoff, known := learned[pool]
		old := backoffs.Pools[pool.PoolName]
		isNew := old == nil || old.Pods != backoff.Pods || (backoff.Closed && !old.Closed)
		if known && isNew {
			added = append(added, p.addBackoff(need, backoff))
		}
	}
	if need.Unit.IsGang() {
		p.GiveUpGang(need.Unit)
	}
	// Each trial of a gang takes all of its nodes, so its search pauses after a few pools.
	mustPause := need.Unit.IsGang() && !backoffs.FirstFailure && len(backoffs.Pools) >= maxTrialPools
	if poolHasFailed && (backoffs.Search == nil || portSuspected || mustPause) {
		added = append(added, p.addBackoff(need, SchedulingBackoff{Need: need.ID, HostPort: portSuspected, Closed: mustPause}))
	}
	return added
}

// representsPool reports whether other nodes of the machine's pool would stay unused, too. An older machine usually does not show that: it may be
// cordoned, or have pods that the roll-up does not count.
func (m unusedNode) representsPool(p *model.Placement, need *model.Need) bool {
	if m.Pool == nil {
		return false
	}
	return !m.Machine.Reused || m.trial || confirmsLimit(p, need, m.Node) || unusedTarget(p, m.Node)
}

// unusedTarget reports whether the machine was launched for a consolidation, and has no pod. It has waited for the drain, but is as good as new.
// Without a back-off, the drain would be cancelled because of the pod that the machine rejects, and the same consolidation would start again.
func unusedTarget(p *model.Placement, node *model.Node) bool {
	return node.TargetUsage == model.NewTargetUsage && len(node.Machine.Running) == 0
}

// confirmsLimit reports whether the target of a consolidation is full with as many pods as another machine of its pool. Without a
// back-off, each machine that is launched for the evicted pods would be the next target.
func confirmsLimit(p *model.Placement, need *model.Need, target *model.Node) bool {
	n := target.PodsOf(need)
	return n > 0 && target.TargetUsage > 0 && slices.ContainsFunc(p.Nodes, func(node *model.Node) bool {
		return node != target && node.Pool == target.Pool && node.PodsOf(need) == n && slices.Contains(node.FullFor, need)
	})
}
