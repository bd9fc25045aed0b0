package plan

import "math/bits"

// roomTree finds the next host of a list that may have room for a pod, without examining each full one. It is a binary tree
// in which node i has the children 2i and 2i+1, and the hosts are the leaves. Each node has the most that a host below it
// has free of each resource.
type roomTree struct {
	cells                    []int64
	hosts, leaves, resources int
}

func newRoomTree(hosts, resources int) roomTree {
	leaves := 1 << bits.Len(uint(hosts))
	return roomTree{make([]int64, 2*leaves*resources), hosts, leaves, resources}
}

func (t roomTree) most(node int) vector { return t.cells[node*t.resources : (node+1)*t.resources] }

// set records what the host with index i has free. A host that is being reclaimed has nothing.
func (t roomTree) set(i int, h *host) {
	for r, free := range h.free {
		if h.reclaiming() {
			free = 0
		}
		free = max(free, 0)
		for node := t.leaves + i; node > 0 && t.most(node)[r] != free; node /= 2 {
			t.most(node)[r], free = free, max(free, t.most(node ^ 1)[r])
		}
	}
}

// next returns the first index from i on of a host with the requested resources, or else the number of hosts.
func (t roomTree) next(i int, request vector) int {
	for node := t.leaves + i; ; {
		switch {
		case !request.within(t.most(node)):
			// Continue with the largest subtree that begins after this one.
			if node = (node + 1) >> bits.TrailingZeros(uint(node+1)); node == 1 {
				return t.hosts
			}
		case node >= t.leaves:
			return node - t.leaves
		default:
			node *= 2
		}
	}
}
