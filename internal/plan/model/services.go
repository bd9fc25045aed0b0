package model

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// A consolidation must not move a service from several nodes to one. Services without a spread constraint share a need if their pods are equal, so
// the spread of the need does not show that. The cluster therefore lists some replicas of each such service, and the search for consolidations tracks
// these. The manager enforces the rule before each eviction.

// Replica is a pod of a service without a rule. No two replicas of a service run on the same machine.
type Replica struct {
	Need *Need
	// From is the machine that runs it.
	From *Node
	// Service has all listed replicas of its service, this one included.
	Service []*Replica
	// at is the replica's node in the plan. It is not updated if the service has two nodes without this replica.
	at *Node
}

// TrackReplicas reads the replicas that the machines run. Until it is called, the placement has none.
//
// It returns the last node of each service whose other replicas an earlier consolidation is moving. The pods of these nodes must not move yet,
// because it is not known where the other replicas will run.
func (p *Placement) TrackReplicas() (lastNodes []*Node) {
	machines := p.Nodes[:len(p.Machines)]
	p.replicas = make(map[*Node][]*Replica, len(machines))
	services := make(map[podneeds.ServiceID][]*Replica, len(p.Needs))
	for _, node := range machines {
		for service, needID := range node.Machine.Replicas {
			if need := p.ByID[needID]; need != nil {
				services[service] = append(services[service], &Replica{Need: need, From: node, at: node})
			}
		}
	}
	for _, id := range mathutil.SortedKeys(services) {
		service := services[id]
		if len(service) < 2 {
			continue
		}
		for _, r := range service {
			r.Service = service
			onNode := p.replicas[r.From]
			if onNode == nil {
				onNode = make([]*Replica, 0, len(r.From.Machine.Replicas))
			}
			p.replicas[r.From] = append(onNode, r)
		}
		if node, several := service[0].serviceNode(); node != nil && !several {
			lastNodes = append(lastNodes, node)
		}
	}
	return lastNodes
}

// ReplicasFrom returns the replicas that a machine runs.
func (p *Placement) ReplicasFrom(node *Node) []*Replica {
	return slices.DeleteFunc(slices.Clone(p.replicas[node]), func(r *Replica) bool { return r.From != node })
}

// hasPlace reports whether the replica's node still has a place for it.
func (r *Replica) hasPlace() bool { return !r.at.Leaving && r.at.PodsOf(r.Need) > 0 }

// ServiceNodes returns the nodes on which replicas of the service have a place.
func (r *Replica) ServiceNodes() (nodes []*Node) {
	for _, other := range r.Service {
		if other.hasPlace() {
			nodes = AppendUnique(nodes, other.at)
		}
	}
	return nodes
}

// serviceNode returns the first of ServiceNodes, or nil, and whether there are several.
func (r *Replica) serviceNode() (first *Node, several bool) {
	for _, other := range r.Service {
		if other.at == first || !other.hasPlace() {
			continue
		}
		if first != nil {
			return first, true
		}
		first = other.at
	}
	return first, false
}

// NeedsNode reports whether the replica has lost its place, and its service has fewer than two nodes.
func (r *Replica) NeedsNode() bool {
	if r.hasPlace() {
		return false
	}
	_, several := r.serviceNode()
	return !several
}

// DisplacedReplicas returns the replicas that had their place on a node, and now need another one.
func (p *Placement) DisplacedReplicas(node *Node) (displaced []*Replica) {
	for _, r := range p.replicas[node] {
		if r.at == node && r.NeedsNode() {
			displaced = AppendUnique(displaced, r)
		}
	}
	return displaced
}

// MoveReplica records that a replica takes one of the open places of a node.
func (p *Placement) MoveReplica(r *Replica, to *Node) {
	Assign(p, &r.at, to)
	p.replicas[to] = AppendUnique(p.replicas[to], r) // Try does not undo this, so readers check Replica.at
}

// KeepsServices guards that each service keeps two nodes. It moves the displaced replicas to the nodes that have got pods in the proposal.
func (p *Placement) KeepsServices(o Outcome) bool {
	if len(p.replicas) == 0 {
		return true
	}
	var displaced []*Replica
	examined := map[*Node]bool{}
	for _, c := range o.Changes {
		if c.Pods < 0 && !examined[c.Node] {
			examined[c.Node] = true
			displaced = append(displaced, p.DisplacedReplicas(c.Node)...)
		}
	}
	for _, r := range displaced {
		if !r.NeedsNode() {
			continue
		}
		to := p.bestTargetFor(r, o)
		if to == nil {
			return false
		}
		p.MoveReplica(r, to)
	}
	return true
}

// bestTargetFor returns a node that has got pods like the replica, and has no replica of its service. Of these, it takes the one with the most places
// that no other replica takes. It returns nil if there is none.
func (p *Placement) bestTargetFor(r *Replica, o Outcome) (best *Node) {
	taken := r.ServiceNodes()
	most := int32(0)
	for _, c := range o.Changes {
		if c.Need != r.Need || c.Pods <= 0 || slices.Contains(taken, c.Node) {
			continue
		}
		if places := p.OpenPlaces(c.Node, r.Need) - p.replicasMovedTo(c.Node, r.Need); places > most {
			best = c.Node
			most = places
		}
	}
	return best
}

func (p *Placement) replicasMovedTo(node *Node, need *Need) (n int32) {
	for _, r := range p.replicas[node] {
		if r.at == node && r.From != node && r.Need == need {
			n++
		}
	}
	return n
}

// ServicesWithin counts the services whose replicas all have one need, and have their places on these nodes.
func (p *Placement) ServicesWithin(nodes []*Node) map[*Need]int32 {
	if len(p.replicas) == 0 {
		return nil
	}
	within := make(map[*Node]bool, len(nodes))
	for _, node := range nodes {
		within[node] = true
	}
	services := map[*Need]int32{}
	for _, node := range nodes {
		for _, r := range p.replicas[node] {
			differs := func(other *Replica) bool { return other.Need != r.Need || !within[other.at] }
			// Each service is counted once, at its first replica.
			if r == r.Service[0] && r.at == node && !slices.ContainsFunc(r.Service, differs) {
				services[r.Need]++
			}
		}
	}
	return services
}
