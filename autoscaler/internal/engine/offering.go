package engine

import (
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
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

func isPrice(cost float64) bool { return cost >= 0 && !math.IsInf(cost, 0) }

// domainOf returns a domain of an offering by its name. It is empty if there is none.
func domainOf(o *capacity.Offering, name string) capacity.Domain {
	if i := slices.IndexFunc(o.Domains, func(d capacity.Domain) bool { return d.Name == name }); i >= 0 {
		return o.Domains[i]
	}
	return capacity.Domain{}
}

// costIn returns the price of a node in a domain.
func costIn(o *capacity.Offering, domain string) float64 {
	if cost := domainOf(o, domain).Cost; cost > 0 {
		return cost
	}
	return o.Cost
}

// labelsIn returns a copy of the labels of a new node in a domain.
func labelsIn(o *capacity.Offering, domain string) map[string]string {
	labels := make(map[string]string, len(o.Labels))
	maps.Copy(labels, o.Labels)
	maps.Copy(labels, domainOf(o, domain).Labels)
	return labels
}

// capacityOf returns an amount of a node before the system's share is subtracted.
func capacityOf(o *provider.Offering, name corev1.ResourceName) int64 {
	if amount, stated := o.Capacity[name]; stated {
		return amount
	}
	return o.Allocatable[name]
}

// withoutUnrequested returns the resources without those that a node of o gets only on request, unless they are requested.
func withoutUnrequested(all capacity.Resources, o *provider.Offering, requested func(corev1.ResourceName) bool) capacity.Resources {
	for _, name := range o.OnRequest {
		if !requested(name) {
			all = maps.Clone(all)
			delete(all, name)
		}
	}
	return all
}
