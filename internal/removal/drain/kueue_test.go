package drain_test

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// inQueue gives the world the Deployment web, whose pods Kueue has placed on node a.
func inQueue(w *world, replicas int32) *appsv1.Deployment {
	d := withDeployment(w, replicas)
	for name, node := range w.nodes {
		node.Labels[corev1.LabelHostname] = name
	}
	for name := range w.pods {
		w.pods[name] = deployed(name).AdmittedAlone().PlacedByKueue("a").Obj()
	}
	return d
}

// gated adds a pod of the Deployment web that waits for Kueue.
func (w *world) gated(name string) {
	w.add(deployed(name).AdmittedAlone().Gate("kueue.x-k8s.io/admission"))
	w.pods[name].Status.Conditions = nil
}

// admit adds a Ready pod of the Deployment web to node x.
func (w *world) admit(name string) { w.add(deployed(name).AdmittedAlone().PlacedByKueue("x")) }

func (w *world) onlyMoves() { w.only("release", "restore", "evict", "Kept") }

func TestAPodOfKueueWaitsForItsSuccessor(t *testing.T) {
	const losesQuota = "would lose its quota in Kueue, and no replacement pod can start first: "
	check(t, []rule{
		{"one pod at a time, until the successor is Ready", func(w *world) {
			inQueue(w, 2)
			w.send(reclaim("r", surplus, 1, "a"))
			w.gated("x0")
			w.wait(time.Minute)
			w.starting("x0")
			w.wait(3 * time.Minute)
			w.becomeReady("x0")
			w.wait(20 * time.Second)
			w.admit("x1")
			w.wait(10 * time.Second)
			w.onlyMoves()
		}, "0s release a a0; 4m5s evict a a0; 4m10s release a a1; 4m25s evict a a1"},
		{"and stays if Kueue does not admit it, with the other pods of its node", func(w *world) {
			inQueue(w, 2)
			w.add(builders.Pod("ns", "other").Owner("ReplicaSet", "other").Node("a"))
			w.send(reclaim("r", replaced, 1, "a"))
			w.gated("x0")
			w.wait(5 * time.Minute)
			w.onlyMoves()
		}, "0s release a a0; 2m0s Kept a: pod ns/a1 " + losesQuota + "Kueue has not admitted pod x0 within 2m0s; 2m0s restore a a0"},
		{"also after a restart", func(w *world) {
			inQueue(w, 2)
			w.send(reclaim("r", replaced, 1, "a"))
			w.gated("x0")
			w.wait(time.Minute)
			w.drainer = nil
			w.wait(5 * time.Minute)
			w.only("release", "restore", "evict")
		}, "0s release a a0; 2m0s restore a a0"},
		{"or if no successor is created", func(w *world) {
			inQueue(w, 2)
			w.send(reclaim("r", replaced, 1, "a"))
			w.wait(5 * time.Minute)
			w.onlyMoves()
		}, "0s release a a0; 30s restore a a0; 1m0s Kept a: pod ns/a0 would lose its quota in Kueue, and its ReplicaSet has created no replacement pod..."},
		{"a pod that is not Ready waits until the successor has a node", func(w *world) {
			inQueue(w, 1)
			w.pods["a0"].Status.Conditions = nil
			w.send(reclaim("r", replaced, 1, "a"))
			w.gated("x0")
			w.wait(time.Minute)
			w.starting("x0")
			w.wait(10 * time.Second)
			w.onlyMoves()
		}, "0s release a a0; 1m5s evict a a0"},
		{"the next pod waits until the last one has returned its quota", func(w *world) {
			inQueue(w, 2)
			w.lingers = true
			w.send(reclaim("r", replaced, 1, "a"))
			w.admit("x0")
			w.wait(20 * time.Second)
			delete(w.pods, "a0")
			w.wait(10 * time.Second)
			w.onlyMoves()
		}, "0s release a a0; 5s evict a a0; 25s release a a1"},
		{"two workloads on a node need quota for one more pod", func(w *world) {
			inQueue(w, 1)
			w.add(revised("b0", "1").AdmittedAlone().Node("a"))
			w.send(reclaim("r", replaced, 1, "a"))
			w.admit("x0")
			w.wait(20 * time.Second)
			w.onlyMoves()
		}, "0s release a a0; 5s evict a a0; 10s release a b0"},
		{"no drain begins while another replica waits for Kueue", func(w *world) {
			*inQueue(w, 8).Spec.Replicas = 9
			w.gated("waiting")
			w.wait(time.Hour)
			w.send(reclaim("r", replaced, 1, "a"))
		}, "1h0m0s Kept a: the workload of pod ns/a0 may lose no further pod: Kueue has not admitted all of its pods..."},
		{"nor if the Deployment allows no further pod", func(w *world) {
			inQueue(w, 2).Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
			w.send(reclaim("r", replaced, 1, "a"))
		}, "0s Kept a: pod ns/a0 " + losesQuota + "its Deployment has the strategy Recreate"},
		{"nor for a renewal", func(w *world) {
			inQueue(w, 2)
			w.send(reclaim("r", removal.Removal{Cause: capacity.RemovalRenewed}, 1, "a"))
		}, "0s Kept a: pod ns/a0 " + losesQuota + "its node has to end..."},
		{"nor if the template selects the node", func(w *world) {
			inQueue(w, 2).Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "a"}
			w.send(reclaim("r", replaced, 1, "a"))
		}, "0s Kept a: pod ns/a0 fits on no other node..."},
		{"no successor may preempt other workloads", func(w *world) {
			inQueue(w, 1)
			w.errs["release a"] = drain.PodError{Pod: w.pods["a0"].UID, Err: drain.ErrMayPreempt}
			w.send(reclaim("r", replaced, 1, "a"))
			w.only("evict", "Kept")
		}, "0s Kept a: pod ns/a0 " + losesQuota + drain.ErrMayPreempt.Error()},
		{"an interruption does not wait", func(w *world) {
			inQueue(w, 2)
			w.send(reclaim("r", notified, 1, "a"))
			w.onlyMoves()
		}, "0s evict a a0 a1"},
		{"the successor is steered, because the scheduler still counts the old pod", func(w *world) {
			*withDeployment(w, 0).Spec.Replicas = 2
			delete(w.nodes, "x")
			twoZones(w)
			w.pods["p"].Labels["kueue.x-k8s.io/managed"] = "true"
			w.pods["p"].Spec.TopologySpreadConstraints[0].MaxSkew = 1
			w.pods["q"].Spec.TopologySpreadConstraints[0].MaxSkew = 1
			w.send(reclaim("r", replaced, 1, "a"))
			w.wait(5 * time.Second)
			w.pods["next"] = zonal("next", "a2")
			w.wait(5 * time.Second)
			w.only("steer", "unsteer", "release", "evict")
		}, "0s steer b; 2s release a p; 6s unsteer b; 6s evict a p"},
	})
}

