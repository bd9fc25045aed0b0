package engine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestLargeClustersWithPendingPodsArePlannedFirstAndStarveNoOther(t *testing.T) {
	e := newEngine(testPolicy())
	e.QueuePlans(2)
	send := func(id string, rows int, pending int32) {
		needs := make([]podneeds.Need, rows)
		for i := range needs {
			needs[i].ID = fmt.Sprint(i)
		}
		needs[0].Count = pending
		needs[0].Pending = pending
		e.send(epoch, &rollups.RollUp{Cluster: id, Needs: needs})
	}
	begun := map[string]Batch{}
	expect := func(why string, want ...string) {
		t.Helper()
		var got []string
		for due := e.PassDue(); !due.IsZero() && due.Sub(epoch) <= e.Policy().PassDebounce; due = e.PassDue() {
			for _, b := range Batches(func() (Batch, bool) { return e.Begin(epoch) }) {
				got = append(got, b.Clusters[0].ID)
				begun[b.Clusters[0].ID] = b
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s: the plans of %v begin, want %v", why, got, want)
		}
	}
	finish := func(ids ...string) {
		for _, id := range ids {
			b := begun[id]
			e.Finish(epoch, b, e.Planner(b.Offerings, b.Clusters))
		}
	}
	for _, id := range []string{"a", "b", "c", "d", "e", "f", "g"} {
		send(id, largeClusterSize, 0)
	}
	send("y", largeClusterSize, 1)
	send("z", largeClusterSize, 1)
	expect("pending pods come first", "y", "z", "a")
	send("small", 1, 0)
	expect("a small cluster never waits", "small")
	send("e", largeClusterSize, 1)
	expect("a pending pod ends the wait", "e")
	send("b", largeClusterSize+1, 0)
	finish("a")
	expect("the others go on in their order", "b")
	e.Forget(epoch, "c")
	finish("y", "z", "e", "b")
	expect("then they get all cores", "d", "f")
}
