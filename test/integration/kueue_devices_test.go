package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// TestKueueSharesOfUnknownGPUs tests claims on the real Kueue manager, in a cluster without nodes. The test stands for the autoscaler.
func TestKueueSharesOfUnknownGPUs(t *testing.T) {
	k := startKueue(t, "kueue-shares")
	ofDriver := []resourcev1.DeviceSelector{{CEL: &resourcev1.CELDeviceSelector{Expression: `device.driver == "gpu.nvidia.com"`}}}
	k.createForTest(&resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: deviceClass}, Spec: resourcev1.DeviceClassSpec{Selectors: ofDriver}})
	claiming := func(name string, r resourcev1.ExactDeviceRequest) func(*batchv1.Job) {
		r.DeviceClassName = deviceClass
		template := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: name}}
		template.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "gpu", Exactly: &r}}
		k.create(template)
		return func(j *batchv1.Job) {
			j.Spec.Template.Spec.Containers[0].Resources = corev1.ResourceRequirements{}
			j.Spec.Template.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimTemplateName: &name}}
		}
	}
	k.hint("gpu", 1)
	k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: of(time.Second)}, "64", "gpu")

	quarter := &resourcev1.CapacityRequirements{Requests: map[resourcev1.QualifiedName]resource.Quantity{"memory": resource.MustParse("20Gi")}}
	k.job("shares", 32, "0", claiming("quarter", resourcev1.ExactDeviceRequest{Capacity: quarter}))
	k.untilMessage("shares", "its nodes are launched first, as the devices of gpu are unknown")
	k.untilRequests("Workload", 32)

	template, err := devices.Pack([]devices.Pool{{Driver: "gpu.nvidia.com", Count: 8, Devices: []resourcev1.Device{{
		Name: "gpu", AllowMultipleAllocations: new(true),
		Capacity: map[resourcev1.QualifiedName]resourcev1.DeviceCapacity{"memory": {Value: resource.MustParse("80Gi")}},
	}}}})
	if err != nil {
		t.Fatal(err)
	}
	k.changeHint("gpu", func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.NodeTemplate.Devices = template.Packed })
	k.untilMessage("shares", "its nodes are launched first; its start")
	k.remove("shares")
	k.untilRequests("Workload", 0)
	k.job("known", 32, "0", claiming("known", resourcev1.ExactDeviceRequest{Capacity: quarter}))
	k.untilAdmitted("known")
	k.promises("gpu", 1)

	// The guide describes this limit of Kueue.
	k.job("selects", 1, "0", claiming("selects", resourcev1.ExactDeviceRequest{Selectors: ofDriver}))
	k.untilJob("selects", "gets no quota while no ResourceSlice matches", func(wl *kueue.Workload) bool {
		return !is(wl, kueue.WorkloadQuotaReserved) && strings.Contains(fmt.Sprint(wl.Status.Conditions), "insufficient matching devices")
	})
}
