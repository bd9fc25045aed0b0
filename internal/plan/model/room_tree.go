package model

import "math/bits"

// RoomTree finds the next node of a list that may have room for a pod, without examining each full one. It is a binary tree
// in which node i has the children 2i and 2i+1, and the nodes are the leaves. Each node has the most that a node below it
// has free of each resource.
type RoomTree struct {
	cells                    []int64
	nodes, leaves, resources int
}

// NewRoomTree returns a tree in which no node has room.
func NewRoomTree(nodes, resources int) RoomTree {
	leaves := 1 << bits.Len(uint(nodes))
	return RoomTree{cells: make([]int64, 2*leaves*resources), nodes: nodes, leaves: leaves, resources: resources}
}

func (t RoomTree) most(node int) Vector { return t.cells[node*t.resources : (node+1)*t.resources] }

// Set records what the node with index i has free. A node that is being reclaimed has nothing.
func (t RoomTree) Set(i int, node *Node) {
	for r, free := range node.Free {
		if node.Reclaiming() {
			free = 0
		}
		free = max(free, 0)
		for cell := t.leaves + i; cell > 0 && t.most(cell)[r] != free; cell /= 2 {
			t.most(cell)[r] = free
			free = max(free, t.most(cell ^ 1)[r])
		}
	}
}

// Next returns the first index from i on of a node with the requested resources, or else the number of nodes.
func (t RoomTree) Next(i int, request Vector) int {
	for node := t.leaves + i; ; {
		switch {
		case !request.Within(t.most(node)):
			// Continue with the largest subtree that begins after this one.
			node = (node + 1) >> bits.TrailingZeros(uint(node+1))
			if node == 1 {
				return t.nodes
			}
		case node >= t.leaves:
			return node - t.leaves
		default:
			node *= 2
		}
	}
}
