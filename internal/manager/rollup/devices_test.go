package rollup

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

// The roll-up has the devices of nodes and pods, whatever the order of the events.
func TestDevicesReachTheAutoscaler(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	shape := shapes()
	shape[0].Resources["example.com/gpu"] = "2"
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shape, Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched")}})
	node := builders.Node("node-1").ProviderID("fake://m-1").Ready().Obj()
	node.Status.Conditions[0].LastTransitionTime = metav1.Now()
	pod := builders.Pod("default", "p").Requests("cpu", "1").Node("node-1").Obj()
	pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimName: ptr.To("gpu")}}
	create(t, c, node, pod)
	counted := func(gpus string) {
		t.Helper()
		eventually(t, func() error {
			needs := autoscaler.lastRollup().GetNeeds()
			return is(len(needs) == 1 && needs[0].Resources["example.com/gpu"] == gpus, "the roll-up is %v, want one pod with %q GPUs", needs, gpus)
		})
	}
	counted("")
	wantReported(t, autoscaler, "m-1", fleetclient.Registered)

	claim := &resourcev1.ResourceClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "gpu"}}
	claim.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "r", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: "gpu"}}}
	create(t, c, claim)
	before := claim.DeepCopy()
	claim.Status.Allocation = &resourcev1.AllocationResult{Devices: resourcev1.DeviceAllocationResult{
		Results: []resourcev1.DeviceRequestAllocationResult{{Request: "r", Driver: "gpu.example.com", Pool: "node-1", Device: "a"}},
	}}
	claim.Status.ReservedFor = []resourcev1.ResourceClaimConsumerReference{{Resource: "pods", Name: pod.Name, UID: pod.UID}}
	if err := c.Status().Patch(t.Context(), claim, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	create(t, c, &resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: "gpu"},
		Spec: resourcev1.DeviceClassSpec{ExtendedResourceName: ptr.To("example.com/gpu")}})
	counted("1")
	if slices.Contains(autoscaler.reported("m-1"), fleetclient.Ready) {
		t.Error("the machine was reported Ready before its devices were there")
	}
	create(t, c, &resourcev1.ResourceSlice{ObjectMeta: metav1.ObjectMeta{Name: "gpus"}, Spec: resourcev1.ResourceSliceSpec{
		Driver: "gpu.example.com", NodeName: &node.Name, Devices: []resourcev1.Device{{Name: "a"}, {Name: "b"}},
		Pool: resourcev1.ResourcePool{Name: node.Name, Generation: 1, ResourceSliceCount: 1},
	}})
	wantReported(t, autoscaler, "m-1", fleetclient.Ready)
	autoscaler.mu.Lock()
	last := autoscaler.reports[len(autoscaler.reports)-1]
	autoscaler.mu.Unlock()
	if got := last.Allocatable["example.com/gpu"]; got != "2" {
		t.Errorf("reported %q GPUs, want 2: %v", got, last)
	}
}
