package drain_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// only drops the lines of the transcript that have none of these words.
func (w *world) only(words ...string) {
	w.lines = slices.DeleteFunc(w.lines, func(line string) bool { return !slices.Contains(words, strings.Fields(line)[1]) })
}

// starting adds a pod of the Deployment web to node x.
func (w *world) starting(name string) {
	w.add(deployed(name).Node("x"))
	w.pods[name].Status.Conditions = nil
}

func (w *world) becomeReady(name string) {
	w.pods[name].Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(w.now)}}
}

// firstEvicted drains a node with four pods whose budget allows any eviction.
func firstEvicted(w *world) *appsv1.Deployment {
	d := withDeployment(w, 4)
	withBudget(w)
	w.send(reclaim("r", replaced, 1, "a"))
	return d
}

func TestFurtherEvictionsWaitForASuccessor(t *testing.T) {
	check(t, []rule{
		{"that is never created, and the owner gets the reason", func(w *world) {
			firstEvicted(w)
			w.wait(16 * time.Minute)
			w.only("evict", "pause", "uncordon")
		}, "0s evict a a0; 30s pause web: its controller has not created all replicas...; 15m0s uncordon a"},
		{"also after a restart", func(w *world) {
			firstEvicted(w)
			w.drainer = nil
			w.wait(time.Hour)
			w.only("evict")
		}, "0s evict a a0"},
		{"no drain begins while replicas are missing", func(w *world) {
			*withDeployment(w, 4).Spec.Replicas = 5
			w.send(reclaim("r", replaced, 1, "a"))
		}, "0s Kept a: the workload of pod ns/a..."},
		{"that never becomes Ready, and no later drain begins", func(w *world) {
			firstEvicted(w)
			w.starting("x0")
			w.wait(26 * time.Hour)
			w.only("cordon", "evict", "pause")
		}, "0s cordon a a0; 0s evict a a0; 35s pause web: the replacement of an evicted pod is not available"},
		{"then the budget sets the pace", func(w *world) {
			firstEvicted(w)
			w.starting("x0")
			w.wait(time.Minute)
			w.becomeReady("x0")
			w.wait(5 * time.Second)
			w.only("evict")
		}, "0s evict a a0; 1m5s evict a a1 a2 a3"},
		{"but the next drain waits for all of them", func(w *world) {
			*firstEvicted(w).Spec.Replicas = 5
			w.node("b", 4)
			w.add(deployed("b0").Node("b"))
			w.add(deployed("x0").Node("x"))
			w.wait(10 * time.Second)
			for _, name := range []string{"x1", "x2", "x3"} {
				w.starting(name)
			}
			w.send(reclaim("s", replaced, 1, "b"))
			w.becomeReady("x1")
			w.wait(time.Minute)
			w.becomeReady("x2")
			w.becomeReady("x3")
			w.wait(5 * time.Second)
			w.only("evict")
		}, "0s evict a a0; 5s evict a a1 a2 a3; 1m15s evict b b0"},
		{"not if the workload was scaled down", func(w *world) {
			*firstEvicted(w).Spec.Replicas = 3
			w.wait(time.Minute)
			w.only("evict")
		}, "0s evict a a0; 5s evict a a1"},
		{"nor if it was scaled down beside a broken replica", func(w *world) {
			d := withDeployment(w, 3)
			*d.Spec.Replicas = 4
			withBudget(w)
			w.starting("broken")
			w.send(reclaim("r", replaced, 1, "a"))
			*d.Spec.Replicas = 3
			w.wait(5 * time.Second)
			w.only("evict")
		}, "0s evict a a0; 5s evict a a1"},
		{"not for a replica that was broken before", func(w *world) {
			*withDeployment(w, 3).Spec.Replicas = 4
			withBudget(w)
			w.starting("broken")
			w.send(reclaim("r", replaced, 1, "a"))
			w.add(deployed("x0").Node("x"))
			w.wait(5 * time.Second)
			w.only("evict")
		}, "0s evict a a0; 5s evict a a1 a2"},
		{"not on an interrupted node", func(w *world) {
			withDeployment(w, 4)
			w.send(reclaim("r", notified, 1, "a"))
			w.only("evict")
		}, "0s evict a a0 a1 a2 a3"},
		{"of an operator, too", func(w *world) {
			serving(w, member("a0", "Kafka", "log"), member("a1", "Kafka", "log"), member("a2", "Kafka", "log"))
			withBudget(w)
			w.send(reclaim("r", replaced, 1, "a"))
			w.wait(23 * time.Hour)
			w.only("evict")
		}, "0s evict a a0"},
	})
}

