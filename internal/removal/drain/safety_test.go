package drain_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func withBudget(w *world) {
	w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget {
		return []*policyv1.PodDisruptionBudget{{Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}}}}
	}
}

// withDeployment gives the world the Deployment web, with so many Ready pods on node a.
func withDeployment(w *world, replicas int32) *appsv1.Deployment {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: appsv1.DeploymentSpec{Replicas: &replicas}}
	w.cluster.Deployment = func(string, string) *appsv1.Deployment { return d }
	w.node("a", 16)
	w.node("x", 16)
	for i := range replicas {
		w.add(deployed(fmt.Sprint("a", i)).Node("a"))
	}
	return d
}

func deployed(name string) *builders.PodBuilder {
	return member(name, "ReplicaSet", "web-1").Label(appsv1.DefaultDeploymentUniqueLabelKey, "1")
}

func TestADrainIsAsCarefulAsARollout(t *testing.T) {
	rolling := func(most intstr.IntOrString) func(*world, *appsv1.Deployment) {
		return func(_ *world, d *appsv1.Deployment) {
			d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxUnavailable: &most}
		}
	}
	for name, test := range map[string]struct {
		change  func(*world, *appsv1.Deployment)
		evicted int
	}{
		"a quarter by default":       {func(*world, *appsv1.Deployment) {}, 2},
		"maxUnavailable":             {rolling(intstr.FromString("50%")), 4},
		"at least one":               {rolling(intstr.FromInt32(0)), 1},
		"missing pods count":         {func(_ *world, d *appsv1.Deployment) { *d.Spec.Replicas = 10 }, 0},
		"also if the cache lags":     {func(w *world, _ *appsv1.Deployment) { w.lags = true }, 2},
		"a budget decides by itself": {func(w *world, _ *appsv1.Deployment) { withBudget(w) }, 7},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			test.change(w, withDeployment(w, 8))
			w.send(reclaim("r", surplus, 1, "a"))
			delete(w.pods, "a0") // the first pod goes alone
			w.add(deployed("x0").Node("x"))
			w.skip()
			w.wait(20 * time.Second)
			evicted := sets.New[string]()
			for _, line := range w.lines {
				if _, pods, found := strings.Cut(line, " evict a "); found {
					evicted.Insert(strings.Fields(pods)...)
				}
			}
			if evicted.Len() != test.evicted {
				t.Errorf("%d pods are evicted, want %d:\n%s", evicted.Len(), test.evicted, strings.Join(w.lines, "\n"))
			}
		})
	}
}

