package plan

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestTheRoomTreeFindsTheSameHostAsALinearSearch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		hosts := make([]*host, rapid.IntRange(1, 20).Draw(t, "hosts"))
		tree, index, amount := newRoomTree(len(hosts), 2), rapid.IntRange(0, len(hosts)-1), rapid.Int64Range(-2, 9)
		for range 60 {
			i := index.Draw(t, "changed")
			hosts[i] = &host{free: vector{amount.Draw(t, "free"), amount.Draw(t, "free")}, marks: marks{leaving: amount.Draw(t, "leaving") == 5}}
			tree.set(i, hosts[i])
			from, request := index.Draw(t, "from"), vector{max(1, amount.Draw(t, "request")), max(0, amount.Draw(t, "request"))}
			skipped := slices.IndexFunc(hosts[from:], func(h *host) bool {
				return h != nil && !h.leaving && h.free[0] >= request[0] && (request[1] == 0 || h.free[1] >= request[1])
			})
			want := from + skipped
			if skipped < 0 {
				want = len(hosts)
			}
			if got := tree.next(from, request); got != want {
				t.Fatalf("from host %d on, %v fits on host %d, want %d", from, request, got, want)
			}
		}
	})
}
