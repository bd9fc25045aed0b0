package drain_test

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

func TestASavingChecksTheNodeThatKueueHasGivenToASuccessor(t *testing.T) {
	drainFor := func(w *world, cause capacity.RemovalCause) {
		instruction := reclaim("r", removal.Removal{Cause: cause}, 1, "a")
		instruction.Stated = true
		w.send(instruction)
		w.wait(5 * time.Second)
	}
	// The service runs on the nodes a and x. Node y has room, too.
	onTwoNodes := func(w *world) {
		w.node("y", 16)
		*inQueue(w, 1).Spec.Replicas = 2
		w.add(replica("other").Node("y"))
		w.admit("x0")
	}
	finish := func(w *world) {
		w.wait(10 * time.Second)
		w.onlyMoves()
	}
	const kept = "Kept a: the replacement of pod ns/a0 has got a node that would leave its workload in fewer zones or on one node"
	check(t, []rule{
		{"the pod stays if its successor joins the other replica", func(w *world) {
			onTwoNodes(w)
			drainFor(w, capacity.RemovalConsolidated)
			w.admit("x1")
			finish(w)
		}, "2s release a a0; 6s " + kept + "; 6s restore a a0"},
		{"also after a restart", func(w *world) {
			onTwoNodes(w)
			drainFor(w, capacity.RemovalConsolidated)
			w.drainer = nil
			w.admit("x1")
			finish(w)
		}, "2s release a a0; 6s " + kept + "; 6s restore a a0"},
		{"it leaves if the successor has another node", func(w *world) {
			onTwoNodes(w)
			drainFor(w, capacity.RemovalConsolidated)
			w.add(deployed("y0").AdmittedAlone().PlacedByKueue("y"))
			finish(w)
		}, "2s release a a0; 6s evict a a0"},
		{"or in a replacement", func(w *world) {
			onTwoNodes(w)
			drainFor(w, capacity.RemovalReplaced)
			w.admit("x1")
			finish(w)
		}, "0s release a a0; 10s evict a a0"},
		{"a service on one node moves to one node", func(w *world) {
			inQueue(w, 2)
			w.add(replica("other").Node("x"))
			drainFor(w, capacity.RemovalConsolidated)
			w.admit("x0")
			w.wait(20 * time.Second)
			w.admit("x1")
			finish(w)
		}, "0s release a a0; 10s evict a a0; 15s release a a1; 30s evict a a1"},
	})
}