func TestAtADeadlineAPodOfKueueLeavesWithoutASuccessor(t *testing.T) {
	check(t, []rule{
		{"after the wait for Kueue, and no second pod follows", func(w *world) {
			inQueue(w, 2)
			w.send(atDeadline("r", "a"))
			w.gated("x0")
			w.wait(5 * time.Hour)
			w.only("release", "evict")
		}, "0s release a a0; 2m0s evict a a0"},
		{"also an only replica", func(w *world) {
			inQueue(w, 1)
			w.send(atDeadline("r", "a"))
			w.gated("x0")
			w.wait(5 * time.Minute)
			w.onlyMoves()
		}, "0s release a a0; 2m0s evict a a0"},
		{"the next pod moves when the successor has got the quota", func(w *world) {
			inQueue(w, 2)
			w.send(atDeadline("r", "a"))
			w.gated("x0")
			w.wait(3 * time.Minute)
			w.admit("x0")
			w.wait(10 * time.Second)
			w.onlyMoves()
		}, "0s release a a0; 2m0s evict a a0; 3m5s release a a1"},
		{"at once, if no replacement pod can start first", func(w *world) {
			inQueue(w, 2).Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
			w.send(atDeadline("r", "a"))
			w.onlyMoves()
		}, "0s evict a a0"},
	})
}

