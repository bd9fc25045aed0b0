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
	// CheckSetAside: the plan has not barred the machine for pending pods or for headroom, and has not returned the node to the stock.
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
	// CheckBackoffs: no scheduling back-off of the need applies to the node.
	CheckBackoffs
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
	ForNewPods = ForRunningPods | ForAnyNode | CheckPorts | CheckSetAside | CheckDrain | BetweenPods | CheckBackoffs | CheckSpread
	// ForAnyNode is what holds on a node, whatever the other nodes have. TryProposal checks it for each pod that a packer places.
	ForAnyNode = NodeSelection | CheckExclusions | CheckResources
	// ForEmptyNode extends ForAnyNode for the pods of one need on a node without others.
	ForEmptyNode = ForAnyNode | CheckPorts | CheckOnePerNode
)

// Admits returns how many more pods of the need the node may get under a set of rules. If that is none, it also returns the first rule that
// refuses them. It is the planner's model of the scheduler's filters, and changes nothing.
//
// Computing the state of a spread constraint visits each node. So callers compute it once, and pass it as skews.
func (p *Placement) Admits(node *Node, need *Need, rules Check, skews ...*Skew) (pods int32, refusedBy Check) {
	failed := node.Shape.Match(need).failed()
	if refusing := failed & rules & NodeSelection; refusing != 0 {
		return 0, refusing
	}
	if len(node.Shape.ports) > 0 {
		taken, suspected := p.PortTaken(node.Shape, need)
		if taken && rules&CheckPorts != 0 {
			return 0, CheckPorts
		}
		if suspected && rules&CheckExpectedPorts != 0 {
			return 0, CheckExpectedPorts
		}
	}
	pods = ManyPods
	if rules&CheckResources != 0 {
		pods = FitCount(node.Free, need)
	}
	if pods == 0 {
		return 0, CheckResources
	}
	if failed&rules&CheckExclusions != 0 {
		return 0, CheckExclusions
	}
	// The remaining rules are visited bit by bit, the lowest first.
	for rest := rules &^ (CheckCordon - 1); rest != 0; rest &= rest - 1 {
		rule := rest & -rest
		pods = min(pods, p.limitOf(rule, node, need, skews))
		if pods <= 0 {
			return 0, rule
		}
	}
	return pods, 0
}

// limitOf returns how many more pods one of the rules from CheckCordon on allows.
func (p *Placement) limitOf(rule Check, node *Node, need *Need, skews []*Skew) int32 {
	switch rule {
	case CheckCordon:
		return p.limitByCordon(node, need)
	case CheckSetAside:
		barred := node.NoNewPods || (node.NoPendingPods && need.Pending > 0) || (node.NoHeadroom && need.Headroom > 0)
		return noneIf(barred || node.returnedToStock() || (p.BeforeDrains && node.Reclaiming()))
	case CheckDrain:
		return p.limitByDrain(node, need)
	case CheckOnePerNode:
		return need.maxPodsPerNode()
	case CheckAntiAffinity:
		return p.limitByAntiAffinity(node, need)
	case CheckAffinity:
		return noneIf(!p.meetsAllAffinities(node, need))
	case CheckDaemons:
		return noneIf(node.Shape.conflictsWithDaemons(need))
	case CheckBackoffs:
		return p.limitByBackoff(node, need)
	case CheckSpread:
		return slackOn(node, skews)
	default:
		panic(fmt.Sprintf("the constraint %b has no limit", rule))
	}
}

func noneIf(refused bool) int32 {
	if refused {
		return 0
	}
	return ManyPods
}

func (p *Placement) limitByCordon(node *Node, need *Need) int32 {
	if !node.Unschedulable() {
		return ManyPods
	}
	running := node.Machine.Running
	if !node.Machine.RunningKnown {
		running = node.Machine.Planned
	}
	return running[need.ID] - node.PodsOf(need)
}

func (p *Placement) limitByDrain(node *Node, need *Need) int32 {
	if need.Pending == 0 || node.IsNew() || !node.Reclaiming() {
		return ManyPods
	}
	free := slices.Clone(node.Shape.Room)
	for id, pods := range node.Machine.Running {
		other := p.ByID[id]
		if other == nil || other == need || pods == 0 {
			continue
		}
		if slices.ContainsFunc(need.AntiAffinities, func(r Rule) bool { return r.Key == HostnameKey && r.Needs[other] }) {
			return 0
		}
		Take(free, other, pods)
	}
	return FitCount(free, need) - node.PodsOf(need)
}

// PodsThatFit is like Admits, but returns only the number of pods.
func (p *Placement) PodsThatFit(node *Node, need *Need, rules Check, skews ...*Skew) int32 {
	pods, _ := p.Admits(node, need, rules, skews...)
	return pods
}

// PodsThatFitOnNew is like PodsThatFit for an empty node of the shape.
func (p *Placement) PodsThatFitOnNew(shape *Shape, need *Need, rules Check) int32 {
	return p.PodsThatFit(&Node{NodeSpec: NodeSpec{Shape: shape}, Free: shape.Room}, need, rules)
}

// AdmitsAllPodsOf reports whether a new node of the shape admits all pods of the node, and is in the same domains for their rules.
func (p *Placement) AdmitsAllPodsOf(shape *Shape, node *Node) bool {
	draft := Node{NodeSpec: NodeSpec{Shape: shape}, Free: slices.Clone(shape.Room)}
	for _, count := range node.PodCounts {
		if p.PodsThatFit(&draft, count.Need, ForEmptyNode|CheckDaemons) < count.Pods || !shape.sameDomains(node.Shape, count.Need) {
			return false
		}
		Take(draft.Free, count.Need, count.Pods)
	}
	return true
}

// sameDomains reports whether the rules between pods cannot tell nodes of two shapes apart for pods of the need.
func (shape *Shape) sameDomains(other *Shape, need *Need) bool {
	if len(need.Affinities) > 0 && !slices.Equal(shape.daemons.sets, other.daemons.sets) {
		return false // other DaemonSets run there
	}
	differs := func(key string) bool { return shape.Labels[key] != other.Labels[key] }
	return shape.DomainFor(need.Unit) == other.DomainFor(need.Unit) && !slices.ContainsFunc(need.DomainKeys, differs)
}
