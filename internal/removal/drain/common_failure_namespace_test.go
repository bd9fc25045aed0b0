package drain_test

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// addShop adds the nodes c and d. Each has a database of another namespace than those of loseDatabases.
func addShop(w *world) {
	for _, node := range []string{"c", "d"} {
		w.node(node, 4)
		w.add(ready(builders.Pod("shop", node+"-0").Requests("cpu", "1").Owner("StatefulSet", node)).Node(node))
	}
}

func TestFailuresOfOneNamespaceStopOnlyItsOwnEvictions(t *testing.T) {
	after := func(wait time.Duration, next func(*world)) func(*world) {
		return func(w *world) {
			loseDatabases(w, 3)
			addShop(w)
			w.wait(wait)
			next(w)
			w.only("cordon", "Kept")
		}
	}
	drainC := func(w *world) { w.send(reclaim("s", replaced, 1, "c")) }
	// loseC replaces node c, whose database gets a successor that is not Ready.
	loseC := func(w *world) {
		drainC(w)
		w.wait(40 * time.Second)
		w.add(builders.Pod("shop", "c-0").UID("second-c").Owner("StatefulSet", "c").Node("x"))
		delete(w.nodes, "c")
		w.send()
		w.wait(20 * time.Second)
		w.skip()
	}
	drainD := func(w *world) { w.send(reclaim("t", replaced, 1, "d")) }
	check(t, []rule{
		{"another namespace does not wait while the successors start", after(0, drainC), "1m0s cordon c c-0"},
		{"nor after they have failed", after(59*time.Minute, drainC), "1h0m0s cordon c c-0"},
		{"a node with pods of both stays", after(59*time.Minute, func(w *world) {
			w.add(database("beside").Node("c"))
			drainC(w)
		}), "1h0m0s Kept c: pods of 3 workloads have no available replacement pod, among them StatefulSet ns/db0 and StatefulSet ns/db1. Only..."},
		{"all drains wait while a successor of a second namespace starts", after(59*time.Minute, func(w *world) {
			loseC(w)
			drainD(w)
			w.wait(time.Minute)
			w.becomeReady("c-0")
			w.wait(5 * time.Second)
		}), "1h2m5s cordon d d-0"},
		{"and stop when it has failed", after(59*time.Minute, func(w *world) {
			loseC(w)
			w.wait(59 * time.Minute)
			drainD(w)
		}), "2h0m0s Kept d: pods of 4 workloads have no available replacement pod, among them StatefulSet ns/db0 and StatefulSet shop/c"},
	})
}

func TestTheAutoscalerLearnsWhichMachinesAStoppedNamespaceLeavesFree(t *testing.T) {
	w := newWorld(t)
	loseDatabases(w, 3)
	addShop(w)
	w.wait(time.Hour)
	if got := w.successors; got.StoppedNamespace != "ns" || !slices.Equal(got.WithoutReadyPods, []string{"c", "d", "x"}) {
		t.Errorf("namespace %q is stopped, except on %v; want ns, except on c, d and x", got.StoppedNamespace, got.WithoutReadyPods)
	}
}
