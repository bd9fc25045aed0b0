package capacity_test

import (
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

func TestDeprecatedHostPortsAreThoseOfTheProfile(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{
		{Ports: []corev1.ContainerPort{{ContainerPort: 8080, HostPort: 80}, {ContainerPort: 9090}}},
	}}}
	got := capacity.HostPortsOf(&pod.Spec)
	want := capacity.ProfileOfPod(pod).AntiAffinity
	if len(got) != 1 || !slices.Equal(got, want) {
		t.Errorf("host ports %v, want the one of the profile, %v", got, want)
	}
}

func TestDeprecatedRefusedByAll(t *testing.T) {
	const message = "0/3 nodes are available"
	if !capacity.RefusedByAll(message) || capacity.RefusedByAll(message+": "+capacity.NotYetRefusedByAll) {
		t.Error("only a message without NotYetRefusedByAll is a refusal by all")
	}
}

func TestDeprecatedStatesConvertToThoseOfThePlanner(t *testing.T) {
	for old, want := range map[capacity.MachineState]plan.MachineState{
		capacity.MachineInFlight: plan.MachineInFlight, capacity.MachineActive: plan.MachineActive, capacity.MachineReclaiming: plan.MachineReclaiming,
	} {
		if plan.MachineState(old) != want {
			t.Errorf("machine state %s, want %s", old, want)
		}
	}
	for old, want := range map[capacity.VerdictState]plan.VerdictState{
		capacity.VerdictMet: plan.VerdictMet, capacity.VerdictInFlight: plan.VerdictInFlight, capacity.VerdictShort: plan.VerdictShort,
	} {
		if plan.VerdictState(old) != want {
			t.Errorf("verdict state %s, want %s", old, want)
		}
	}
}

func TestDeprecatedUnresolvableChangesNoDecision(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "main"}}}}
	for _, r := range []capacity.Rejection{
		{Plugin: "NodeResourcesFit", Reason: "Insufficient cpu", Nodes: 2},
		{Plugin: "VolumeBinding", Reason: "pod has unbound immediate PersistentVolumeClaims", Nodes: 2},
	} {
		want := capacity.Classify(pod, capacity.Facts{Rejections: []capacity.Rejection{r}})
		r.Unresolvable = true
		if got := capacity.Classify(pod, capacity.Facts{Rejections: []capacity.Rejection{r}}); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", r.Plugin, got, want)
		}
	}
}
