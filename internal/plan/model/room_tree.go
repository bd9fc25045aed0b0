package model

import "math/bits"

// RoomTree finds the next host of a list that may have room for a pod, without examining each full one. It is a binary tree
// in which node i has the children 2i and 2i+1, and the hosts are the leaves. Each node has the most that a host below it
// has free of each resource.
type RoomTree struct {
	cells                    []int64
	hosts, leaves, resources int
}

// NewRoomTree returns a tree in which no host has room.
func NewRoomTree(hosts, resources int) RoomTree {
	leaves := 1 << bits.Len(uint(hosts))
	return RoomTree{cells: make([]int64, 2*leaves*resources), hosts: hosts, leaves: leaves, resources: resources}
}

func (t RoomTree) most(node int) Vector { return t.cells[node*t.resources : (node+1)*t.resources] }

// Set records what the host with index i has free. A host that is being reclaimed has nothing.
func (t RoomTree) Set(i int, h *Host) {
	for r, free := range h.Free {
		if h.Reclaiming() {
			free = 0
		}
		free = max(free, 0)
		for node := t.leaves + i; node > 0 && t.most(node)[r] != free; node /= 2 {
			t.most(node)[r] = free
			free = max(free, t.most(node ^ 1)[r])
		}
	}
}

// Next returns the first index from i on of a host with the requested resources, or else the number of hosts.
func (t RoomTree) Next(i int, request Vector) int {
	for node := t.leaves + i; ; {
		switch {
		case !request.Within(t.most(node)):
			// Continue with the largest subtree that begins after this one.
			node = (node + 1) >> bits.TrailingZeros(uint(node+1))
			if node == 1 {
				return t.hosts
			}
		case node >= t.leaves:
			return node - t.leaves
		default:
			node *= 2
		}
	}
}