func TestAnEvictedPodHasAPlace(t *testing.T) {
	check(t, []rule{
		{"for the requests of its template, after it was shrunk", func(w *world) {
			d := withDeployment(w, 2)
			d.Spec.Template.Spec = builders.Pod("ns", "next").Requests("cpu", "17").Obj().Spec
			w.pods["a0"].Generation = 2
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s Kept a: pod ns/a0 fits on no other node: 1 have too little free cpu"},
		{"at the moment of its eviction", func(w *world) {
			withDeployment(w, 2)
			w.send(reclaim("r", surplus, 1, "a"))
			w.add(deployed("x0").Node("x"))
			w.nodes["x"].Spec.Unschedulable = true
			w.wait(15 * time.Minute)
			w.skipDryRuns()
		}, "0s cordon a a0; 0s Draining a; 0s evict a a0; 15m0s uncordon a; 15m0s Kept a: pod ns/a1 fits on no other node: 1 take no new pods"},
	})
}

func TestANodeThatWasToGoEmptyKeepsItsNewPods(t *testing.T) {
	check(t, []rule{{"although they fit elsewhere", func(w *world) {
		withDeployment(w, 2)
		instruction := reclaim("r", surplus, 1, "a")
		instruction.OnlyEmpty = true
		w.send(instruction)
	}, "0s Kept a: it was to go as an empty node, and has got pods"}})
}

func TestANodeWithPodsIsNotDrainedInPlaceOfAnEmptyOne(t *testing.T) {
	send := func(w *world, emptyCount int, candidates ...string) {
		w.node("a", 4)
		w.node("b", 4)
		w.node("empty", 4)
		w.node("x", 8)
		w.add(member("a0", "ReplicaSet", "a").Node("a"))
		w.add(member("b0", "ReplicaSet", "b").Node("b"))
		instruction := reclaim("r", surplus, 2, candidates...)
		instruction.EmptyCount = emptyCount
		w.send(instruction)
		w.wait(10 * time.Second)
		// A changed instruction starts a new pass. The pods have been released by then, but their drains still use the budget.
		changed := *instruction
		changed.Reason = "another reason"
		w.send(&changed)
	}
	check(t, []rule{
		{"the empty candidate has got pods", func(w *world) { send(w, 1, "a", "b") },
			"0s cordon a a0; 0s Draining a; 0s try a a0; 0s release a a0"},
		{"it is still empty", func(w *world) { send(w, 1, "a", "b", "empty") },
			"0s cordon empty; 0s cordon a a0; 0s Draining a; 0s Draining empty; 0s try a a0; 0s release a a0; 2s confirm empty; 2s Drained empty"},
		{"the budget allows both", func(w *world) { send(w, 0, "a", "b") },
			"0s cordon a a0; 0s cordon b b0; 0s Draining a; 0s Draining b; 0s try a a0; 0s try b b0; 0s release a a0; 0s release b b0"},
	})
}

func TestTheEndOfADrain(t *testing.T) {
	attached := func(w *world) {
		w.node("a", 1)
		w.notesExclusions = true
		w.attached = map[string][]string{"a": {"data"}}
		w.send(reclaim("r", surplus, 1, "a"))
		w.wait(time.Minute)
	}
	check(t, []rule{
		{"waits for the volumes, outside of the load balancers", func(w *world) {
			attached(w)
			w.attached = nil
			w.wait(time.Minute)
		}, "0s cordon a; 0s Draining a; 0s exclude a; 1m5s confirm a; 1m5s Drained a"},
		{"but not for ever", func(w *world) {
			attached(w)
			w.skip()
			w.wait(time.Hour)
		}, "6m0s confirm a; 6m0s Drained a"},
		{"waits until the kubelet has removed a pod whose containers have stopped", func(w *world) {
			w.lingers = true
			draining(w, surplus)
			for _, pod := range w.pods {
				pod.Status.Phase = corev1.PodSucceeded
				pod.DeletionGracePeriodSeconds = new(int64(30))
			}
			w.skip()
			w.step()
			w.wait(time.Minute)
			for _, pod := range w.pods {
				pod.DeletionGracePeriodSeconds = new(int64(0)) // only a finalizer keeps it
			}
			w.wait(time.Minute)
		}, "1m5s confirm a; 1m5s Drained a"},
		{"waits for a grace period that is longer than the deadline", func(w *world) {
			w.lingers = true
			draining(w, surplus)
			w.pods["a1"].DeletionTimestamp = &metav1.Time{Time: w.now.Add(time.Hour)}
			w.skip()
			w.wait(76 * time.Minute)
		}, "1h15m0s uncordon a; 1h15m0s Kept a: 1 pods did not leave..."},
	})
}

func TestASavingSparesAGangThatOnlyItsPodGroupShows(t *testing.T) {
	check(t, []rule{{"the node is kept", func(w *world) {
		serving(w, ready(replica("a1")))
		w.cluster.InGang = func(*corev1.Pod) bool { return true }
		w.send(reclaim("r", surplus, 1, "a"))
	}, "0s Kept a: pod ns/a1 is a member of a gang..."}})
}

func TestAReplacementWithoutADeadlineSparesJobs(t *testing.T) {
	check(t, []rule{{"the node is kept", func(w *world) {
		serving(w, member("a1", "Job", "train"))
		i := reclaim("r", replaced, 1, "a")
		i.SparesJobs = true
		w.send(i)
	}, "0s Kept a: pod ns/a1 runs to completion..."}})
}

func TestAReleasedPodIsRestoredAtOnceIfItsDeploymentIsScaledToZero(t *testing.T) {
	check(t, []rule{{"without a second release", func(w *world) {
		d := withDeployment(w, 1)
		w.send(reclaim("r", surplus, 1, "a"))
		w.skip()
		*d.Spec.Replicas = 0
		w.wait(20 * time.Second)
	}, "5s restore a a0"}})
}

func TestANodeIsNotCordonedForAWorkloadThatCannotSpareAPod(t *testing.T) {
	check(t, []rule{{"one of three has not been Ready for an hour", func(w *world) {
		*withDeployment(w, 2).Spec.Replicas = 3
		w.add(deployed("x0").Node("x"))
		w.pods["x0"].Status.Conditions = nil
		w.wait(time.Hour)
		w.send(reclaim("r", replaced, 1, "a"))
	}, "1h0m0s Kept a: the workload of pod ns/a0 has too few available pods"}})
}

func TestANodeLeavesTheLoadBalancersBeforeItsLastEvictions(t *testing.T) {
	check(t, []rule{
		{"not while a pod stays", func(w *world) {
			withDeployment(w, 2)
			w.notesExclusions = true
			w.send(reclaim("r", surplus, 1, "a"))
			w.add(deployed("x0").Node("x"))
			w.wait(5 * time.Second)
		}, "0s cordon a a0; 0s Draining a; 0s try a a0 a1; 0s evict a a0; 5s try a a1; 5s exclude a; 5s evict a a1; 5s confirm a; 5s Drained a"},
		{"not while a budget may refuse one", func(w *world) {
			withDeployment(w, 2)
			withBudget(w)
			w.add(deployed("x0").Node("x"))
			w.notesExclusions = true
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a a0; 0s Draining a; 0s try a a0 a1; 0s evict a a0; 0s try a a1; 0s evict a a1; 0s exclude a"},
	})
}

func TestADrainGoesOnAfterItsReplicaSetIsScaledDown(t *testing.T) {
	w := newWorld(t)
	replicas := int32(4)
	w.cluster.ReplicaSet = func(string, string) *appsv1.ReplicaSet {
		return &appsv1.ReplicaSet{Spec: appsv1.ReplicaSetSpec{Replicas: &replicas}}
	}
	w.node("a", 4)
	w.node("x", 4)
	for _, name := range []string{"a0", "a1", "x0", "x1"} {
		w.add(member(name, "ReplicaSet", "web").Node(name[:1]))
	}
	w.send(reclaim("r", surplus, 1, "a"))
	w.wait(time.Minute)
	if w.pods["a1"] == nil {
		t.Fatal("a second pod is evicted while the first has no successor")
	}
	replicas = 3
	w.wait(time.Minute)
	if got := w.reported["a"]; got != "Drained a" {
		t.Errorf("the last report is %q, want that the node is drained", got)
	}
}

func TestAPodThatWaitsForItsVolumeKeepsTheChosenNode(t *testing.T) {
	choose := func(w *world) {
		w.cluster.Claim = func(string, string) *corev1.PersistentVolumeClaim {
			return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"volume.kubernetes.io/selected-node": "a"}}}
		}
		w.add(builders.Pod("ns", "db").Owner("StatefulSet", "db").Claim("data"))
	}
	const kept = "Kept a: pod ns/db waits there for the volume of its claim data"
	check(t, []rule{
		{"before the cordon", func(w *world) {
			w.node("a", 1)
			choose(w)
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s " + kept},
		{"just after it", func(w *world) {
			w.node("a", 1)
			w.send(reclaim("r", surplus, 1, "a"))
			w.skip()
			choose(w)
			w.step()
		}, "0s uncordon a; 0s " + kept},
	})
}
