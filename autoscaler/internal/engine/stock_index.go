package engine

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// offeringIndex spares the rules a search through thousands of offerings. It is replaced when they change, and never modified.
type offeringIndex struct {
	// positions are those in stock.offerings, by name.
	positions map[string]int
	// restricted are the offerings that only some clusters may use.
	restricted []*provider.Offering
	groups     []*provider.NodeGroup
	// corePrice is the lowest price of a core among the offerings that are not restricted.
	corePrice float64
	// describesDevices: an offering has Devices.
	describesDevices bool
}

func newOfferingIndex(offerings []provider.Offering) *offeringIndex {
	x := &offeringIndex{positions: make(map[string]int, len(offerings))}
	for i := range offerings {
		o := &offerings[i]
		x.positions[o.Name] = i
		x.describesDevices = x.describesDevices || len(o.Devices) > 0
		if len(o.Clusters) > 0 {
			x.restricted = append(x.restricted, o)
		} else {
			x.corePrice = lowerCorePrice(x.corePrice, o)
		}
		if o.NodeGroup != nil && !x.hasGroup(o.NodeGroup.Name) {
			x.groups = append(x.groups, o.NodeGroup)
		}
	}
	return x
}

func (x *offeringIndex) hasGroup(name string) bool {
	return slices.ContainsFunc(x.groups, func(g *provider.NodeGroup) bool { return g.Name == name })
}

// lowerCorePrice returns the lower of a price and that of a core of o. 0 is no price, and prepaid cores have none.
func lowerCorePrice(price float64, o *provider.Offering) float64 {
	if cores := float64(o.Allocatable[corev1.ResourceCPU]) / 1000; cores > 0 && o.Cost > 0 && !o.Prepaid && (price == 0 || o.Cost/cores < price) {
		return o.Cost / cores
	}
	return price
}
