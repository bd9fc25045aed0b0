package kubectl

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/lowerbound"
)

// bound returns a function for the least that needs can cost. It leaves out the devices that pods may share: their number says nothing about
// the nodes.
func (c catalogue) bound(d *clusterDevices) func([]podneeds.Need) float64 {
	shareable := capacity.Resources{}
	for _, published := range d.byNode {
		maps.Copy(shareable, d.shareable(published))
	}
	offerings := make([]capacity.Offering, len(c))
	for i, o := range c {
		pools, _ := devices.Unpack(o.Spec.NodeTemplate.Devices) // without a valid list, only its resources count
		published := devices.Slices(pools, "new")
		maps.Copy(shareable, d.shareable(published))
		size := capacity.ResourcesOf(corev1.ResourceList(o.Spec.Resources))
		for name, amount := range allocation.Count(published, d.classes) {
			size[name] = max(size[name], amount)
		}
		offerings[i] = capacity.Offering{Cost: o.Spec.Cost, Allocatable: size}
	}
	prices := lowerbound.NewPrices(offerings)
	return func(needs []podneeds.Need) float64 { return prices.PerHour(c.withoutShared(needs, shareable, d)) }
}

func (c catalogue) withoutShared(needs []podneeds.Need, shareable capacity.Resources, d *clusterDevices) []podneeds.Need {
	needs = slices.Clone(needs)
	for i := range needs {
		p := &needs[i].Profile
		p.Resources = p.Resources.Clone()
		unknown := func(o *fleetv1alpha1.AvailableCapacity) bool { return d.mayServeUnseen(o, p.Devices) }
		if p.Devices != nil && p.Devices.Selective && slices.ContainsFunc(c, unknown) { // it may ask for a part of such a device
			p.Resources = p.Resources.Sub(p.Devices.Counts)
		}
		for name := range shareable {
			delete(p.Resources, name)
		}
	}
	return needs
}

// shareable counts the devices of a node that several claims can get, by class.
func (d *clusterDevices) shareable(published []*resourcev1.ResourceSlice) capacity.Resources {
	var reduced []*resourcev1.ResourceSlice
	for _, slice := range published {
		part := *slice
		part.Spec.Devices = slices.DeleteFunc(slices.Clone(slice.Spec.Devices), func(d resourcev1.Device) bool { return !isShareable(d) })
		reduced = append(reduced, &part)
	}
	return allocation.Count(reduced, d.classes)
}
