package engine

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// maxShapeResources is how many resources an UpcomingNode can have.
const maxShapeResources = 15

// awaited returns the resources of a machine on its way. The manager waits for all devices among them. So they include the classes that
// the planned pods use, and lack an extended resource that a DRA driver provides under another name.
func (s *deviceTemplates) awaited(m *machine) capacity.Resources {
	reported := s.demand.last.devices
	if reported == nil {
		return m.allocatable()
	}
	size, supply := m.allocatable().Clone(), s.offered(m.Offering)
	var used, replaced []corev1.ResourceName
	for id := range m.Allotment.Pods {
		n := cmp.Or(s.demand.needs[id], s.demand.needs[learnedFor(id)], &capacity.Need{})
		used = append(used, usedDevices(&n.Profile, supply)...)
		for counted := range cmp.Or(n.Profile.Devices, &capacity.DeviceClaims{}).Counts {
			for name := range size {
				if suggests, _ := reported.classes[counted].Suggests(name); suggests {
					replaced = append(replaced, name)
				}
			}
		}
	}
	maps.DeleteFunc(size, func(name corev1.ResourceName, _ int64) bool {
		return slices.Contains(replaced, name) && !slices.Contains(used, name)
	})
	slices.Sort(used)
	for _, name := range used {
		if amount := supply.GetAmounts()[string(name)]; amount > size[name] && (size[name] > 0 || len(size) < maxShapeResources) {
			size[name] = amount
		}
	}
	return size
}

// usedDevices returns the resources that a pod uses on a node. If its claims count an alternative that the node lacks, they may use any class.
func usedDevices(p *capacity.Profile, supply *fleetpb.DeviceSupply) []corev1.ResourceName {
	used := slices.Collect(maps.Keys(p.Resources))
	if p.Devices == nil || supply.GetAmounts()[p.Devices.ID] == 0 {
		return used
	}
	lacking := func(name corev1.ResourceName) bool {
		return p.Devices.Counts[name] > 0 && supply.GetAmounts()[string(name)] == 0
	}
	if !slices.ContainsFunc(used, lacking) {
		return used
	}
	for unit := range supply.GetAmounts() {
		if name := corev1.ResourceName(unit); isDevice(name) {
			used = append(used, name)
		}
	}
	return slices.DeleteFunc(used, lacking)
}
