package dispatch

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
)

func TestEqualNodesAreOneRowAndFullOnesNone(t *testing.T) {
	node := func(name string, free capacity.Resources) fit.Node {
		return fit.Node{Name: name, Labels: map[string]string{corev1.LabelHostname: name, fleetv1alpha1.LabelMachine: name, labelKind: "h100"}, Free: free}
	}
	rows, _ := Nodes([]fit.Node{
		node("overcommitted", capacity.Resources{"pods": 5, "cpu": -100}), node("a", capacity.Resources{"pods": 5, "cpu": 1000}),
		node("full", capacity.Resources{"cpu": 1000}), node("b", capacity.Resources{"pods": 5, "cpu": 1000}),
	}, nil, nil)
	if len(rows) != 2 || rows[0].Count != 2 || len(rows[0].Shape.Labels) != 1 || rows[1].Count != 1 || len(rows[1].Shape.Resources) != 1 {
		t.Errorf("rows: %v", rows)
	}
}

func TestStateOfACopy(t *testing.T) {
	quota := metav1.Condition{Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionTrue}
	check := func(reason string) metav1.Condition {
		return metav1.Condition{Type: fleetv1alpha1.ConditionCapacityChosen, Status: metav1.ConditionFalse, Reason: reason}
	}
	for _, c := range []struct {
		conditions     []metav1.Condition
		inactive       bool
		state, message string
	}{
		{state: StateQueued},
		{conditions: []metav1.Condition{{Type: quota.Type, Status: metav1.ConditionFalse, Message: "no quota"}}, state: StateQueued, message: "no quota"},
		{conditions: []metav1.Condition{quota}, state: StateWaiting},
		{conditions: []metav1.Condition{quota, check("Provisioning")}, state: StateWaiting},
		{conditions: []metav1.Condition{quota, check("OtherCheck")}, state: StateWaiting},
		{conditions: []metav1.Condition{quota, check("MovingToFlavor")}, state: StateWaiting},
		{conditions: []metav1.Condition{quota, check("CapacityShort")}, state: StateShort, message: "of the check"},
		{inactive: true, state: StateShort, message: "of the check"},
		{conditions: []metav1.Condition{quota, {Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue}}, state: StateAdmitted},
	} {
		wl := kueue.Workload{Spec: kueue.WorkloadSpec{Active: ptr.To(!c.inactive)}, Status: kueue.WorkloadStatus{Conditions: c.conditions,
			AdmissionChecks: []kueue.AdmissionCheckState{{State: kueue.CheckStatePending, Message: "of the check"}}}}
		if got := Workloads([]kueue.Workload{wl}, "Provisioning")[0]; got.State != c.state || got.Message != c.message {
			t.Errorf("%v: got %v, want %s %q", c.conditions, got, c.state, c.message)
		}
	}
}
