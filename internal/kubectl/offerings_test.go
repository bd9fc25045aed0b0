package kubectl

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

func TestRunningNodesCorrectAnOfferingWhereTheyAgree(t *testing.T) {
	node := func(driver string, has capacity.Resources) *corev1.Node {
		n := builders.Node(driver).Label(gpuModel, "T4").Label("nvidia.com/driver", driver).Label("team", "a").Obj()
		n.Status.Allocatable = has.List()
		return n
	}
	o := capacity.Offering{Allocatable: capacity.Resources{"cpu": 4000, "pods": 29, "vpc.amazonaws.com/efa": 1}}
	correct(&o, []*corev1.Node{node("1", capacity.Resources{"cpu": 3900, "pods": 110, "x/y": 1}), node("2", capacity.Resources{"cpu": 3800, "pods": 110})})
	if want := (capacity.Resources{"cpu": 3800, "pods": 110, "vpc.amazonaws.com/efa": 1}); !maps.Equal(o.Allocatable, want) {
		t.Errorf("the offering has %v, want %v", o.Allocatable, want)
	}
	if o.Labels[gpuModel] != "T4" || o.Labels["nvidia.com/driver"]+o.Labels["team"] != "" {
		t.Errorf("the labels are %v, want the GPU model without the driver and the team", o.Labels)
	}
}

func TestKarpentersSettingsAreReadFromItsPod(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Env: []corev1.EnvVar{
		{Name: "VM_MEMORY_OVERHEAD_PERCENT", Value: "0.1"}, {Name: "RESERVED_ENIS", Value: "1"}}}}}}
	if got, want := settingsOf([]*corev1.Pod{pod}), (ec2.Settings{VMMemoryOverheadPercent: 0.1, ReservedENIs: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheManagersTaintsMakeNoPool(t *testing.T) {
	pools := poolsOf([]*corev1.Node{
		builders.Node("plain").Obj(),
		builders.Node("retiring").Taint(fleetv1alpha1.TaintRetiring, "", corev1.TaintEffectPreferNoSchedule).Obj(),
		builders.Node("drained").Taint(fleetv1alpha1.TaintReclaiming, "r-1", corev1.TaintEffectNoSchedule).Obj(),
	}, nil, &clusterDevices{})
	if len(pools) != 1 || len(pools[0].taints) > 0 {
		t.Errorf("got %d pools, the first with the taints %v; want one without taints", len(pools), pools[0].taints)
	}
}
