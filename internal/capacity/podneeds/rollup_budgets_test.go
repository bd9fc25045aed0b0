package podneeds_test

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func upsertAll(t *testing.T, r *podneeds.Rollup, pods ...*corev1.Pod) {
	t.Helper()
	for _, p := range pods {
		if err := r.UpsertPod(p); err != nil {
			t.Fatal(err)
		}
	}
	r.Snapshot()
}

func TestPodsStayWhileTheirWorkloadHasNoneToSpare(t *testing.T) {
	created := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		node string // of the pod that is not Ready
		age  time.Duration
		stay int32
	}{
		"a new pending pod":           {"", time.Minute, 0},
		"an old pending pod":          {"", 5 * time.Minute, 1},
		"a slow start":                {"b", 10 * time.Minute, 0},
		"a pod that never starts":     {"b", 15 * time.Minute, 1},
		"one that the drain replaces": {"a", time.Hour, 0},
	} {
		r := twoMachines()
		down := webPod("w3", "1").Node(test.node).Obj()
		down.CreationTimestamp.Time = created
		upsertAll(t, r, webPod("w1", "1").Node("a").Condition(isReady).Obj(), webPod("w2", "1").Node("b").Condition(isReady).Obj(), down)
		if got := r.SurveyAt(created.Add(test.age)).Pods["a"][""]; got != test.stay {
			t.Errorf("%s: %d pods stay, want %d", name, got, test.stay)
		}
		upsertAll(t, r, webPod("w3", "1").Node("b").Condition(isReady).Obj())
		if got := r.SurveyAt(created.Add(test.age)).Pods["a"][""]; got != 0 {
			t.Errorf("%s: %d pods stay when all are Ready", name, got)
		}
	}
}

func TestTheSurveyTellsAShortageOfReplicasFromAProtection(t *testing.T) {
	created := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	pending := func(t *testing.T, r *podneeds.Rollup) {
		pod := webPod("w3", "1").Obj()
		pod.CreationTimestamp.Time = created
		upsertAll(t, r, pod)
	}
	missing := func(_ *testing.T, r *podneeds.Rollup) {
		r.UpsertDeployment(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}, Spec: appsv1.DeploymentSpec{Replicas: new(int32(3))}})
	}
	budget := func(desired int32) func(*testing.T, *podneeds.Rollup) {
		return func(_ *testing.T, r *podneeds.Rollup) {
			r.UpsertBudget(&policyv1.PodDisruptionBudget{
				ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"},
				Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}},
				Status:     policyv1.PodDisruptionBudgetStatus{ExpectedPods: 3, DesiredHealthy: desired},
			})
		}
	}
	barePod := func(t *testing.T, r *podneeds.Rollup) { upsertAll(t, r, builders.Pod("other", "bare").Node("a").Obj()) }
	followsAJob := func(t *testing.T, r *podneeds.Rollup) {
		job := builders.Pod("ns", "job").Owner("Job", "job").Label("app", "job").Node("b")
		db := builders.Pod("ns", "db-0").Owner("StatefulSet", "db").PodAffinity("zone", "app", "job").Node("a").Condition(isReady)
		upsertAll(t, r, job.Obj(), db.Obj())
	}
	type changes []func(*testing.T, *podneeds.Rollup)
	type counts struct{ protected, degraded, indispensable int32 }
	for name, test := range map[string]struct {
		changes changes
		age     time.Duration
		want    counts
	}{
		"a pending replica":                      {changes{pending}, time.Hour, counts{1, 1, 0}},
		"a replica that is not created":          {changes{missing}, time.Hour, counts{1, 1, 0}},
		"one that may just be created":           {changes{missing}, time.Second, counts{}},
		"a budget that needs the Ready pods":     {changes{pending, budget(2)}, time.Hour, counts{1, 0, 1}},
		"a budget that blocks in any case":       {changes{pending, budget(3)}, time.Hour, counts{1, 0, 0}},
		"a protected pod and an old pending one": {changes{barePod, pending}, time.Hour, counts{2, 1, 0}},
		"a pod that follows a Job":               {changes{followsAJob}, time.Hour, counts{1, 0, 1}},
		"a protected pod":                        {changes{barePod}, time.Hour, counts{1, 0, 0}},
		"a protected pod and a new pending one":  {changes{barePod, pending}, time.Second, counts{1, 0, 1}},
	} {
		r := twoMachines()
		upsertAll(t, r, webPod("w1", "1").Node("a").Condition(isReady).Obj(), webPod("w2", "1").Node("b").Condition(isReady).Obj())
		r.SurveyAt(created)
		for _, change := range test.changes {
			change(t, r)
		}
		survey := r.SurveyAt(created.Add(test.age))
		if got := (counts{survey.Pods["a"][""], survey.Degraded["a"], survey.Indispensable["a"]}); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
