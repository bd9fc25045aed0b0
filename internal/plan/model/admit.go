package model

import (
	"fmt"
	"slices"
)

// Check is a rule that may keep pods off a node, or a set of such rules.
type Check uint32

// The rules, in the order in which Admits checks them.
const (
	// CheckLabels is the node selector and the required node affinity.
	CheckLabels Check = 1 << iota
	CheckTaints
	// CheckTopologyKeys: the node has the labels that the pods spread over, or have to share with their group.
	CheckTopologyKeys
	// CheckPorts: no DaemonSet has a host port that the pods need. CheckExpectedPorts includes DaemonSets that may never run.
	CheckPorts
	CheckExpectedPorts
	CheckResources
	// CheckExclusions: the scheduler has not said that it rejects such nodes.
	CheckExclusions
	// CheckCordon: an unschedulable node keeps the pods that it runs, and gets no others.
	CheckCordon
	// CheckSetAside: the plan does not keep the machine from pending pods or from headroom, and has not returned the node to the stock.
	CheckSetAside
	// CheckDrain: a machine that returns to service for pending pods keeps the pods that its drain has not evicted yet.
	CheckDrain
	// CheckOnePerNode allows one pod that has anti-affinity to pods like itself, whatever the other nodes have.
	CheckOnePerNode
	// CheckAntiAffinity includes host ports, and the anti-affinity that other pods have to these.
	CheckAntiAffinity
	CheckAffinity
	// CheckDaemons is anti-affinity between the pods and the node's DaemonSets.
	CheckDaemons
	// CheckSetbacks: the scheduler has not left such places unused.
	CheckSetbacks
	// CheckSpread is the hard spread constraints. It applies to the skews that the caller passes.
	CheckSpread
)

// The sets of rules for the questions that planning asks.
const (
	NodeSelection = CheckLabels | CheckTaints | CheckTopologyKeys
	BetweenPods   = CheckAntiAffinity | CheckAffinity | CheckDaemons
	// ForRunningPods is for pods that the scheduler has bound already.
	ForRunningPods = NodeSelection | CheckResources | CheckCordon
	// ForNewPods is for pods that the scheduler still has to bind.
	ForNewPods = ForRunningPods | ForAnyNode | CheckPorts | CheckSetAside | CheckDrain | BetweenPods | CheckSetbacks | CheckSpread
	// ForAnyNode is what holds on a node, whatever the other nodes have. Improve checks it for each pod that a packer places.
	ForAnyNode = NodeSelection | CheckExclusions | CheckResources
	// ForEmptyNode is ForAnyNode for the pods of one demand on a node without others.
	ForEmptyNode = ForAnyNode | CheckPorts | CheckOnePerNode
)

// Admits returns how many more pods of d the host may get under a set of rules. If that is none, it also returns the first rule that
// refuses them. It is the planner's model of the scheduler's filters, and changes nothing.
//
// The state of a spread constraint takes a visit of each host to compute, so callers keep it, and pass it as skews.
func (p *Placement) Admits(h *Host, d *Demand, rules Check, skews ...*Skew) (pods int32, refusedBy Check) {
	failed := h.Shape.Match(d).failed()
	if refusing := failed & rules & NodeSelection; refusing != 0 {
		return 0, refusing
	}
	if len(h.Shape.ports) > 0 {
		taken, suspected := p.PortTaken(h.Shape, d)
		if taken && rules&CheckPorts != 0 {
			return 0, CheckPorts
		}
		if suspected && rules&CheckExpectedPorts != 0 {
			return 0, CheckExpectedPorts
		}
	}
	pods = ManyPods
	if rules&CheckResources != 0 {
		pods = FitCount(h.Free, d)
	}
	if pods == 0 {
		return 0, CheckResources
	}
	if failed&rules&CheckExclusions != 0 {
		return 0, CheckExclusions
	}
	for rest := rules &^ (CheckCordon - 1); rest != 0; rest &= rest - 1 {
		rule := rest & -rest
		pods = min(pods, p.limitOf(rule, h, d, skews))
		if pods <= 0 {
			return 0, rule
		}
	}
	return pods, 0
}

