package pass

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// The tests of the packages admission and simulation follow workloads through many passes.

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// snapshotWith has a check, three machines with eight GPUs in its stock, and a node on which a job runs.
func snapshotWith(mode fleetv1alpha1.CapacityCheckMode, all ...kueue.Workload) *Snapshot {
	offering := builders.AvailableCapacity("h100", 3).Resources("nvidia.com/gpu", "8").Obj()
	offering.Status.ObservedTime = new(metav1.NewTime(now))
	node := builders.Node("busy").Allocatable("nvidia.com/gpu", "8", "pods", "110").Ready().Obj()
	return &Snapshot{
		Now: now, Random: func() float64 { return 0 }, Workloads: all,
		Checks: []*checks.Check{{
			Object: &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "check"}}, Config: fleetv1alpha1.CapacityCheckConfigSpec{Mode: mode}.WithDefaults(),
		}},
		Cluster: &booking.Cluster{
			Available: []fleetv1alpha1.AvailableCapacity{*offering}, Nodes: func() []*corev1.Node { return []*corev1.Node{node} },
			Pods: []*corev1.Pod{builders.Pod("jobs", "running").Requests("nvidia.com/gpu", "8").Node(node.Name).Obj()},
		},
	}
}

// withQuota returns a workload that has had its quota for some time.
func withQuota(pods int32, gpus string, age time.Duration) kueue.Workload {
	template := corev1.PodTemplateSpec{Spec: builders.Pod("", "").Requests("nvidia.com/gpu", gpus).Obj().Spec}
	return kueue.Workload{
		ObjectMeta: metav1.ObjectMeta{Name: "w", UID: "w"},
		Spec:       kueue.WorkloadSpec{PodSets: []kueue.PodSet{{Name: "main", Count: pods, Template: template}}},
		Status: kueue.WorkloadStatus{
			Admission:       &kueue.Admission{PodSetAssignments: []kueue.PodSetAssignment{{Name: "main", Count: &pods}}},
			Conditions:      []metav1.Condition{{Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(now.Add(-age))}},
			AdmissionChecks: []kueue.AdmissionCheckState{{Name: "check", State: kueue.CheckStatePending}},
		},
	}
}

func TestAPassGivesAWorkloadAPhaseAndReturnsItsWrites(t *testing.T) {
	for name, test := range map[string]struct {
		mode     fleetv1alpha1.CapacityCheckMode
		workload kueue.Workload
		want     phase.Phase
		actions  string
	}{
		"enough stock":         {"", withQuota(3, "8", 0), phase.Passed, "SetStatus Report"},
		"mode Provision":       {fleetv1alpha1.CapacityCheckProvision, withQuota(3, "8", 0), phase.Launching, "Request SetStatus Report"},
		"too little stock":     {"", withQuota(4, "8", 0), phase.Waiting, "Later SetStatus Report"},
		"old, and would fit":   {"", withQuota(4, "8", time.Hour), phase.Collecting, "Later SetStatus Report"},
		"old, and would not":   {"", withQuota(5, "8", time.Hour), phase.Waiting, "Later SetStatus SendBack Report"},
		"larger than any node": {"", withQuota(1, "9", 0), phase.Unfit, "Later SetStatus SendBack Report"},
	} {
		s := snapshotWith(test.mode, *test.workload.DeepCopy())
		m := NewMemory()
		var actions []string
		for _, action := range slices.Concat(Decide(s, m).Chains...) {
			actions = append(actions, reflect.TypeOf(action).Name())
			later, _ := action.(Later)
			for _, postponed := range later.Actions {
				actions = append(actions, reflect.TypeOf(postponed).Name())
			}
		}
		if got := m.histories["check/w"].phase; got != test.want || strings.Join(actions, " ") != test.actions {
			t.Errorf("%s: phase %d with %v, want %d with %s", name, got, actions, test.want, test.actions)
		}
		if !reflect.DeepEqual(s.Workloads[0], test.workload) {
			t.Errorf("%s: the pass has changed the workload of the cache", name)
		}
	}
}
