package engine

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// closedWhileStarting returns the IDs of the new machines that are closed until their devices are published.
//
// A Node can be Ready long before that. The pods that it was launched for have to wait, but other pods do not. One such pod can keep a
// planned pod away by an anti-affinity, and the same can happen on the next node.
func (c closing) closedWhileStarting() (ids []string) {
	avoidedSets := sync.OnceValue(c.avoidedSets)
	isAvoided := func(m podneeds.Membership) bool { return avoidedSets().Has(m.Set) }
	canLoseItsNode := func(need *podneeds.Need) bool {
		if !needsDevices(&need.Profile) {
			return false
		}
		return len(need.Profile.Avoids) > 0 || slices.ContainsFunc(need.Sets, isAvoided)
	}
	for _, m := range c.machines.Sorted() {
		isStarting := m.State == machine.Registered && !m.BeingAdopted()
		if isStarting && c.demand.NeedOf(m.Assignment.Pods, canLoseItsNode) != nil {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// avoidedSets returns the sets of pods to which other pods have a required anti-affinity.
func (c closing) avoidedSets() sets.Set[string] {
	avoided := sets.New[string]()
	for i := range c.demand.Last.Needs {
		for _, term := range c.demand.Last.Needs[i].Profile.Avoids {
			avoided.Insert(term.Set)
		}
	}
	return avoided
}

// needsDevices reports whether a pod has a ResourceClaim, or requests an extended resource.
func needsDevices(p *podneeds.Profile) bool {
	for name := range p.Resources {
		if inventory.IsDevice(name) {
			return true
		}
	}
	return p.Devices != nil
}
