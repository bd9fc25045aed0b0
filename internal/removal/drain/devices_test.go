package drain

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/removal"
)

// gpuHosts returns nodes with two GPUs, which the classes a and b both select. Each of their pods is named CLASS-CLAIM, and holds one.
func gpuHosts(podsOn map[string][]string) map[string]*Host {
	classes := []*resourcev1.DeviceClass{{}, {}}
	classes[0].Name = "a"
	classes[1].Name = "b"
	claims := map[string]*resourcev1.ResourceClaim{}
	in := fit.Cluster{Devices: allocation.OfNodes(allocation.NewClasses(classes),
		func(_, name string) (*resourcev1.ResourceClaim, error) { return claims[name], nil },
		func(node string) []*resourcev1.ResourceSlice {
			return devices.Slices([]devices.Pool{{Driver: "gpu", Devices: []resourcev1.Device{{Name: "0"}, {Name: "1"}}}}, node)
		})}
	hosts := map[string]*Host{}
	for node, names := range podsOn {
		var pods []*corev1.Pod
		for i, name := range names {
			class, claim, _ := strings.Cut(name, "-")
			if claims[claim] == nil {
				claims[claim] = &resourcev1.ResourceClaim{Status: resourcev1.ResourceClaimStatus{Allocation: &resourcev1.AllocationResult{}}}
				claims[claim].Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "r", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: class}}}
				claims[claim].Status.Allocation.Devices.Results = []resourcev1.DeviceRequestAllocationResult{{Driver: "gpu", Pool: node + "-0000", Device: "01"[i : i+1]}}
			}
			pod := web(name).Obj()
			pod.OwnerReferences[0].Name = node // a service on both nodes would keep them
			pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "d", ResourceClaimName: &claim}}
			devices.SetClaims(pod, &fleetv1alpha1.DeviceClaims{Claims: devices.EncodeClaims([]*resourcev1.ResourceClaim{claims[claim]})})
			pods = append(pods, pod)
		}
		hosts[node] = HostOf(worker(node).Obj(), pods, in, noon)
	}
	return hosts
}

func TestANodeIsDrainedOnlyIfTheDevicesOfItsPodsAreFreeElsewhere(t *testing.T) {
	for _, c := range []struct {
		name        string
		from, other []string
		want        string
	}{
		{"one is free", []string{"a-1"}, []string{"b-2"}, ""},
		{"another class has taken both", []string{"a-1"}, []string{"b-2", "b-3"}, "1 have no free devices for it"},
		{"one is free for two pods", []string{"a-1", "b-2"}, []string{"b-3"}, "1 have no free devices for it"},
		{"the pods share a claim", []string{"a-1", "b-1"}, []string{"b-2"}, "several pods share the devices of the ResourceClaim ns/1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			hosts := gpuHosts(map[string][]string{"from": c.from, "other": c.other})
			hosts["from"].instruction = &Instruction{Removal: removal.Removal{Cause: capacity.RemovalConsolidated}, Stated: true}
			chosen, kept := Choose(1, []*Host{hosts["from"]}, Cluster{Hosts: func() []*Host { return []*Host{hosts["from"], hosts["other"]} }})
			if (c.want == "" && len(chosen) != 1) || (c.want != "" && (len(kept) != 1 || !strings.HasSuffix(kept[0].Reason, c.want))) {
				t.Errorf("chosen: %s, kept: %v, want the reason %q", names(chosen), kept, c.want)
			}
		})
	}
}
