package model

import (
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Skew is the state of a hard spread constraint of a need, as the scheduler will see it when all nodes have nodes. It is a copy:
// it does not follow the placement.
type Skew struct {
	*SpreadConstraint
	owner *Need
	// Pods counts the pods in each domain. By host name, it has only the nodes that the autoscaler does not own, and Nodes has the others. Nodes
	// leaves out further nodes once there are more than the pods could fill, because these would not change the global minimum.
	Pods  map[string]int32
	Nodes []*Node
	// GlobalMin is the fewest pods in a domain. As in the scheduler, it is 0 if there are fewer domains than RequiredDomains.
	GlobalMin       int32
	RequiredDomains int
}

// NewSkews returns the states of the need's spreads, in the order of allSpreads.
func (p *Placement) NewSkews(need *Need) (skews []*Skew) {
	for _, s := range need.allSpreads() {
		skew := &Skew{SpreadConstraint: s, owner: need, Pods: make(map[string]int32, len(s.Others)), RequiredDomains: int(s.MinDomains)}
		maps.Copy(skew.Pods, s.Others)
		if s.Key == HostnameKey {
			skew.addNodes(p)
		} else {
			skew.addDomains(p)
		}
		skew.addReplaced(p.Replaced, p.BeforeDrains)
		skew.UpdateGlobalMin()
		skews = append(skews, skew)
	}
	return skews
}

// addNodes adds the domains of a constraint by host name.
func (skew *Skew) addNodes(p *Placement) {
	enough := len(skew.Others) + max(1, skew.RequiredDomains)
	for need := range skew.Needs {
		enough += int(need.Count) + p.CountNodes(need)
	}
	skew.Nodes = make([]*Node, 0, min(enough, len(p.Nodes))+1) // one for AddNode
	var last *Class
	isCounted := false
	for _, node := range p.Nodes {
		if len(skew.Nodes) == enough {
			return
		}
		if !node.IsNew() && len(skew.Pods) > 0 {
			delete(skew.Pods, node.Machine.ID)
		}
		if node.Shape.Class != last {
			last = node.Shape.Class
			isCounted = skew.countsShape(node.Shape)
		}
		// The scheduler counts a drained node until it is gone. By host name, that delays pods only for a moment, which justifies no launch.
		switch {
		case !isCounted:
		case p.BeforeDrains && skew.countsBeforeDrain(node):
			skew.addRunning(node.Machine, node.Shape.Labels)
		case node.Reclaiming() && skew.podsOn(node) == 0, skew.ignores(node):
		default:
			skew.Nodes = append(skew.Nodes, node)
		}
	}
}

// addDomains adds the domains of a constraint by another key. The nodes of a class are in the same domain.
func (skew *Skew) addDomains(p *Placement) {
	classes := p.index.members()
	pods := make([]int32, len(classes))
	for need := range skew.Needs {
		for _, e := range p.StateOf(need).places {
			if !skew.ignores(e.node) {
				pods[e.class] += e.pods
			}
		}
	}
	for _, node := range p.Static { // the index does not list them
		if n := pods[node.entry.class.number]; n > 0 && skew.countsShape(node.Shape) {
			skew.Pods[node.Shape.Labels[skew.Key]] += n
		}
	}
	// A domain counts without pods if it has a node. A drained machine is such a node until it is gone, unless the constraint honors its taint.
	keepsDomain := func(node *Node) bool {
		if node.Reclaiming() {
			return !skew.HonorTaints && !node.IsNew()
		}
		return !skew.ignores(node)
	}
	for i, class := range classes {
		if len(class.nodes) == 0 || !skew.countsShape(class.nodes[0].Shape) {
			continue
		}
		labels := class.nodes[0].Shape.Labels
		if pods[i] > 0 || slices.ContainsFunc(class.nodes, keepsDomain) {
			skew.Pods[labels[skew.Key]] += pods[i]
		}
		if !p.BeforeDrains {
			continue
		}
		for _, node := range class.nodes {
			if skew.countsBeforeDrain(node) {
				skew.addRunning(node.Machine, labels)
			}
		}
	}
}

// ignores reports whether the constraint leaves out the node because of the taint that an unschedulable node has.
func (skew *Skew) ignores(node *Node) bool { return skew.HonorTaints && node.Unschedulable() }

// countsBeforeDrain reports whether the node is being vacated, and counts with the pods that still run there.
func (skew *Skew) countsBeforeDrain(node *Node) bool {
	return node.Vacating() && (!skew.HonorTaints || node.Active())
}

// addReplaced adds the domains of replaced machines that have pods of the owner. The scheduler counts them until the last pod has left. By host name,
// a machine counts with the pods that it has after the next eviction, so nodes are launched as the drain advances. If all new nodes existed from the
// start, each pod would need its own.
func (skew *Skew) addReplaced(replaced []Machine, beforeDrains bool) {
	for i := range replaced {
		m := &replaced[i]
		switch {
		case skew.HonorTaints || m.Running[skew.owner.ID] == 0:
		case beforeDrains:
			skew.addRunning(m, m.Labels)
		case skew.Key == HostnameKey:
			skew.Pods[m.ID] = m.Running[skew.owner.ID] - 1
		default:
			skew.Pods[m.Labels[skew.Key]] += 0 // adds the domain
		}
	}
}

// addRunning counts a machine with the owner's pods that run there.
func (skew *Skew) addRunning(m *Machine, labels map[string]string) {
	domain := labels[skew.Key]
	if skew.Key == HostnameKey {
		domain = m.ID
	}
	pods := int32(0)
	if skew.MatchesSelf {
		pods = m.Running[skew.owner.ID]
	}
	skew.Pods[domain] += pods
}

// countsShape reports whether the constraint counts nodes of the shape. That does not depend on their size.
func (skew *Skew) countsShape(shape *Shape) bool {
	need := skew.owner
	if shape.AcceptsPods(need) {
		return true
	}
	if !shape.hasSpreadKeys(need) || (skew.HonorTaints && !podneeds.Tolerates(need.Profile.Tolerations, shape.Taints)) {
		return false
	}
	selects := func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, shape.Labels) }
	return skew.IgnoreAffinity || need.Profile.MatchesLabels(shape.Labels) || slices.ContainsFunc(need.NodeAffinity, selects)
}

