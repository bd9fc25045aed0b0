package model

import (
	"iter"
	"slices"
)

// NeedState is the state of a need in a placement.
type NeedState struct {
	Placed int32
	// Counts are its pods by topology key and domain.
	Counts map[string]map[string]int32
	// places has each node with its pods once, in no order. PodCount.slot is the index.
	places []place
	Backoffs
}

// usualNodes bounds the entries of NeedState.places that are allocated in advance.
const usualNodes = 256

type place struct {
	node *Node
	pods int32
	// class is the number of the node's classIndex. Reading it from the node would often miss the processor's cache.
	class int32
}

// StateOf returns the state of a need.
func (p *Placement) StateOf(need *Need) *NeedState { return &p.needStates[need.Index] }

// PlacesOf returns the nodes with pods of the need and the number of these, in no order. The caller must not place pods of the need meanwhile.
func (p *Placement) PlacesOf(need *Need) iter.Seq2[*Node, int32] {
	return func(yield func(*Node, int32) bool) {
		for _, e := range p.StateOf(need).places {
			if !yield(e.node, e.pods) {
				return
			}
		}
	}
}

// CountNodes returns how many nodes have pods of the need.
func (p *Placement) CountNodes(need *Need) int { return len(p.StateOf(need).places) }

// NodesOf returns the nodes with pods of any of the needs, in the order of Placement.Nodes.
func (p *Placement) NodesOf(needs ...*Need) (nodes []*Node) {
	for _, need := range needs {
		for node := range p.PlacesOf(need) {
			nodes = append(nodes, node)
		}
	}
	slices.SortFunc(nodes, InPlanOrder)
	return slices.Compact(nodes)
}

// put is Node.Put for a node of the plan.
func (state *NeedState) put(node *Node, need *Need, n int32) {
	state.Placed += n
	Take(node.Free, need, n)
	node.Pods += int64(n)
	i := node.indexOf(need)
	if i < 0 {
		count := PodCount{Need: need, Pods: n, slot: int32(len(state.places))}
		if !node.IsNew() {
			count.running = node.Machine.Running[need.ID]
		}
		node.PodCounts = append(node.PodCounts, count)
		state.places = append(state.places, place{node: node, pods: n, class: int32(node.entry.class.number)})
		return
	}
	count := &node.PodCounts[i]
	count.Pods += n
	state.places[count.slot].pods = count.Pods
	if count.Pods != 0 {
		return
	}
	last := state.places[len(state.places)-1]
	state.places[count.slot] = last
	state.places = state.places[:len(state.places)-1]
	last.node.PodCounts[last.node.indexOf(need)].slot = count.slot
	node.PodCounts = slices.Delete(node.PodCounts, i, i+1)
}
