package drain_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
)

// database is the only pod of a StatefulSet.
func database(name string) *builders.PodBuilder { return member(name+"-0", "StatefulSet", name) }

// recreate adds the successor of a database to node x. It is not Ready.
func (w *world) recreate(name string) {
	w.add(database(name).UID("second-" + name).Node("x"))
	w.pods[name+"-0"].Status.Conditions = nil
}

// loseDatabases replaces node a with so many databases, whose successors do not become Ready. Node b has the database other.
func loseDatabases(w *world, count int) {
	serving(w)
	w.add(database("other").Node("b"))
	for i := range count {
		w.add(database(fmt.Sprint("db", i)).Node("a"))
	}
	w.send(reclaim("r", replaced, 1, "a"))
	w.wait(40 * time.Second)
	for i := range count {
		w.recreate(fmt.Sprint("db", i))
	}
	delete(w.nodes, "a")
	w.send()
	w.wait(20 * time.Second)
	w.skip()
}

func TestNoDrainStartsWhileTheSuccessorsOfSeveralWorkloadsFail(t *testing.T) {
	const refused = "Kept b: pods of 3 workloads have no available replacement pod, among them StatefulSet ns/db0 and StatefulSet ns/db1" +
		". Only nodes with Ready pods of namespace ns wait"
	afterAnHour := func(lost int, next func(*world)) func(*world) {
		return func(w *world) {
			loseDatabases(w, lost)
			w.wait(59 * time.Minute)
			next(w)
			w.only("cordon", "Kept")
		}
	}
	drainB := func(why removal.Removal) func(*world) {
		return func(w *world) { w.send(reclaim("s", why, 1, "b")) }
	}
	check(t, []rule{
		{"a replacement is refused", afterAnHour(3, drainB(replaced)), "1h0m0s " + refused},
		{"two workloads are not enough", afterAnHour(2, drainB(replaced)), "1h0m0s cordon b other-0"},
		{"an interruption goes on", afterAnHour(3, drainB(notified)), "1h0m0s cordon b other-0"},
		{"so does preemption", afterAnHour(3, func(w *world) {
			instruction := reclaim("s", removal.Removal{Cause: capacity.RemovalPreempted}, 1, "b")
			instruction.Below = new(int32(100))
			w.send(instruction)
		}), "1h0m0s cordon b other-0"},
		{"and the drain of a node without a Ready pod", afterAnHour(3, func(w *world) {
			w.send(reclaim("s", replaced, 1, "x"))
		}), "1h0m0s cordon x db0-0"},
		{"and of a node that may be the cause", afterAnHour(3, func(w *world) {
			instruction := reclaim("s", replaced, 1, "b")
			instruction.DespiteFailures = true
			w.send(instruction)
		}), "1h0m0s cordon b other-0"},
		{"drains resume when a successor is Ready", afterAnHour(3, func(w *world) {
			w.becomeReady("db2-0")
			drainB(replaced)(w)
		}), "1h0m0s cordon b other-0"},
		{"or when a pod works a day later", afterAnHour(3, func(w *world) {
			w.add(database("early").Node("x"))
			drainB(replaced)(w)
			w.send()
			w.wait(24 * time.Hour)
			w.add(database("late").Node("x"))
			w.wait(time.Hour)
			drainB(replaced)(w)
		}), "1h0m0s " + refused + "; 26h0m0s cordon b other-0"},
		{"a restart forgets nothing", afterAnHour(3, func(w *world) {
			w.feed.Awaited = w.successors.Awaited
			w.drainer = nil
			drainB(replaced)(w)
		}), "1h0m0s " + refused},
		{"a drain waits while the successors start", func(w *world) {
			loseDatabases(w, 3)
			drainB(replaced)(w)
			w.wait(time.Minute)
			w.becomeReady("db0-0")
			w.wait(5 * time.Second)
			w.only("cordon", "Kept")
		}, "2m5s cordon b other-0"},
	})
}

func TestOnlyAFewWorkloadsThatWereBrokenBeforeStopNoDrain(t *testing.T) {
	for broken, stops := range map[int]bool{5: false, 8: true} {
		w := newWorld(t)
		for _, node := range []string{"a", "b", "x"} {
			w.node(node, 32)
		}
		for i := range broken {
			name := fmt.Sprint("web", i)
			w.add(member(name+"-a", "ReplicaSet", name).Node("a"))
			w.add(member(name+"-b", "ReplicaSet", name).Node("b"))
			w.add(builders.Pod("ns", name+"-broken").Owner("ReplicaSet", name).Node("x"))
		}
		w.wait(time.Hour)
		w.send(atDeadline("r", "a"))
		w.wait(time.Hour)
		if got := w.successors; len(got.Awaited) != broken || (got.StopReason != "") != stops {
			t.Errorf("%d of %d workloads lack a successor, and the stop is %q; want one: %t", len(got.Awaited), broken, got.StopReason, stops)
		}
	}
}

