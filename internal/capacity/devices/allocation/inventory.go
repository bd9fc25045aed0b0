package allocation

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// inventory is the devices of a node, whether they are free or not. It never changes.
type inventory struct {
	// id is equal only for equal slices.
	id      string
	node    string
	slices  []*resourcev1.ResourceSlice
	devices []device
}

// device is an entry of a slice.
type device struct {
	*resourcev1.Device
	driver, pool string
}

func (d device) shared() bool { return ptr.Deref(d.AllowMultipleAllocations, false) }

// newInventory keeps the slices of one node.
func newInventory(published []*resourcev1.ResourceSlice) *inventory {
	inv := &inventory{slices: devices.Current(published)}
	var texts []string
	for _, s := range inv.slices {
		inv.node = ptr.Deref(s.Spec.NodeName, "")
		// Marshal does not fail. It writes to quantities, and the slices belong to a cache.
		text, _ := s.Spec.DeepCopy().Marshal()
		texts = append(texts, string(text))
		for i := range s.Spec.Devices {
			inv.devices = append(inv.devices, device{Device: &s.Spec.Devices[i], driver: s.Spec.Driver, pool: s.Spec.Pool.Name})
		}
	}
	inv.id = digest(texts...)
	return inv
}

// unpack returns the inventory of devices.Template.Packed. An invalid template has no devices.
func unpack(packed []byte) *inventory {
	type key string
	return cached(key(digest(string(packed))), func() *inventory {
		pools, _ := devices.Unpack(packed) // the manager logs the error when it receives the feed
		return newInventory(devices.Slices(pools, "new"))
	})
}

// match is the result of a request's selectors, with those of its class.
type match struct {
	// devices are the indexes of the selected devices.
	devices []int
	// drivers are those of the selected devices, and of the devices for which a selector fails.
	drivers []string
	cost    uint64
}

// match returns the devices that a request selects, whatever its other fields are.
func (s state) match(r *resourcev1.DeviceSubRequest) match {
	class := s.classes.byName[r.DeviceClassName]
	if class == nil {
		return match{}
	}
	all := slices.Concat(class.Spec.Selectors, r.Selectors)
	type key struct{ inventory, selectors string }
	return cached(key{inventory: s.id, selectors: expressionsOf(all)}, func() (m match) {
		for i := 0; i < len(s.devices) && m.cost <= maxCost; i++ {
			d := s.devices[i]
			selected, cost, err := selects(all, d)
			m.cost += cost
			if selected {
				m.devices = append(m.devices, i)
			}
			if (selected || err != nil) && !slices.Contains(m.drivers, d.driver) {
				m.drivers = append(m.drivers, d.driver)
			}
		}
		return m
	})
}

// selects passes a device to the library's evaluator.
func selects(all []resourcev1.DeviceSelector, d device) (selected bool, cost uint64, err error) {
	input, err := forSelectors(d)
	if err != nil {
		return false, 0, err
	}
	for i, s := range all {
		if s.CEL == nil {
			return false, cost, fmt.Errorf("selector %d has no CEL expression", i)
		}
		compiled := selectors.GetOrCompile(s.CEL.Expression)
		if compiled.Error != nil {
			return false, cost, compiled.Error
		}
		matches, details, err := compiled.DeviceMatches(context.Background(), input)
		cost += ptr.Deref(details.ActualCost(), 0)
		if err != nil || !matches {
			return false, cost, err
		}
	}
	return true, cost, nil
}

// has reports whether the node has a device of a class.
func (s state) has(class string) bool {
	return len(s.match(&resourcev1.DeviceSubRequest{DeviceClassName: class}).devices) > 0
}

// Has reports whether a slice has a device of a class.
func Has(slice *resourcev1.ResourceSlice, class *resourcev1.DeviceClass) bool {
	return slices.ContainsFunc(slice.Spec.Devices, func(d resourcev1.Device) bool {
		selected, _, _ := selects(class.Spec.Selectors, device{Device: &d, driver: slice.Spec.Driver})
		return selected
	})
}

// Count returns the devices in a node's slices by the resource names of their classes. A device counts for each name that selects it.
func Count(published []*resourcev1.ResourceSlice, classes *Classes) capacity.Resources {
	counts := capacity.Resources{}
	if classes == nil || len(published) == 0 {
		return counts
	}
	s := state{inventory: newInventory(published), classes: classes}
	selected := map[corev1.ResourceName][]int{}
	for name, class := range classes.byName {
		resource := devices.ResourceOf(class)
		selected[resource] = append(selected[resource], s.match(&resourcev1.DeviceSubRequest{DeviceClassName: name}).devices...)
	}
	for resource, indexes := range selected {
		if len(indexes) > 0 {
			slices.Sort(indexes)
			counts[resource] = int64(len(slices.Compact(indexes)))
		}
	}
	return counts
}
