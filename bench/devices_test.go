package bench

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

const (
	gpuResource corev1.ResourceName = "nvidia.com/gpu"
	// claimKinds and podsOfKind make 2,000 pods.
	claimKinds, podsOfKind = 20, 100
)

var gpuModels = []string{"T4", "L4", "A100", "H100"}

// BenchmarkClaims compares the CPU time for a first plan of pods with ResourceClaims to that of the same pods with an extended resource and a
// node selector. It includes the manager's answers. "new" is for claims that the allocator has not seen, and "known" for all later plans.
func BenchmarkClaims(b *testing.B) {
	const rounds = 20
	for b.Loop() {
		var counted, fresh, known time.Duration
		planGPUs(b, "first") // CEL prepares its environment once
		for round := range rounds {
			label := fmt.Sprint(time.Now().UnixNano(), "-", round)
			counted += planGPUs(b, "")
			fresh += planGPUs(b, label)
			known += planGPUs(b, label)
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(counted.Seconds()*1000/rounds, "ms-counted")
		b.ReportMetric(float64(fresh)/float64(counted), "ratio-new")
		b.ReportMetric(float64(known)/float64(counted), "ratio-known")
	}
}

// planGPUs returns the CPU time from the needs to the launches. Claims with another label are new. Without a label, the pods have none.
func planGPUs(b *testing.B, label string) time.Duration {
	now := time.Unix(1_000_000, 0)
	ids := 0
	policy := configv1alpha1.AutoscalerConfiguration{}
	policy.Default()
	e := engine.New(scope.PolicyFrom(policy.Policy), plan.Fleet, func() string {
		ids++
		return fmt.Sprintf("%010d", ids)
	})
	e.SetOfferings(now, gpuOfferings(label != ""))
	needs := gpuNeeds(label)
	templates := e.Feed(now, "c").GetDeviceTemplates()
	class := &resourcev1.DeviceClass{Spec: resourcev1.DeviceClassSpec{ExtendedResourceName: new(string(gpuResource)),
		Selectors: celSelectors(`device.driver == "gpu.nvidia.com"`)}}
	class.Name = "gpu.nvidia.com"

	start := cpuTime(b)
	message := wire.SnapshotToProto(podneeds.Snapshot{Needs: needs})
	message.ClusterId = "c"
	message.Session = "s"
	if label != "" {
		message.Devices = allocation.Supplies(allocation.NewClasses([]*resourcev1.DeviceClass{class}), needs, templates, allocation.Machines{})
	}
	rollUp, err := rollups.RollUpFromProto(message)
	if err != nil {
		b.Fatal(err)
	}
	if err := e.Accept(now, rollUp); err != nil {
		b.Fatal(err)
	}
	e.SkipMachineList(now, rollUp.Cluster)
	e.Pass(now.Add(time.Second))
	took := cpuTime(b) - start

	placed := int32(0)
	for _, v := range e.Feed(now, "c").GetVerdicts() {
		placed += v.GetInFlight()
	}
	if placed != claimKinds*podsOfKind {
		b.Fatalf("%d pods have a place, want all", placed)
	}
	return took
}

// gpuOfferings returns each model with 1, 4 and 8 GPUs.
func gpuOfferings(described bool) (all []provider.Offering) {
	for i, model := range gpuModels {
		for _, gpus := range []int64{1, 4, 8} {
			o := provider.Offering{Offering: capacity.Offering{Name: fmt.Sprintf("g%d-%d", i, gpus), Labels: map[string]string{"model": model},
				Cost:        float64(int64(1+i*i)*gpus) + 0.3,
				Allocatable: capacity.Resources{corev1.ResourceCPU: 12_000 * gpus, corev1.ResourceMemory: gpus * 96 << 30, gpuResource: gpus}}}
			for _, zone := range []string{"a", "b", "c"} {
				o.Domains = append(o.Domains, capacity.Domain{Name: zone, Labels: map[string]string{corev1.LabelTopologyZone: zone}, Available: 5000})
			}
			if described {
				o.Devices = []devices.Pool{{Driver: "gpu.nvidia.com", Count: int32(gpus), Devices: []resourcev1.Device{{Name: "gpu",
					Attributes: map[resourcev1.QualifiedName]resourcev1.DeviceAttribute{"productName": {StringValue: &model}},
					Capacity:   map[resourcev1.QualifiedName]resourcev1.DeviceCapacity{"memory": {Value: resource.MustParse("80Gi")}}}}}}
			}
			all = append(all, o)
		}
	}
	return all
}

// gpuNeeds returns pods with 1 to 5 GPUs of each model.
func gpuNeeds(label string) (needs []podneeds.Need) {
	for kind := range claimKinds {
		model := gpuModels[kind%len(gpuModels)]
		gpus := int64(1 + kind/len(gpuModels))
		spec := podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: 4000 * gpus, corev1.ResourceMemory: gpus * 32 << 30, gpuResource: gpus}}.RequestSpec()
		if label == "" {
			spec.Requirements = []fleetv1alpha1.NodeSelectorRequirement{{Key: "model", Operator: corev1.NodeSelectorOpIn, Values: []string{model}}}
		} else {
			claim := &resourcev1.ResourceClaim{}
			claim.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "gpu", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: "gpu.nvidia.com",
				Count: gpus, Selectors: celSelectors(fmt.Sprintf(`device.attributes["gpu.nvidia.com"].productName == %q // %s`, model, label))}}}
			spec.Devices = &fleetv1alpha1.DeviceClaims{Claims: devices.EncodeClaims([]*resourcev1.ResourceClaim{claim}), Selective: true,
				Counts: capacity.Resources{gpuResource: gpus}}
		}
		profile := podneeds.ProfileOfRequest(&spec)
		needs = append(needs, podneeds.Need{ID: profile.ID(), Profile: profile, Count: podsOfKind, Pending: podsOfKind})
	}
	return needs
}

func celSelectors(expression string) []resourcev1.DeviceSelector {
	return []resourcev1.DeviceSelector{{CEL: &resourcev1.CELDeviceSelector{Expression: expression}}}
}
