package plan

import "slices"

// check is a rule that may keep pods off a node, or a set of such rules.
type check uint16

// The rules, in the order in which admits checks them.
const (
	// checkLabels is the node selector and the required node affinity.
	checkLabels check = 1 << iota
	checkTaints
	// checkTopologyKeys: the node has the labels that the pods spread over, or have to share with their group.
	checkTopologyKeys
	// checkPorts: no DaemonSet has a host port that the pods need. checkExpectedPorts includes DaemonSets that may never run.
	checkPorts
	checkExpectedPorts
	checkResources
	// checkExclusions: the scheduler has not said that it rejects such nodes.
	checkExclusions
	// checkCordon: an unschedulable node keeps the pods that it runs, and gets no others.
	checkCordon
	// checkSetAside: the plan does not keep the machine from pending pods or from headroom, and has not returned the node to the stock.
	checkSetAside
	// checkOnePerNode allows one pod that has anti-affinity to pods like itself, whatever the other nodes have.
	checkOnePerNode
	// checkAntiAffinity includes host ports, and the anti-affinity that other pods have to these.
	checkAntiAffinity
	checkAffinity
	// checkDaemons is anti-affinity between the pods and the node's DaemonSets.
	checkDaemons
	// checkSetbacks: the scheduler has not left such places unused.
	checkSetbacks
	// checkSpread is the hard spread constraints. It applies to the skews that the caller passes.
	checkSpread
)

// The sets of rules for the questions that planning asks.
const (
	nodeSelection = checkLabels | checkTaints | checkTopologyKeys
	betweenPods   = checkAntiAffinity | checkAffinity | checkDaemons
	// forRunningPods is for pods that the scheduler has bound already.
	forRunningPods = nodeSelection | checkResources | checkCordon
	// forNewPods is for pods that the scheduler still has to bind.
	forNewPods = forRunningPods | checkPorts | checkExclusions | checkSetAside | betweenPods | checkSetbacks | checkSpread
	// forAnyNode is what holds for all nodes of a shape, wherever the other pods are.
	forAnyNode = nodeSelection | checkExclusions | checkResources
	// forEmptyNode is forAnyNode for the pods of one demand on a node without others.
	forEmptyNode = forAnyNode | checkPorts | checkOnePerNode
)

// admits returns how many more pods of d the host may get under a set of rules. If that is none, it also returns the first rule that
// refuses them. It is the planner's only model of the scheduler's filters, and changes nothing.
//
// The state of a spread constraint takes a visit of each host to compute, so callers keep it, and pass it as skews.
func (p *placement) admits(h *host, d *demand, rules check, skews ...*skew) (pods int32, refusedBy check) {
	failed := h.shape.match(d).failed()
	if refusing := failed & rules & nodeSelection; refusing != 0 {
		return 0, refusing
	}
	if len(h.shape.ports) > 0 {
		taken, suspected := p.portTaken(h.shape, d)
		if taken && rules&checkPorts != 0 {
			return 0, checkPorts
		}
		if suspected && rules&checkExpectedPorts != 0 {
			return 0, checkExpectedPorts
		}
	}
	pods = manyPods
	if rules&checkResources != 0 {
		pods = fitCount(h.free, d)
	}
	if pods == 0 {
		return 0, checkResources
	}
	if failed&rules&checkExclusions != 0 {
		return 0, checkExclusions
	}
	for rest := rules &^ (checkCordon - 1); rest != 0; rest &= rest - 1 {
		rule := rest & -rest
		pods = min(pods, p.limitOf(rule, h, d, skews))
		if pods <= 0 {
			return 0, rule
		}
	}
	return pods, 0
}

// limitOf returns how many more pods one of the rules from checkCordon on allows.
func (p *placement) limitOf(rule check, h *host, d *demand, skews []*skew) int32 {
	switch rule {
	case checkCordon:
		return p.limitByCordon(h, d)
	case checkSetAside:
		return noneIf(h.noHeadroom && d.Headroom > 0 || h.spared && d.Pending > 0 || h.returned())
	case checkOnePerNode:
		return d.mostOnNode()
	case checkAntiAffinity:
		return p.limitByAntiAffinity(h, d)
	case checkAffinity:
		return noneIf(!p.joinedAll(h, d))
	case checkDaemons:
		return noneIf(h.shape.repels(d))
	case checkSetbacks:
		return p.expectedOn(h, d)
	default:
		return slackOn(h, skews)
	}
}

func noneIf(refused bool) int32 {
	if refused {
		return 0
	}
	return manyPods
}

func (p *placement) limitByCordon(h *host, d *demand) int32 {
	if !h.unschedulable() {
		return manyPods
	}
	running, surveyed := h.machine.running, h.machine.surveyed
	if !surveyed {
		running = h.machine.planned
	}
	return running[d.ID] - h.podsOf(d)
}

// room is admits for callers that need only the number.
func (p *placement) room(h *host, d *demand, rules check, skews ...*skew) int32 {
	pods, _ := p.admits(h, d, rules, skews...)
	return pods
}

// roomOnNew is room for a node of the shape that has no pods.
func (p *placement) roomOnNew(sh *shape, d *demand, rules check) int32 {
	return p.room(&host{node: node{shape: sh}, free: sh.room}, d, rules)
}

// carries reports whether a new node of the shape admits all pods of h, and is in the same domains for them.
func (p *placement) carries(sh *shape, h *host) bool {
	draft := host{node: node{shape: sh}, free: slices.Clone(sh.room)}
	for _, l := range h.loads {
		if p.room(&draft, l.demand, forEmptyNode|checkDaemons) < l.pods || !sh.sameDomains(h.shape, l.demand) {
			return false
		}
		take(draft.free, l.demand, l.pods)
	}
	return true
}

// sameDomains reports whether the rules between pods cannot tell nodes of two shapes apart for pods of d.
func (sh *shape) sameDomains(other *shape, d *demand) bool {
	if len(d.joins) > 0 && !slices.Equal(sh.daemons.sets, other.daemons.sets) {
		return false // other DaemonSets run there
	}
	differs := func(key string) bool { return sh.labels[key] != other.labels[key] }
	return sh.together(d.unit) == other.together(d.unit) && !slices.ContainsFunc(d.domainKeys, differs)
}
