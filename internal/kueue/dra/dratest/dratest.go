// Package dratest builds the objects of a GPU driver and its users for the tests under kueue.
package dratest

import (
	"fmt"
	"testing"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/devices"
)

const driver = "gpu.nvidia.com"

// The names of the classes. Each device of H100Class is also one of GPUClass, whose resource is nvidia.com/gpu.
const (
	GPUClass  = "gpu.nvidia.com"
	H100Class = "h100"
	MIGClass  = "mig.nvidia.com"
)

// Is returns a selector for the value of an attribute.
func Is(attribute, value string) string {
	return fmt.Sprintf("device.attributes[%q].%s == %q", driver, attribute, value)
}

func selectors(expressions ...string) (out []resourcev1.DeviceSelector) {
	for _, e := range expressions {
		out = append(out, resourcev1.DeviceSelector{CEL: &resourcev1.CELDeviceSelector{Expression: e}})
	}
	return out
}

// Classes returns the three classes.
func Classes() []*resourcev1.DeviceClass {
	class := func(name string, expressions ...string) *resourcev1.DeviceClass {
		return &resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: resourcev1.DeviceClassSpec{Selectors: selectors(expressions...)}}
	}
	ofDriver := fmt.Sprintf("device.driver == %q", driver)
	gpu := class(GPUClass, ofDriver, Is("type", "gpu"))
	gpu.Spec.ExtendedResourceName = new("nvidia.com/gpu")
	return []*resourcev1.DeviceClass{gpu, class(H100Class, ofDriver, Is("model", "H100")), class(MIGClass, ofDriver, Is("type", "mig"))}
}

func pool(count int, attributes ...string) devices.Pool {
	p := devices.Pool{Driver: driver}
	for i := range count {
		d := resourcev1.Device{Name: fmt.Sprint("gpu-", i), Attributes: map[resourcev1.QualifiedName]resourcev1.DeviceAttribute{}}
		for j := 0; j < len(attributes); j += 2 {
			d.Attributes[resourcev1.QualifiedName(attributes[j])] = resourcev1.DeviceAttribute{StringValue: &attributes[j+1]}
		}
		p.Devices = append(p.Devices, d)
	}
	return p
}

// GPUs returns eight GPUs of a model.
func GPUs(model string) []devices.Pool { return []devices.Pool{pool(8, "type", "gpu", "model", model)} }

// Partitions returns 56 MIG devices with the profile 1g.10gb.
func Partitions() []devices.Pool {
	return []devices.Pool{pool(56, "type", "mig", "model", "MIG", "profile", "1g.10gb")}
}

// SharedGPUs returns eight GPUs, whose 80Gi of memory pods can share.
func SharedGPUs() []devices.Pool {
	pools := GPUs("H100")
	for i := range pools[0].Devices {
		d := &pools[0].Devices[i]
		d.AllowMultipleAllocations = new(true)
		d.Capacity = map[resourcev1.QualifiedName]resourcev1.DeviceCapacity{"memory": {Value: resource.MustParse("80Gi")}}
	}
	return pools
}

// Pack returns the template of the pools.
func Pack(t testing.TB, pools []devices.Pool) *devices.Template {
	t.Helper()
	template, err := devices.Pack(pools)
	if err != nil {
		t.Fatal(err)
	}
	return template
}

// One returns a request for one device of a class.
func One(class string, expressions ...string) *resourcev1.ExactDeviceRequest {
	return &resourcev1.ExactDeviceRequest{DeviceClassName: class, Count: 1, Selectors: selectors(expressions...)}
}

// Share returns a request for a part of a GPU's memory.
func Share(memory string) *resourcev1.ExactDeviceRequest {
	r := One(GPUClass)
	r.Capacity = &resourcev1.CapacityRequirements{Requests: map[resourcev1.QualifiedName]resource.Quantity{"memory": resource.MustParse(memory)}}
	return r
}

// Template returns a ResourceClaimTemplate with one request.
func Template(namespace, name string, r *resourcev1.ExactDeviceRequest) *resourcev1.ResourceClaimTemplate {
	t := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	t.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "gpu", Exactly: r}}
	return t
}