// limitOf returns how many more pods one of the rules from CheckCordon on allows.
func (p *Placement) limitOf(rule Check, h *Host, d *Demand, skews []*Skew) int32 {
	switch rule {
	case CheckCordon:
		return p.limitByCordon(h, d)
	case CheckSetAside:
		spared := h.StaysEmpty || (h.Spared && d.Pending > 0)
		return noneIf((h.NoHeadroom && d.Headroom > 0) || spared || h.returned() || (p.BeforeDrains && h.Reclaiming()))
	case CheckDrain:
		return p.limitByDrain(h, d)
	case CheckOnePerNode:
		return d.mostOnNode()
	case CheckAntiAffinity:
		return p.limitByAntiAffinity(h, d)
	case CheckAffinity:
		return noneIf(!p.joinedAll(h, d))
	case CheckDaemons:
		return noneIf(h.Shape.repels(d))
	case CheckSetbacks:
		return p.expectedOn(h, d)
	case CheckSpread:
		return slackOn(h, skews)
	default:
		panic(fmt.Sprintf("the rule %b has no limit", rule))
	}
}

func noneIf(refused bool) int32 {
	if refused {
		return 0
	}
	return ManyPods
}

func (p *Placement) limitByCordon(h *Host, d *Demand) int32 {
	if !h.Unschedulable() {
		return ManyPods
	}
	running := h.Machine.Running
	surveyed := h.Machine.Surveyed
	if !surveyed {
		running = h.Machine.Planned
	}
	return running[d.ID] - h.PodsOf(d)
}

func (p *Placement) limitByDrain(h *Host, d *Demand) int32 {
	if d.Pending == 0 || h.Added() || !h.Reclaiming() {
		return ManyPods
	}
	free := slices.Clone(h.Shape.Room)
	for id, pods := range h.Machine.Running {
		other := p.ByID[id]
		if other == nil || other == d || pods == 0 {
			continue
		}
		if slices.ContainsFunc(d.Avoids, func(r Rule) bool { return r.Key == HostnameKey && r.Demands[other] }) {
			return 0
		}
		Take(free, other, pods)
	}
	return FitCount(free, d) - h.PodsOf(d)
}

// Room is Admits for callers that need only the number.
func (p *Placement) Room(h *Host, d *Demand, rules Check, skews ...*Skew) int32 {
	pods, _ := p.Admits(h, d, rules, skews...)
	return pods
}

// RoomOnNew is Room for a node of the shape that has no pods.
func (p *Placement) RoomOnNew(sh *Shape, d *Demand, rules Check) int32 {
	return p.Room(&Host{Node: Node{Shape: sh}, Free: sh.Room}, d, rules)
}

// Carries reports whether a new node of the shape admits all pods of h, and is in the same domains for them.
func (p *Placement) Carries(sh *Shape, h *Host) bool {
	draft := Host{Node: Node{Shape: sh}, Free: slices.Clone(sh.Room)}
	for _, l := range h.Loads {
		if p.Room(&draft, l.Demand, ForEmptyNode|CheckDaemons) < l.Pods || !sh.sameDomains(h.Shape, l.Demand) {
			return false
		}
		Take(draft.Free, l.Demand, l.Pods)
	}
	return true
}

// sameDomains reports whether the rules between pods cannot tell nodes of two shapes apart for pods of d.
func (sh *Shape) sameDomains(other *Shape, d *Demand) bool {
	if len(d.Joins) > 0 && !slices.Equal(sh.daemons.sets, other.daemons.sets) {
		return false // other DaemonSets run there
	}
	differs := func(key string) bool { return sh.Labels[key] != other.Labels[key] }
	return sh.Together(d.Unit) == other.Together(d.Unit) && !slices.ContainsFunc(d.DomainKeys, differs)
}
