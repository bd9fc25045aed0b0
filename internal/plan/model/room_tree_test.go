package model

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestTheRoomTreeFindsTheSameNodeAsALinearSearch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]*Node, rapid.IntRange(1, 20).Draw(t, "hosts"))
		tree := NewRoomTree(len(nodes), 2)
		index := rapid.IntRange(0, len(nodes)-1)
		amount := rapid.Int64Range(-2, 9)
		for range 60 {
			i := index.Draw(t, "changed")
			nodes[i] = &Node{Free: Vector{amount.Draw(t, "free"), amount.Draw(t, "free")}, Marks: Marks{Leaving: amount.Draw(t, "leaving") == 5}}
			tree.Set(i, nodes[i])
			from := index.Draw(t, "from")
			request := Vector{max(1, amount.Draw(t, "request")), max(0, amount.Draw(t, "request"))}
			skipped := slices.IndexFunc(nodes[from:], func(node *Node) bool {
				return node != nil && !node.Leaving && node.Free[0] >= request[0] && (request[1] == 0 || node.Free[1] >= request[1])
			})
			want := from + skipped
			if skipped < 0 {
				want = len(nodes)
			}
			if got := tree.Next(from, request); got != want {
				t.Fatalf("from host %d on, %v fits on host %d, want %d", from, request, got, want)
			}
		}
	})
}
