package drain_test

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

func atDeadline(id, machine string) *drain.Instruction {
	instruction := reclaim(id, replaced, 1, machine)
	instruction.AtDeadline = true
	return instruction
}

// withPendingReplica gives the world a Deployment with three Ready pods on node a, and one that has been pending for an hour.
func withPendingReplica(w *world) {
	*withDeployment(w, 3).Spec.Replicas = 4
	w.add(deployed("pending"))
	w.pods["pending"].Status.Conditions = nil
	w.wait(time.Hour)
}

func TestAtADeadlineAWorkloadThatLacksAReplicaMovesOnePodAtATime(t *testing.T) {
	check(t, []rule{
		{"each after the successor of the last", func(w *world) {
			withPendingReplica(w)
			w.send(atDeadline("r", "a"))
			w.starting("x0")
			w.wait(time.Minute)
			w.becomeReady("x0")
			w.wait(time.Minute)
			w.only("evict")
		}, "1h0m0s evict a a0; 1h1m5s evict a a1"},
		{"also if the replica was never created", func(w *world) {
			*withDeployment(w, 3).Spec.Replicas = 4
			w.send(atDeadline("r", "a"))
			w.wait(time.Minute)
			w.add(deployed("x0").Node("x"))
			w.wait(time.Minute)
			w.only("evict")
		}, "0s evict a a0; 1m5s evict a a1"},
		{"not without a deadline", func(w *world) {
			withPendingReplica(w)
			w.send(reclaim("r", replaced, 1, "a"))
		}, "1h0m0s Kept a: the workload of pod ns/a..."},
		{"no second one if the successor fails, also after a restart", func(w *world) {
			withPendingReplica(w)
			w.send(atDeadline("r", "a"))
			w.starting("x0")
			w.wait(5 * time.Hour)
			w.feed.Awaited = w.successors.Awaited
			w.drainer = nil
			w.step()
			w.wait(5 * time.Hour)
			w.only("evict")
		}, "1h0m0s evict a a0"},
		{"not against a PodDisruptionBudget", func(w *world) {
			withPendingReplica(w)
			w.cluster.Budgets = func(string) []*policyv1.PodDisruptionBudget {
				return []*policyv1.PodDisruptionBudget{{
					Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
					Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 4, DesiredHealthy: 3},
				}}
			}
			w.send(atDeadline("r", "a"))
		}, "1h0m0s Kept a: the workload of pod ns/a..."},
		{"not the last Ready pod, if another one crashes", func(w *world) {
			serving(w, database("db"))
			w.add(builders.Pod("ns", "db-1").Owner("StatefulSet", "db").Node("x"))
			w.wait(time.Hour)
			w.send(atDeadline("r", "a"))
		}, "1h0m0s Kept a: the workload of pod ns/db-0 has too few available pods"},
		{"also an only replica whose rollout has a pending pod", func(w *world) {
			withDeployment(w, 1)
			w.add(deployed("pending"))
			w.pods["pending"].Status.Conditions = builders.Pod("ns", "pending").Unschedulable("no node matches").Obj().Status.Conditions
			w.wait(time.Hour)
			w.send(atDeadline("r", "a"))
			w.only("release", "Kept")
		}, "1h0m0s release a a0"},
		{"not without a place", func(w *world) {
			withPendingReplica(w)
			delete(w.nodes, "x")
			w.send(atDeadline("r", "a"))
		}, "1h0m0s Kept a: pod ns/a0 fits on no other node..."},
		{"not while drains are stopped, even on a node that may be the cause", func(w *world) {
			loseDatabases(w, 3)
			w.node("c", 4)
			w.add(member("c0", "ReplicaSet", "api").Node("c"))
			w.add(member("b0", "ReplicaSet", "api").Node("b"))
			w.add(builders.Pod("ns", "pending").Owner("ReplicaSet", "api"))
			w.wait(59 * time.Minute)
			instruction := atDeadline("s", "c")
			instruction.DespiteFailures = true
			w.send(instruction)
		}, "1h0m0s Kept c: the workload of pod ns/c0 has too few available pods"},
	})
}

func TestAnOnlyReplicaAtItsQuotaIsReplacedAsWithRecreate(t *testing.T) {
	const exceeded = `pods "web-1-x" is forbidden: exceeded quota: q, requested: pods=1, used: pods=1, limited: pods=1`
	const givenUp = "1m0s Kept a: pod ns/a0 is the last Ready pod of its workload, and its ReplicaSet has created no replacement pod..."
	play := func(why removal.Removal, failure, used string) func(*world) {
		return func(w *world) {
			d := withDeployment(w, 1)
			w.cluster.Quotas = func(string) []*corev1.ResourceQuota {
				status := corev1.ResourceQuotaStatus{Hard: builders.Resources("pods", "1"), Used: builders.Resources("pods", used)}
				return []*corev1.ResourceQuota{{Status: status}}
			}
			w.send(reclaim("r", why, 1, "a"))
			d.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue, Message: failure}}
			w.wait(2 * time.Minute)
			w.only("evict", "Kept")
		}
	}
	check(t, []rule{
		{"in a replacement", play(replaced, exceeded, "1"), "30s evict a a0"},
		{"not in a saving", play(surplus, exceeded, "1"),
			"30s Kept a: pod ns/a0 is the last Ready pod of its workload, and no replacement pod can start first: a ResourceQuota allows no further pod"},
		{"not if the quota would refuse the successor even then", play(replaced, exceeded, "2"), givenUp},
		{"not if a policy refuses the successor", play(replaced, `pods "web-1-x" is forbidden: violates PodSecurity`, "1"), givenUp},
	})
}
