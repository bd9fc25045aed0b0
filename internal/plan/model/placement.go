package model

import "slices"

// Placement is the plan while it is made: which nodes there are, which pods they have, and what is left of stock and limits.
// Only the methods in this file and the function Assign change it, so that Try can undo every change.
type Placement struct {
	*Problem
	Budget
	// Nodes are the cluster's machines, followed by the nodes that this plan adds.
	Nodes []*Node
	// Static are the nodes that the autoscaler does not own. See static.go.
	Static      []*Node
	NodesInZone []int32     // number of nodes, by zone
	Stock       []int32     // by Pool.Index
	LimitsLeft  []float64   // of each of the cluster's limits
	needStates  []NeedState // by Need.Index
	// inDomain counts the pods of each term of affinity or anti-affinity in each domain.
	inDomain map[domainOf]int32
	// members counts the pods of units that have to share a domain, by Shape.DomainFor.
	members map[*Unit]map[string]int32
	// replicas has, for each node, the replicas that it runs and those that were ever moved to it. See services.go.
	replicas map[*Node][]*Replica
	// NoNewHeadroom is true if no nodes are launched for headroom, because pods need the rest of a limit.
	NoNewHeadroom bool
	// BeforeDrains makes spread constraints count vacated and replaced machines with the pods that run there now. These machines then get no pods.
	BeforeDrains bool
	// EnlargedAtLimit is true if some pods have a place only because new nodes were made larger at a limit on the number of machines.
	EnlargedAtLimit bool
	journal         journal
	index           nodeIndex
	// draft is a buffer of admitsGains.
	draft Node
}

type domainOf struct {
	Term
	value string
}

// NewPlacement returns the cluster's machines with only their unchanged pods.
func NewPlacement(in *Problem) *Placement {
	p := &Placement{
		Problem: in, Budget: Budget{Effort: MaxEffort, Visits: maxVisits}, NodesInZone: make([]int32, len(in.Zones)),
		needStates: make([]NeedState, len(in.Needs)), inDomain: map[domainOf]int32{}, members: map[*Unit]map[string]int32{}, index: newNodeIndex(),
	}
	p.addMachines()
	p.addStatic()
	for _, pool := range p.AllPools {
		p.Stock = append(p.Stock, pool.Available)
	}
	for _, l := range p.limits {
		p.LimitsLeft = append(p.LimitsLeft, l.Left)
	}
	for _, need := range p.Needs {
		p.StateOf(need).places = make([]place, 0, min(int(need.Count-need.Pending), len(p.Nodes), usualNodes))
		if len(need.DomainKeys) > 0 {
			p.StateOf(need).Counts = map[string]map[string]int32{}
		}
		for _, key := range need.DomainKeys {
			p.StateOf(need).Counts[key] = map[string]int32{}
		}
		if len(need.Unit.SameDomain) > 0 {
			p.members[need.Unit] = map[string]int32{}
		}
	}
	return p
}

// addMachines allocates the nodes together, as there may be thousands.
func (p *Placement) addMachines() {
	nodes := make([]Node, len(p.Machines))
	p.Nodes = make([]*Node, len(nodes))
	resources := len(p.Space.Names)
	free := make(Vector, len(nodes)*resources)
	for i := range p.Machines {
		node := &nodes[i]
		n := &p.Machines[i]
		node.NodeSpec = *n
		node.Pods = n.Unchanged.Pods
		node.inPlacement = true
		node.Free = n.roomForChangedNeeds(free[i*resources : i*resources : (i+1)*resources])
		p.index.register(node)
		p.setListed(node, true)
		p.Nodes[i] = node
		p.NodesInZone[n.Zone]++
	}
}

// setListed tells the index whether a node is in Nodes.
func (p *Placement) setListed(node *Node, listed bool) {
	Assign(p, &node.entry.listed, listed)
	p.notify((*nodeIndex).relist, node)
}

// notify tells the index that a field of the node was assigned, and again if that is undone.
func (p *Placement) notify(note func(*nodeIndex, *Node), node *Node) {
	note(&p.index, node)
	if len(p.journal.starts) > 0 {
		p.record(Change{set: func(bool) { note(&p.index, node) }})
	}
}

// Place puts n pods of the need on a node; a negative n removes them.
func (p *Placement) Place(node *Node, need *Need, n int32) {
	if n != 0 {
		p.record(Change{PodsOnNode: PodsOnNode{Node: node, PodCount: PodCount{Need: need, Pods: n}}, wasEmpty: node.Pods == 0})
		p.addPods(node, need, n)
	}
}

func (p *Placement) addPods(node *Node, need *Need, n int32) {
	state := p.StateOf(need)
	state.put(node, need, n)
	p.index.touch(node)
	for _, key := range need.DomainKeys {
		state.Counts[key][node.Shape.Labels[key]] += n
	}
	for _, term := range need.affinityTerms {
		if value, labelled := node.Shape.Labels[term.Key]; labelled {
			p.inDomain[domainOf{Term: term, value: value}] += n
		}
	}
	if len(need.Unit.SameDomain) > 0 {
		p.members[need.Unit][node.Shape.DomainFor(need.Unit)] += n
	}
}

// RemoveAllPods removes all pods from a node, and returns them.
func (p *Placement) RemoveAllPods(node *Node) []PodCount {
	counts := slices.Clone(node.PodCounts)
	for _, count := range counts {
		p.Place(node, count.Need, -count.Pods)
	}
	return counts
}

