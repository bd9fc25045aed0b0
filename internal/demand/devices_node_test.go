package demand

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func deviceClass(name, resource, selector string) *resourcev1.DeviceClass {
	class := &resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: name}}
	class.Spec.Selectors = selectors(selector)
	if resource != "" {
		class.Spec.ExtendedResourceName = &resource
	}
	return class
}

// sliceOf returns one of a pool's slices. Its devices have the given models.
func sliceOf(of int64, models ...string) *resourcev1.ResourceSlice {
	s := &resourcev1.ResourceSlice{}
	s.Spec = resourcev1.ResourceSliceSpec{Driver: "gpu.example.com", Pool: resourcev1.ResourcePool{Name: "n", ResourceSliceCount: of}}
	for _, model := range models {
		s.Spec.Devices = append(s.Spec.Devices, resourcev1.Device{
			Attributes: map[resourcev1.QualifiedName]resourcev1.DeviceAttribute{"model": {StringValue: &model}}})
	}
	return s
}

func TestDevicesOfANode(t *testing.T) {
	const implicit = "deviceclass.resource.kubernetes.io/large"
	classes := []*resourcev1.DeviceClass{
		deviceClass("gpu", string(gpu), `device.driver == "gpu.example.com"`),
		deviceClass("also-gpu", string(gpu), `device.driver.startsWith("gpu")`),
		deviceClass("large", "", `device.attributes["gpu.example.com"].model == "large"`),
		deviceClass("other", "", `device.attributes["gpu.example.com"].absent`),
		deviceClass("broken", "", `device.`),
	}
	changed := sliceOf(1, "small")
	changed.Spec.Pool.Generation = 2
	for _, c := range []struct {
		rule     string
		reported []string
		slices   []*resourcev1.ResourceSlice
		want     capacity.Resources
	}{
		{"a node without devices does not change", []string{"cpu", "1"}, nil, capacity.Resources{"cpu": 1000}},
		{
			"devices count once per resource name", []string{"cpu", "1"},
			[]*resourcev1.ResourceSlice{sliceOf(2, "large", "small"), sliceOf(2, "large")},
			capacity.Resources{"cpu": 1000, gpu: 3, implicit: 2},
		},
		{
			"resources from a device plugin do not change", []string{string(gpu), "8"},
			[]*resourcev1.ResourceSlice{sliceOf(1, "large")}, capacity.Resources{gpu: 8, implicit: 1},
		},
		{
			"unless they are zero", []string{string(gpu), "0"},
			[]*resourcev1.ResourceSlice{sliceOf(1, "small")}, capacity.Resources{gpu: 1},
		},
		{
			"only the last generation of a pool counts", nil,
			[]*resourcev1.ResourceSlice{sliceOf(1, "large"), changed, sliceOf(1, "large")}, capacity.Resources{gpu: 1},
		},
		{"an incomplete pool does not count", nil, []*resourcev1.ResourceSlice{sliceOf(2, "small")}, capacity.Resources{}},
	} {
		t.Run(c.rule, func(t *testing.T) {
			node := &corev1.Node{Status: corev1.NodeStatus{Allocatable: builders.Resources(c.reported...)}}
			before := node.DeepCopy()
			got := capacity.ResourcesOf(NodeWithDevices(node, c.slices, classes).Status.Allocatable)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("allocatable (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(before, node); diff != "" {
				t.Errorf("the node itself changed:\n%s", diff)
			}
		})
	}
}