// Domains returns how many domains the constraint counts. By host name, it is exact only below RequiredDomains.
func (skew *Skew) Domains() int { return len(skew.Pods) + len(skew.Nodes) }

// AddNode lets a constraint by host name count a further node.
func (skew *Skew) AddNode(node *Node) {
	skew.Nodes = append(skew.Nodes, node)
	skew.UpdateGlobalMin()
}

// FewestPods returns the fewest pods in a domain; math.MaxInt32 if there is no domain.
func (skew *Skew) FewestPods() int32 {
	least := int32(math.MaxInt32)
	for _, n := range skew.Pods {
		least = min(least, n)
	}
	for _, node := range skew.Nodes {
		if least <= 0 {
			break
		}
		least = min(least, skew.podsOn(node))
	}
	return least
}

// UpdateGlobalMin updates GlobalMin, and reports whether it has changed.
func (skew *Skew) UpdateGlobalMin() bool {
	before := skew.GlobalMin
	skew.GlobalMin = 0
	if skew.Domains() >= max(1, skew.RequiredDomains) {
		skew.GlobalMin = skew.FewestPods()
	}
	return skew.GlobalMin != before
}

// podsInDomainOf returns the pods in the domain of the node.
func (skew *Skew) podsInDomainOf(node *Node) int32 {
	if skew.Key == HostnameKey {
		return skew.podsOn(node)
	}
	return skew.Pods[node.Shape.Labels[skew.Key]]
}

// Slack returns how many more pods a domain that has this many may get. It is negative if it has too many.
func (skew *Skew) Slack(pods int32) int32 {
	n := mathutil.Saturate(int64(skew.GlobalMin) + int64(skew.MaxSkew) - int64(pods))
	switch {
	case skew.MatchesSelf:
		return n
	case n >= 0: // the pods do not change the count
		return math.MaxInt32
	}
	return -math.MaxInt32
}

// slackOn returns how many more pods all constraints allow on the node.
func slackOn(node *Node, skews []*Skew) int32 {
	n := int32(math.MaxInt32)
	for _, skew := range skews {
		n = min(n, skew.Slack(skew.podsInDomainOf(node)))
	}
	return n
}

// UpdateSkews updates the constraints after pods were placed on a node or removed.
func UpdateSkews(skews []*Skew, entry PodsOnNode) {
	for _, skew := range skews {
		if skew.Needs[entry.Need] && skew.countsShape(entry.Node.Shape) {
			if skew.Key != HostnameKey {
				skew.Pods[entry.Node.Shape.Labels[skew.Key]] += entry.Pods
			}
			skew.UpdateGlobalMin()
		}
	}
}

// hasSpreadKeys reports whether the nodes have the topology keys of all hard spread constraints of the need. The scheduler ignores other nodes.
func (shape *Shape) hasSpreadKeys(need *Need) bool {
	lacksKey := func(s *SpreadConstraint) bool {
		_, labelled := shape.Labels[s.Key]
		return !labelled
	}
	return !slices.ContainsFunc(need.DomainSpreads, lacksKey)
}
