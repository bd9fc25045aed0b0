package drain_test

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

func TestASavingKeepsTheSecondNodeOfAServiceWithoutARule(t *testing.T) {
	drainFor := func(w *world, cause capacity.RemovalCause) {
		instruction := reclaim("r", removal.Removal{Cause: cause}, 1, "a")
		instruction.Stated = true
		w.send(instruction)
	}
	twoNodes := func(w *world) {
		w.node("a", 4)
		w.node("b", 4)
		w.add(deployed("p").Node("a"))
		w.add(deployed("q").Node("b"))
	}
	check(t, []rule{
		{"the node stays if only the other one has room", func(w *world) {
			twoNodes(w)
			drainFor(w, capacity.RemovalConsolidated)
		}, "0s Kept a: pod ns/p fits on no other node: 1 would leave its workload in fewer zones or on one node"},
		{"the successor is steered to a third node", func(w *world) {
			twoNodes(w)
			w.node("c", 4, "other")
			drainFor(w, capacity.RemovalConsolidated)
			w.wait(2 * time.Second)
		}, "0s cordon a p; 0s Draining a; 0s try a p; 0s steer b; 2s try a p; 2s evict a p; 2s confirm a; 2s Drained a"},
		{"a service on two other nodes is not steered", func(w *world) {
			twoNodes(w)
			w.node("c", 4)
			w.add(deployed("r").Node("c"))
			drainFor(w, capacity.RemovalConsolidated)
		}, "0s cordon a p; 0s Draining a; 0s try a p; 0s evict a p"},
		{"a replacement does not wait for a further node", func(w *world) {
			twoNodes(w)
			drainFor(w, capacity.RemovalReplaced)
		}, "0s cordon a p; 0s Draining a; 0s try a p; 0s evict a p"},
	})
}
