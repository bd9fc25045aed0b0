package inventory

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Index spares the rules a search through thousands of offerings. It is replaced when they change, and never modified.
type Index struct {
	// Positions are those in Stock.Offerings, by name.
	Positions map[string]int
	// Restricted are the offerings that only some clusters may use.
	Restricted []*provider.Offering
	Groups     []*provider.NodeGroup
	// CorePrice is the lowest price of a core among the offerings that are not restricted.
	CorePrice float64
	// DescribesDevices: an offering has Devices.
	DescribesDevices bool
	// EndsSooner ranks the prepaid offerings by their end, from 0 for those that end last.
	EndsSooner map[string]int
}

func newOfferingIndex(offerings []provider.Offering) *Index {
	x := &Index{Positions: make(map[string]int, len(offerings)), EndsSooner: rankEnds(offerings)}
	for i := range offerings {
		o := &offerings[i]
		x.Positions[o.Name] = i
		x.DescribesDevices = x.DescribesDevices || len(o.Devices) > 0
		if len(o.Clusters) > 0 {
			x.Restricted = append(x.Restricted, o)
		} else {
			x.CorePrice = LowerCorePrice(x.CorePrice, o)
		}
		if o.NodeGroup != nil && !x.HasGroup(o.NodeGroup.Name) {
			x.Groups = append(x.Groups, o.NodeGroup)
		}
	}
	return x
}

// HasGroup reports whether an offering belongs to the node group.
func (x *Index) HasGroup(name string) bool {
	return slices.ContainsFunc(x.Groups, func(g *provider.NodeGroup) bool { return g.Name == name })
}

// LowerCorePrice returns the lower of a price and that of a core of o. 0 is no price, and prepaid cores have none.
func LowerCorePrice(price float64, o *provider.Offering) float64 {
	if cores := float64(o.Allocatable[corev1.ResourceCPU]) / 1000; cores > 0 && o.Cost > 0 && !o.Prepaid && (price == 0 || o.Cost/cores < price) {
		return o.Cost / cores
	}
	return price
}