func TestASuccessorCountsAfterMinReadySeconds(t *testing.T) {
	only := func(w *world) {
		withDeployment(w, 1).Spec.MinReadySeconds = 45
		w.send(reclaim("r", replaced, 1, "a"))
		w.starting("x0")
	}
	check(t, []rule{
		{"that of an only replica", func(w *world) {
			only(w)
			w.becomeReady("x0")
			w.wait(time.Minute)
			w.only("release", "evict")
		}, "0s release a a0; 45s evict a a0"},
		{"so never if it keeps crashing", func(w *world) {
			only(w)
			for range 200 {
				w.becomeReady("x0")
				w.wait(20 * time.Second)
			}
			w.only("release", "evict", "restore")
		}, "0s release a a0; 1h0m45s restore a a0"},
		{"also for a budget", func(w *world) {
			d := withDeployment(w, 2)
			d.Spec.MinReadySeconds = 45
			w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget {
				return []*policyv1.PodDisruptionBudget{{
					Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
					Status: policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: 1},
				}}
			}
			*d.Spec.Replicas = 3
			w.starting("x0")
			w.becomeReady("x0")
			w.send(reclaim("r", replaced, 1, "a"))
			w.wait(time.Minute)
			w.only("evict")
		}, "45s evict a a0"},
	})
}

func TestAPodThatIsNotReadyGoesFirstIfItUsesUpTheBudget(t *testing.T) {
	check(t, []rule{{"and the dry run leaves out the Ready one", func(w *world) {
		withDeployment(w, 2)
		withBudget(w)
		w.pods["a1"].Status.Conditions = nil
		w.send(reclaim("r", replaced, 1, "a"))
		w.only("try", "evict", "release")
	}, "0s try a a1; 0s evict a a1"}})
}

func TestAnOrderedSetLosesNoPodThatCannotReturn(t *testing.T) {
	// Of twelve pods, db-10 is on node a, and one on node x is not Ready.
	play := func(policy appsv1.PodManagementPolicyType, unready string, since time.Duration) func(*world) {
		return func(w *world) {
			set := &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Replicas: new(int32(12)), PodManagementPolicy: policy}}
			w.cluster.StatefulSet = func(string, string) *appsv1.StatefulSet { return set }
			w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget {
				return []*policyv1.PodDisruptionBudget{{
					Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
					Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 12, DesiredHealthy: 2, DisruptionsAllowed: 9},
				}}
			}
			w.node("a", 4)
			w.node("x", 16)
			for i := range 12 {
				w.add(member(fmt.Sprint("db-", i), "StatefulSet", "db").Node("x"))
			}
			w.pods["db-10"].Spec.NodeName = "a"
			w.pods[unready].Status.Conditions = nil
			w.wait(since)
			w.send(reclaim("r", replaced, 1, "a"))
			w.wait(time.Minute)
			w.only("evict", "pause", "Kept")
		}
	}
	check(t, []rule{
		{"a lower ordinal is not Ready", play("", "db-9", 0), "30s pause db: it creates its pods in order, and pod db-9 is not available"},
		{"if that lasts, the node is not cordoned", play("", "db-9", time.Hour), "1h0m0s Kept a: the workload of pod ns/db-10 may lose no further pod..."},
		{"a higher one does not matter", play("", "db-11", 0), "0s evict a db-10"},
		{"nor does any in a parallel set", play(appsv1.ParallelPodManagement, "db-9", 0), "0s evict a db-10"},
	})
}
