package podneeds_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// withMachines returns a roll-up with the machines a0 to a5, and a static node.
func withMachines() *podneeds.Rollup {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("static").Allocatable("cpu", "4", "pods", "110").Obj())
	for i := range 6 {
		r.UpsertNode(machineIn("a", i).Obj())
	}
	return r
}

func upsertReplica(t *testing.T, r *podneeds.Rollup, kind, name, node string, ready corev1.ConditionStatus) {
	t.Helper()
	pod := builders.Pod("ns", name).UID(name).Owner(kind, "web").Requests("cpu", "1").Node(node).
		Condition(corev1.PodCondition{Type: corev1.PodReady, Status: ready})
	if err := r.UpsertPod(pod.Obj()); err != nil {
		t.Fatal(err)
	}
}

func TestTheSurveyListsServicesThatCouldLoseTheirSecondNode(t *testing.T) {
	for name, c := range map[string]struct {
		kind        string
		nodes, want []string
	}{
		"on two machines":       {kind: "ReplicaSet", nodes: []string{"a1", "a0", "a1"}, want: []string{"a0", "a1"}},
		"a StatefulSet":         {kind: "StatefulSet", nodes: []string{"a0", "a1"}, want: []string{"a0", "a1"}},
		"on many machines":      {kind: "ReplicaSet", nodes: []string{"a5", "a4", "a3", "a2", "a1"}, want: []string{"a1", "a2", "a3", "a4"}},
		"on one machine":        {kind: "ReplicaSet", nodes: []string{"a0", "a0"}},
		"also on a static node": {kind: "ReplicaSet", nodes: []string{"a0", "a1", "static"}},
		"a Job":                 {kind: "Job", nodes: []string{"a0", "a1"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := withMachines()
			for i, node := range c.nodes {
				upsertReplica(t, r, c.kind, fmt.Sprint("p", i), node, corev1.ConditionTrue)
			}
			r.Snapshot()
			if got := slices.Sorted(maps.Keys(r.SurveyAt(time.Unix(0, 0)).Replicas)); !slices.Equal(got, c.want) {
				t.Errorf("it is listed for %v, want %v", got, c.want)
			}
		})
	}
}

func TestAReplicaThatBecomesReadyOnASecondNodeChangesTheVersion(t *testing.T) {
	r := withMachines()
	upsertReplica(t, r, "ReplicaSet", "first", "a0", corev1.ConditionTrue)
	upsertReplica(t, r, "ReplicaSet", "second", "a1", corev1.ConditionFalse)
	before := r.Version()
	upsertReplica(t, r, "ReplicaSet", "second", "a1", corev1.ConditionTrue)
	if r.Version() == before {
		t.Error("the version is the same, so the autoscaler would keep a survey without the service")
	}
}

func TestTheListedServicesFollowPodsAndNodesAndLeaveEarlierSurveysUnchanged(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	r := podneeds.NewRollup()
	latest := map[string]func(*podneeds.Rollup){}
	var earlier, earlierFromScratch map[string]podneeds.Replicas
	listed := 0
	for step := range 2000 {
		node := pick("n1", "n2", "n3", "n4", "n5")
		name := fmt.Sprint("p", random.IntN(10))
		switch random.IntN(10) {
		case 0:
			name = node
			object := builders.Node(node).Machine(pick(node, node, node, node+"-again", "")).Obj()
			latest[name] = func(r *podneeds.Rollup) { r.UpsertNode(object) }
		case 1:
			latest[name] = func(r *podneeds.Rollup) { r.DeletePod(types.NamespacedName{Namespace: "ns", Name: name}) }
		default:
			ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionStatus(pick("True", "True", "True", "False"))}
			pod := builders.Pod("ns", name).UID(name).Owner("ReplicaSet", pick("web", "api")).Requests("cpu", pick("1", "2")).Node(node).Condition(ready).Obj()
			latest[name] = func(r *podneeds.Rollup) { _ = r.UpsertPod(pod) }
		}
		latest[name](r)
		fresh := podneeds.NewRollup()
		for _, apply := range latest {
			apply(fresh)
		}
		got := surveyOf(r).Replicas
		want := surveyOf(fresh).Replicas
		if diff := cmp.Diff(want, got) + cmp.Diff(earlierFromScratch, earlier); diff != "" {
			t.Fatalf("step %d changed %s (-from scratch +cached):\n%s", step, name, diff)
		}
		earlier = got
		earlierFromScratch = want
		listed += len(got)
	}
	if listed == 0 {
		t.Error("no survey has listed a service")
	}
}
