package capacity_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

func upsertAll(t *testing.T, r *capacity.Rollup, pods ...*corev1.Pod) {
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
		if got := r.StandingAt(created.Add(test.age))["a"][""]; got != test.stay {
			t.Errorf("%s: %d pods stay, want %d", name, got, test.stay)
		}
		upsertAll(t, r, webPod("w3", "1").Node("b").Condition(isReady).Obj())
		if got := r.StandingAt(created.Add(test.age))["a"][""]; got != 0 {
			t.Errorf("%s: %d pods stay when all are Ready", name, got)
		}
	}
}
