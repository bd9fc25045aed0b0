package kubectl

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// modelAttributes are the attributes with which drivers name the model of a device.
var modelAttributes = []string{"productName", "model"}

// offeredDevices describes the devices of an offering. It is empty if they are unknown.
func offeredDevices(o *fleetv1alpha1.AvailableCapacity) string {
	if len(o.Spec.NodeTemplate.Devices) == 0 {
		return ""
	}
	pools, err := devices.Unpack(o.Spec.NodeTemplate.Devices)
	switch {
	case err != nil:
		return "an invalid list of devices"
	case o.Spec.Summarizes > 0:
		return "up to " + devicesText(pools)
	}
	return devicesText(pools)
}

// devicesText returns for example "8 devices of gpu.nvidia.com (productName H100)".
func devicesText(pools []devices.Pool) string {
	byDriver := map[string][]devices.Pool{}
	for _, pool := range pools {
		byDriver[pool.Driver] = append(byDriver[pool.Driver], pool)
	}
	var parts []string
	for _, driver := range slices.Sorted(maps.Keys(byDriver)) {
		text := count(countDevices(byDriver[driver]), "device", "devices") + " of " + driver
		if details := detailsOf(byDriver[driver]); len(details) > 0 {
			text += " (" + strings.Join(details, "; ") + ")"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func countDevices(pools []devices.Pool) (n int) {
	for _, pool := range pools {
		n += int(max(pool.Count, 1)) * len(pool.Devices)
	}
	return n
}

// detailsOf returns the models and MIG profiles of devices, and whether pods can share them.
func detailsOf(pools []devices.Pool) (details []string) {
	for _, attribute := range slices.Concat(modelAttributes, []string{"profile"}) {
		if found := attributeValues(pools, attribute); len(found) > 0 {
			details = append(details, attribute+" "+firstOf(found, 3))
		}
	}
	if slices.ContainsFunc(pools, func(p devices.Pool) bool { return slices.ContainsFunc(p.Devices, isShareable) }) {
		details = append(details, "shareable")
		details = append(details, sharedCapacities(pools)...)
	}
	return details
}

// sharedCapacities returns the largest amount of each capacity of a shareable device, such as "memory 80Gi".
func sharedCapacities(pools []devices.Pool) (texts []string) {
	most := map[resourcev1.QualifiedName]resource.Quantity{}
	for _, pool := range pools {
		for _, d := range pool.Devices {
			for name, c := range d.Capacity {
				if isShareable(d) && c.Value.Cmp(most[name]) > 0 {
					most[name] = c.Value
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(most)) {
		amount := most[name]
		texts = append(texts, fmt.Sprint(name, " ", &amount))
	}
	return texts
}

func isShareable(d resourcev1.Device) bool { return ptr.Deref(d.AllowMultipleAllocations, false) }

// attributeValues returns the different texts that the devices have in the attributes, sorted.
func attributeValues(pools []devices.Pool, attributes ...string) []string {
	found := map[string]bool{}
	for _, pool := range pools {
		for i := range pool.Devices {
			for _, name := range attributes {
				for _, key := range []string{name, fmt.Sprint(pool.Driver, "/", name)} {
					if value := pool.Devices[i].Attributes[resourcev1.QualifiedName(key)].StringValue; value != nil {
						found[*value] = true
					}
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}
