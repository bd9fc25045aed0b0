package simulate

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func TestARestartedManagerCountsTheSameDemand(t *testing.T) {
	r := newRig(t, daemonSetOf(1), budgetOf("b", "maxUnavailable: 1"))
	r.create("replicas: 20")
	r.run(time.Minute)
	before := r.rollup.Snapshot()
	if len(before.Needs) != 1 || len(before.Daemons) != 1 {
		t.Fatalf("the roll-up is %+v, want one need and one DaemonSet", before)
	}
	r.startManager()
	if diff := cmp.Diff(before, r.rollup.Snapshot()); diff != "" {
		t.Errorf("-before +after:\n%s", diff)
	}
}

// Only a manager that has seen the Node knows that the pods on it were demand.
func TestARestartedManagerForgetsADeletedNode(t *testing.T) {
	r := newRig(t)
	n := r.nodes["static-1-1"]
	r.changeNode(n, func(node *corev1.Node) { node.Labels[fleetv1alpha1.LabelProvisioned] = "" })
	r.createWith("replicas: 2", "nodeSelector: {topology.kubernetes.io/zone: a}")
	r.run(time.Minute)
	r.removeNode(n)
	if needs := r.rollup.Snapshot().Needs; len(needs) != 1 {
		t.Fatalf("before the restart, the needs are %+v, want one", needs)
	}
	r.startManager()
	if needs := r.rollup.Snapshot().Needs; len(needs) != 0 {
		t.Errorf("after the restart, the needs are %+v, want none", needs)
	}
}