func TestFailedSuccessorsOfOnlyReplicasStopDrainsForAWhile(t *testing.T) {
	w := newWorld(t)
	names := []string{"one", "two", "three"}
	serving(w)
	for _, name := range names {
		w.add(member(name, "ReplicaSet", name).Node("a"))
	}
	w.send(reclaim("r", replaced, 1, "a"))
	for _, name := range names {
		w.add(builders.Pod("ns", name+"-next").Owner("ReplicaSet", name).Node("x"))
	}
	w.wait(61 * time.Minute)
	w.send()
	if w.successors.StopReason == "" {
		t.Error("drains go on after three successors have failed")
	}
	w.wait(time.Hour)
	if reason := w.successors.StopReason; reason != "" {
		t.Errorf("an hour after the pods were restored, drains are still stopped: %s", reason)
	}
}

func TestAnOperatorWhoseSuccessorCrashesLosesNoFurtherPodAtADeadline(t *testing.T) {
	check(t, []rule{{"also after a day", func(w *world) {
		serving(w, member("a0", "Kafka", "log"), member("a1", "Kafka", "log"), member("a2", "Kafka", "log"))
		w.send(atDeadline("r", "a"))
		w.add(builders.Pod("ns", "a0").UID("second").Owner("Kafka", "log").Node("x"))
		w.wait(30 * time.Hour)
		w.only("evict")
	}, "0s evict a a0"}})
}

func TestTheAutoscalerLearnsWhereSuccessorsFail(t *testing.T) {
	w := newWorld(t)
	loseDatabases(w, 3)
	w.wait(time.Hour)
	if diff := cmp.Diff(map[string]time.Time{"x": start.Add(30 * time.Second)}, w.successors.FailingSince); diff != "" {
		t.Errorf("machines with failed successors (-want +got):\n%s", diff)
	}
	if got := w.successors.WithoutReadyPods; !slices.Equal(got, []string{"x"}) {
		t.Errorf("the machines without a Ready pod are %v, want x", got)
	}
}

// With a termination grace period, the provider evicts the pods.
func TestTheSuccessorsOfAMachineThatEndsWithoutADrainCountToo(t *testing.T) {
	w := newWorld(t)
	names := []string{"db0", "db1", "db2"}
	serving(w, database(names[0]), database(names[1]), database(names[2]))
	w.step()
	w.feed.Terminating = map[string]bool{"a": true}
	w.step()
	for _, name := range names {
		w.recreate(name)
	}
	w.step()
	w.wait(time.Hour)
	if w.successors.StopReason == "" {
		t.Errorf("drains go on, although %d workloads lack a successor", len(w.successors.Awaited))
	}
}

func TestTheAutoscalerLearnsWhichPodsAMachineWithoutADrainHasToLose(t *testing.T) {
	for name, before := range map[string]func(*world){
		"in a running manager":       func(w *world) { w.step() },
		"in a new manager":           func(*world) {},
		"after the Node was deleted": func(w *world) { w.nodes["a"].DeletionTimestamp = new(metav1.NewTime(w.now)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			serving(w, database("budgeted").Label("app", "budgeted"), database("free"), database("protected"))
			w.pods["protected-0"].Annotations = map[string]string{eviction.AnnotationDoNotDisrupt: "true"}
			w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget {
				return []*policyv1.PodDisruptionBudget{{
					Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "budgeted"}}},
					Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 1, DesiredHealthy: 1},
				}}
			}
			w.add(member("protected-1", "StatefulSet", "protected").Node("x"))
			before(w)
			w.feed.Terminating = map[string]bool{"a": true}
			w.step()
			w.step()
			protected := map[string]bool{}
			for _, awaited := range w.successors.Awaited {
				protected[awaited.Workload.Name] = awaited.Protected
			}
			if diff := cmp.Diff(map[string]bool{"budgeted": true, "free": false, "protected": true}, protected); diff != "" {
				t.Errorf("whether the awaited workloads are protected (-want +got):\n%s", diff)
			}
			if kept := w.successors.Kept; len(kept) != 1 || kept["x"].Name != "protected" {
				t.Errorf("the kept machines are %v, want the one with the sibling of the protected pod", kept)
			}
			if got := w.successors.Undrained; !slices.Equal(got, []string{"a"}) {
				t.Errorf("the undrained machines are %v, want a", got)
			}
			w.feed.Terminating = nil
			w.step()
			if got := w.successors.Undrained; len(got) > 0 {
				t.Errorf("after its end, the undrained machines are %v, want none", got)
			}
		})
	}
}

func TestASuccessorFailsAlthoughABudgetKeepsItsSiblingOnTheSameMachine(t *testing.T) {
	w := newWorld(t)
	serving(w, member("a0", "ReplicaSet", "api"), member("a1", "ReplicaSet", "api"))
	budget := &policyv1.PodDisruptionBudget{
		Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
		Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 2, DesiredHealthy: 1, DisruptionsAllowed: 1},
	}
	w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget { return []*policyv1.PodDisruptionBudget{budget} }
	w.feed.Terminating = map[string]bool{"a": true}
	w.step()
	delete(w.pods, "a0")
	budget.Status.DisruptionsAllowed = 0
	w.step()
	if got := w.successors.Awaited; len(got) != 1 || got[0].FailsAt.IsZero() || got[0].Protected {
		t.Errorf("the awaited workloads are %+v, want one whose successor has a time limit", got)
	}
}
