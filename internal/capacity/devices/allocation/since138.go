//go:build kubernetes1.38

package allocation

import (
	"fmt"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/types"
	draapi "k8s.io/dynamic-resource-allocation/api"
	"k8s.io/dynamic-resource-allocation/cel"
	"k8s.io/dynamic-resource-allocation/structured"
)

// From Kubernetes 1.38 on, the allocator has its own type for slices, and lists a shared device once.
type (
	allocatorSlice = draapi.ResourceSlice
	sharedID       = structured.DeviceID
)

func forAllocator(published []*resourcev1.ResourceSlice) ([]*allocatorSlice, error) {
	out := make([]*allocatorSlice, len(published))
	for i, slice := range published {
		out[i] = &allocatorSlice{}
		if err := draapi.Convert_v1_ResourceSlice_To_api_ResourceSlice(slice, out[i], nil); err != nil {
			return nil, fmt.Errorf("converting the devices of %s: %w", slice.Spec.Driver, err)
		}
	}
	return out, nil
}

// forSelectors puts the device into a slice, as the library converts only whole slices.
func forSelectors(d device) (cel.Device, error) {
	spec := resourcev1.ResourceSliceSpec{Driver: d.driver, Devices: []resourcev1.Device{*d.Device}}
	converted, err := forAllocator([]*resourcev1.ResourceSlice{{Spec: spec}})
	if err != nil {
		return cel.Device{}, err
	}
	own := &converted[0].Spec.Devices[0]
	return cel.Device{Driver: d.driver, Attributes: own.Attributes, Capacity: own.Capacity, AllowMultipleAllocations: d.AllowMultipleAllocations,
		LookupUniqueString: converted[0].LookupUniqueString}, nil
}

func sharedIDOf(device structured.DeviceID, _ *types.UID) sharedID { return device }

// leastConsumed is 0 if the amount depends on the request.
func leastConsumed(use resourcev1.DeviceCounterConsumption, counter string) float64 {
	if value := use.Counters[counter].Value; value != nil {
		return approximate(*value)
	}
	return 0
}
