package nodetemplate

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxShapeResources is how many resources an UpcomingNode can have.
const maxShapeResources = 15

// Awaited returns the resources of a machine on its way. The manager waits for all devices among them. So they include the classes that
// the planned pods use. They lack the unrequested devices, and an extended resource that a DRA driver provides under another name.
func (s *DeviceTemplates) Awaited(m *machine.Machine) capacity.Resources {
	reported := s.demand.Last.Devices
	unrequested := s.Unrequested(m)
	if reported == nil && len(unrequested) == 0 {
		return m.KnownAllocatable()
	}
	size := m.KnownAllocatable().Clone()
	for _, name := range unrequested {
		delete(size, name)
	}
	if reported == nil {
		return size
	}
	supply := s.offered(m.Offering)
	var used []corev1.ResourceName
	var classes []devices.Class // those that the node is expected to have
	for id := range m.Assignment.Pods {
		n := cmp.Or(s.demand.Needs[id], s.demand.Needs[learnedFor(id)], &podneeds.Need{})
		used = append(used, usedDevices(&n.Profile, supply)...)
		for counted := range cmp.Or(n.Profile.Devices, &podneeds.DeviceClaims{}).Counts {
			classes = append(classes, reported.Classes[counted])
		}
	}
	for unit := range supply.GetAmounts() {
		classes = append(classes, reported.Classes[corev1.ResourceName(unit)])
	}
	maps.DeleteFunc(size, func(name corev1.ResourceName, _ int64) bool {
		return !slices.Contains(used, name) && slices.ContainsFunc(classes, func(c devices.Class) bool {
			suggests, _ := c.Suggests(name)
			return suggests
		})
	})
	slices.Sort(used)
	for _, name := range used {
		if amount := supply.GetAmounts()[string(name)]; amount > size[name] && (size[name] > 0 || len(size) < maxShapeResources) {
			size[name] = amount
		}
	}
	return size
}

// Unrequested returns the devices of a machine on its way that no pod has requested there, sorted. The cluster may have no plugin for them.
func (s *DeviceTemplates) Unrequested(m *machine.Machine) (names []corev1.ResourceName) {
	for name := range m.KnownAllocatable() {
		if inventory.IsDevice(name) && !slices.Contains(m.Wanted.Get().Devices, name) && !s.mayRequest(m, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// mayRequest reports whether a pod that is planned or tried on the machine requests a device, or is unknown, as before the first roll-up.
func (s *DeviceTemplates) mayRequest(m *machine.Machine, device corev1.ResourceName) bool {
	return slices.ContainsFunc(m.NeedIDs(), func(id string) bool {
		n := cmp.Or(s.demand.Needs[id], s.demand.Needs[learnedFor(id)])
		return n == nil || n.Profile.Resources[device] > 0
	})
}

// FromDrivers returns the resources of a machine that stand for a DeviceClass in use.
func (s *DeviceTemplates) FromDrivers(m *machine.Machine) (names []corev1.ResourceName) {
	reported := s.demand.Last.Devices
	if reported == nil {
		return nil
	}
	for name := range m.Allocatable {
		for counted, class := range reported.Classes {
			if _, same := class.Suggests(name); same || counted == name {
				names = append(names, name)
				break
			}
		}
	}
	slices.Sort(names)
	return names
}

// usedDevices returns the resources that a pod uses on a node. If its claims count an alternative that the node lacks, they may use any class.
func usedDevices(p *podneeds.Profile, supply *fleetpb.DeviceSupply) []corev1.ResourceName {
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
		if name := corev1.ResourceName(unit); inventory.IsDevice(name) {
			used = append(used, name)
		}
	}
	return slices.DeleteFunc(used, lacking)
}