func TestASuccessorThatWaitsForKueueDoesNotStopOtherDrains(t *testing.T) {
	w := newWorld(t)
	inQueue(w, 1)
	w.send(atDeadline("r", "a"))
	w.gated("x0")
	w.wait(time.Hour)
	if awaited := w.successors.Awaited; len(awaited) != 1 || !awaited[0].Isolated {
		t.Errorf("the awaited workloads are %+v, want one that is isolated", awaited)
	}
}

func TestAStatefulSetKeepsItsQuotaInKueue(t *testing.T) {
	const leavesTogether = "pod ns/db-0 has to leave its node from Kueue together with other pods of its workload, but "
	database := func(name string) *builders.PodBuilder { return member(name, "StatefulSet", "db").AdmittedInGroup() }
	placed := func(w *world, secondNode string) {
		inQueue(w, 0)
		w.add(database("db-0").PlacedByKueue("a"))
		w.add(database("db-1").PlacedByKueue(secondNode))
	}
	check(t, []rule{
		{"so it moves like any other", func(w *world) {
			serving(w, database("db-0"), database("db-1"))
			w.send(reclaim("r", surplus, 1, "a"))
			w.onlyMoves()
		}, "0s evict a db-0"},
		{"but stays on a node that Kueue has chosen", func(w *world) {
			placed(w, "x")
			w.send(reclaim("r", replaced, 1, "a"))
		}, "0s Kept a: pod ns/db-0 has its node from Kueue..."},
		{"until a deadline", func(w *world) {
			placed(w, "x")
			w.send(atDeadline("r", "a"))
			w.onlyMoves()
		}, "0s evict a db-0"},
		{"then the pods that share this node leave together", func(w *world) {
			placed(w, "a")
			w.send(atDeadline("r", "a"))
			w.onlyMoves()
		}, "0s evict a db-0 db-1"},
		{"also if they are evicted one by one", func(w *world) {
			placed(w, "a")
			for _, pod := range w.pods {
				pod.Labels["app"] = "web"
				pod.Spec.TopologySpreadConstraints = zonal("", "").Spec.TopologySpreadConstraints
			}
			w.send(atDeadline("r", "a"))
			w.onlyMoves()
		}, "0s evict a db-0; 0s evict a db-1"},
		{"but not against their budget", func(w *world) {
			placed(w, "a")
			w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget {
				return []*policyv1.PodDisruptionBudget{{
					Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
					Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 2, DesiredHealthy: 1, DisruptionsAllowed: 1},
				}}
			}
			w.send(atDeadline("r", "a"))
		}, "0s Kept a: " + leavesTogether + "their PodDisruptionBudget does not allow that"},
		{"nor while another replica is not available", func(w *world) {
			placed(w, "a")
			w.add(database("db-2").PlacedByKueue("x"))
			w.pods["db-2"].Status.Conditions = nil
			w.send(atDeadline("r", "a"))
		}, "0s Kept a: " + leavesTogether + "not all replicas are available"},
	})
}

func TestAJobThatKueueHasPlacedStaysUntilADeadline(t *testing.T) {
	placed := func(w *world, kind string) {
		inQueue(w, 0)
		w.add(member("p", kind, "owner").Annotation(fleetv1alpha1.AnnotationEvictionWeight, "1").PlacedByKueue("a"))
	}
	check(t, []rule{
		{"whatever its weight", func(w *world) {
			placed(w, "Job")
			instruction := reclaim("r", replaced, 1, "a")
			instruction.SparesJobs = true
			w.send(instruction)
		}, "0s Kept a: pod ns/p runs to completion, and Kueue may not run its replacement pod"},
		{"and then leaves", func(w *world) {
			placed(w, "Job")
			w.send(atDeadline("r", "a"))
			w.onlyMoves()
		}, "0s evict a p"},
		{"so does a gang", func(w *world) {
			placed(w, "RayCluster")
			w.add(member("q", "RayCluster", "owner").PlacedByKueue("x"))
			w.send(atDeadline("r", "a"))
			w.onlyMoves()
		}, "0s evict a p"},
	})
}
