package model

import (
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// The methods in this file read a placement, and change nothing.

// Unplaced returns how many pods of the need have no place. It is negative if there are more places than pods.
func (p *Placement) Unplaced(need *Need) int32 { return need.Count - p.StateOf(need).Placed }

// TotalUnplaced returns how many pods have no place.
func (p *Placement) TotalUnplaced() (n int64) {
	for _, need := range p.Needs {
		n += int64(max(0, p.Unplaced(need)))
	}
	return n
}

// Placed returns how many members of the unit have a place.
func (p *Placement) Placed(unit *Unit) int32 {
	n := int64(0)
	for _, need := range unit.Needs {
		n += int64(p.StateOf(need).Placed)
	}
	return mathutil.Saturate(n)
}

// HasRunningPods reports whether a member certainly runs: not all are pending, and some have places on Active machines.
func (p *Placement) HasRunningPods(unit *Unit) bool {
	hasBoundPods := func(need *Need) bool { return need.Count > need.Pending }
	return slices.ContainsFunc(unit.Needs, hasBoundPods) && slices.ContainsFunc(p.NodesOf(unit.Needs...), (*Node).Active)
}

// MainNode returns the node with most members of the unit, or nil if none has a place.
func (p *Placement) MainNode(unit *Unit) (best *Node) {
	most := int64(0)
	for _, node := range p.NodesOf(unit.Needs...) {
		if n := node.PodsOfUnit(unit); n > most {
			best = node
			most = n
		}
	}
	return best
}

// MainDomain returns the domain with most members of the unit, the first by name if they are equal, and how many it has.
func (p *Placement) MainDomain(unit *Unit) (best string, most int32) {
	for value, n := range p.members[unit] {
		if n > most || (n == most && value < best) {
			best = value
			most = n
		}
	}
	return best, most
}

// NewNodes returns the nodes that this plan adds.
func (p *Placement) NewNodes() []*Node { return p.Nodes[len(p.Machines):] }

// LaunchableNodes returns how many more nodes of a pool the stock and the limits allow.
func (p *Placement) LaunchableNodes(pool *Pool) int32 {
	n := p.Stock[pool.Index]
	for j, part := range pool.LimitUses {
		if part > 0 {
			n = min(n, int32(min(max(p.LimitsLeft[j]/part+mathutil.Tiny, 0), math.MaxInt32)))
		}
	}
	return n
}

// FreelyPackable reports whether the need's pods may be packed by their resources alone: nothing ties them to certain nodes of a domain, or limits
// their number on a node.
func (p *Placement) FreelyPackable(need *Need) bool {
	hasPoolBackoff := len(p.StateOf(need).Pools) > 0
	return !need.Unit.SameNode && !need.TiedToNode && len(need.AntiAffinities) == 0 && !hasPoolBackoff && !need.HasScores()
}

// OpenPlaces returns how many of the need's places on the node have no running pod yet. The running pods have to be known.
func (p *Placement) OpenPlaces(node *Node, need *Need) int32 {
	if i := node.indexOf(need); i >= 0 {
		return node.OpenPlacesOf(node.PodCounts[i])
	}
	return 0
}

// OpenPlacesOf is like Placement.OpenPlaces, for one of the node's pod counts.
func (node *Node) OpenPlacesOf(count PodCount) int32 {
	if node.Active() && !node.Leaving {
		return max(count.Pods-count.running, 0)
	}
	return max(count.Pods, 0)
}

// DomainsWith returns in how many domains of one of its topology keys the need has places.
func (p *Placement) DomainsWith(need *Need, key string) (domains int) {
	for _, n := range p.StateOf(need).Counts[key] {
		if n > 0 {
			domains++
		}
	}
	return domains
}
