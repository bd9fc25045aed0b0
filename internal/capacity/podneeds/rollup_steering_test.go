package podneeds_test

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func machineIn(zone string, i int) *builders.NodeBuilder {
	name := fmt.Sprint(zone, i)
	return builders.Node(name).Provisioned().Machine(name).Zone(zone).Allocatable("cpu", "4", "pods", "110")
}

// addApart adds a Ready pod with a preferred anti-affinity by zone.
func addApart(t testing.TB, r *podneeds.Rollup, app, node, cpu string) {
	t.Helper()
	pod := builders.Pod("ns", app+"-"+node).Label("app", app).Owner("ReplicaSet", app).Requests("cpu", cpu).Node(node).
		PrefersApart(corev1.LabelTopologyZone, "app", app).Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	if err := r.UpsertPod(pod.Obj()); err != nil {
		t.Fatal(err)
	}
}

func TestAPodStaysWhileTooManyNodesWouldNarrowItsWorkload(t *testing.T) {
	r := podneeds.NewRollup()
	r.UpsertNode(machineIn("a", 0).Obj())
	for i := range podspread.MaxSteered {
		r.UpsertNode(machineIn("b", i).Obj())
	}
	addApart(t, r, "web", "a0", "1")
	addApart(t, r, "web", "b0", "1")
	for _, step := range []struct {
		name    string
		change  func()
		staying int32
	}{
		{"as many nodes as can be tainted", func() {}, 0},
		{"a node in a new zone", func() { r.UpsertNode(machineIn("c", 0).Obj()) }, 0},
		{"one node too many", func() { r.UpsertNode(machineIn("b", podspread.MaxSteered).Obj()) }, 1},
		{"one is full", func() { addApart(t, r, "large", "b1", "4") }, 0},
		{"it has room again", func() { r.DeletePod(types.NamespacedName{Namespace: "ns", Name: "large-b1"}) }, 1},
		{"it is retiring", func() {
			r.UpsertNode(machineIn("b", 1).Taint(fleetv1alpha1.TaintRetiring, "", corev1.TaintEffectPreferNoSchedule).Obj())
		}, 0},
	} {
		step.change()
		r.Snapshot()
		if got := r.SurveyAt(time.Time{}).Pods["a0"][""]; got != step.staying {
			t.Errorf("%s: %d pods stay, want %d", step.name, got, step.staying)
		}
	}
}

func TestAPodThatToleratesTheSteeringTaintStaysAlsoInASmallCluster(t *testing.T) {
	for key, want := range map[string]int32{podspread.Steering.Key: 1, "another": 0} {
		r := podneeds.NewRollup()
		for _, node := range []*builders.NodeBuilder{machineIn("a", 0), machineIn("b", 0), machineIn("b", 1)} {
			r.UpsertNode(node.Obj())
		}
		addApart(t, r, "web", "b0", "1")
		pod := builders.Pod("ns", "tolerant").Label("app", "web").Owner("ReplicaSet", "web").Requests("cpu", "1").Node("a0").
			Tolerates(key, podspread.Steering.Effect).PrefersApart(corev1.LabelTopologyZone, "app", "web").
			Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
		if got := surveyOf(r).Pods["a0"][""]; got != want {
			t.Errorf("with a toleration of %s, %d pods stay, want %d", key, got, want)
		}
	}
}

// A survey of 3,000 nodes, and 1,000 workloads of different sizes whose pods all need steering.
func BenchmarkSurveyWithSteering(b *testing.B) {
	for name, millicores := range map[string]int{"room": 500, "full": 2500} {
		b.Run(name, func(b *testing.B) {
			r := podneeds.NewRollup()
			for i := range 1000 {
				for _, zone := range []string{"a", "b", "c"} {
					r.UpsertNode(machineIn(zone, i).Obj())
					addApart(b, r, fmt.Sprint("w", i), fmt.Sprint(zone, i), fmt.Sprint(millicores+i, "m"))
				}
			}
			r.Snapshot()
			for b.Loop() {
				r.SurveyAt(time.Time{})
			}
		})
	}
}
