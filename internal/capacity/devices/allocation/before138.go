//go:build !kubernetes1.38

package allocation

import (
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/dynamic-resource-allocation/cel"
	"k8s.io/dynamic-resource-allocation/structured"
)

// Up to Kubernetes 1.37, the allocator takes the types of the API, and lists each share of a device.
type (
	allocatorSlice = resourcev1.ResourceSlice
	sharedID       = structured.SharedDeviceID
)

func forAllocator(published []*resourcev1.ResourceSlice) ([]*allocatorSlice, error) {
	return published, nil
}

func forSelectors(d device) (cel.Device, error) {
	return cel.Device{Driver: d.driver, Attributes: d.Attributes, Capacity: d.Capacity, AllowMultipleAllocations: d.AllowMultipleAllocations}, nil
}

func sharedIDOf(device structured.DeviceID, share *types.UID) sharedID {
	return structured.MakeSharedDeviceID(device, share)
}

func leastConsumed(use resourcev1.DeviceCounterConsumption, counter string) float64 {
	return approximate(use.Counters[counter].Value)
}