// PlacePodCounts puts the pods on a node. It checks no rule.
func (p *Placement) PlacePodCounts(node *Node, counts []PodCount) {
	for _, count := range counts {
		p.Place(node, count.Need, count.Pods)
	}
}

// RemoveUnit removes the unit's members from the nodes for which off returns true.
func (p *Placement) RemoveUnit(unit *Unit, off func(*Node) bool) {
	for _, node := range p.NodesOf(unit.Needs...) {
		for _, need := range unit.Needs {
			if n := node.PodsOf(need); n > 0 && off(node) {
				p.Place(node, need, -n)
				Assign(p, &node.LostPods, true)
			}
		}
	}
}

// GiveUpGang removes the places of a gang that cannot be completed. It does nothing if a member runs, as its machines are in use.
func (p *Placement) GiveUpGang(unit *Unit) bool {
	if p.Placed(unit) == 0 || p.HasRunningPods(unit) {
		return false
	}
	p.RemoveUnit(unit, AnyNode)
	return true
}

// TakeStock subtracts the nodes from the stock and the limits if n is 1, and returns them if n is -1.
func (p *Placement) TakeStock(n int32, nodes ...*Node) {
	for _, node := range nodes {
		p.subtractStock(node.Pool, n)
		p.record(Change{PodsOnNode: PodsOnNode{Node: node}, Launched: n})
	}
}

func (p *Placement) subtractStock(pool *Pool, n int32) {
	p.Stock[pool.Index] -= n
	for _, other := range p.SameStock[pool.Index] {
		p.Stock[other] -= n
	}
	p.NodesInZone[pool.Zone] += n
	for j, part := range pool.LimitUses {
		p.LimitsLeft[j] -= float64(n) * part
	}
}

// RaiseLimit adds to what is left of a limit.
func (p *Placement) RaiseLimit(j int, amount float64) {
	Assign(p, &p.LimitsLeft[j], p.LimitsLeft[j]+amount)
}

// RaiseStock adds to the stock of a pool.
func (p *Placement) RaiseStock(pool *Pool, n int32) {
	Assign(p, &p.Stock[pool.Index], p.Stock[pool.Index]+n)
}

// KeepFree sets a fraction of the node's room aside, so that pods that are placed later cannot use it.
func (p *Placement) KeepFree(node *Node, part float64) { p.SetAside(node, part, node.Shape.Room) }

// SetAside is like KeepFree, for a fraction of any amounts of resources.
func (p *Placement) SetAside(node *Node, part float64, of Vector) {
	free := slices.Clone(node.Free)
	free.Reduce(part, of)
	Assign(p, &node.Free, free)
	p.notify((*nodeIndex).touch, node)
}

// launch takes a node of the pool from the stock. The caller has to put it into Placement.Nodes.
func (p *Placement) launch(pool *Pool) *Node {
	node := NewDraft(pool)
	node.inPlacement = true
	p.index.register(node)
	p.setListed(node, true)
	p.TakeStock(1, node)
	return node
}

// AddNode adds a node of the pool to the plan.
func (p *Placement) AddNode(pool *Pool) *Node {
	node := p.launch(pool)
	p.Nodes = append(p.Nodes, node)
	return node
}

// markLeaving marks a node as leaving. An added one returns to the stock.
func (p *Placement) markLeaving(node *Node) {
	if node.IsNew() && !node.returnedToStock() {
		p.TakeStock(-1, node)
	}
	Assign(p, &node.Leaving, true)
}

// ReplaceAt replaces the new node at index i by a new node of the pool, and moves the pods there. It returns false if the pool is nil.
func (p *Placement) ReplaceAt(i int, pool *Pool) bool {
	if pool == nil {
		return false
	}
	old := p.Nodes[i]
	node := p.launch(pool)
	p.markLeaving(old)
	p.setListed(old, false)
	node.TargetUsage = old.TargetUsage
	node.GrowthRoom = old.GrowthRoom
	node.MaxPrice = old.MaxPrice
	node.entry.serial = old.entry.serial
	Assign(p, &p.Nodes[i], node)
	p.PlacePodCounts(node, p.RemoveAllPods(old))
	return true
}

// ReplaceByDrafts moves the pods of leaving nodes to new nodes like the drafts. The drafts must have the same pods in total.
func (p *Placement) ReplaceByDrafts(leaving, drafts []*Node) {
	for _, node := range leaving {
		p.RemoveAllPods(node)
	}
	p.DropEmpty()
	for _, draft := range drafts {
		node := p.AddNode(draft.Pool)
		Assign(p, &node.ChosenByPacker, true)
		p.PlacePodCounts(node, draft.PodCounts)
	}
}

// DropEmpty returns new nodes without pods to the stock. It reports whether there were any.
func (p *Placement) DropEmpty() bool { return p.DropEmptyFrom(len(p.Machines)) }

// DropEmptyFrom is like DropEmpty, for the nodes from an index on.
func (p *Placement) DropEmptyFrom(first int) bool {
	if !slices.ContainsFunc(p.Nodes[first:], func(node *Node) bool { return node.Pods == 0 }) {
		return false
	}
	before := p.Nodes // Try may return to it
	p.Nodes = append(make([]*Node, 0, len(before)), before[:first]...)
	for _, node := range before[first:] {
		if node.Pods == 0 {
			p.markLeaving(node)
			p.setListed(node, false)
		} else {
			p.Nodes = append(p.Nodes, node)
		}
	}
	return true
}
