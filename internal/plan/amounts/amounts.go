// Package amounts replaces claims for devices by resources that the planner can add up. It takes its figures from the allocator's answers,
// evaluates no claim, and does no I/O. Start reading at Apply.
package amounts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Supplies has the answers for the nodes of a cluster. Both functions return nil for nodes without known devices.
type Supplies struct {
	Offering func(name string) *fleetpb.DeviceSupply
	Machine  func(id string) *fleetpb.DeviceSupply
}

// prefix begins the names of the added resources. No valid resource has it, and it sorts after all of them.
const prefix = "~devices/"

// Apply changes the needs of a cluster, and the resources of its machines and offerings. It replaces the slices and maps that it changes.
//
// A need is made of units: its claims, and single devices that its containers request. Each kind of node has an amount of each unit, and limits
// that several units share. All of these become resources.
func Apply(in *plan.Cluster, offerings []capacity.Offering, supplies Supplies) {
	if !anyHasDevices(in.Needs) {
		return
	}
	t := newTable(in.Needs)
	sizes := make([]capacity.Resources, len(offerings))
	offered := make([]*node, len(offerings))
	running := make([]*node, len(in.Machines))
	for i := range offerings {
		o := &offerings[i]
		sizes[i] = in.Allocatable[o.Name]
		if sizes[i] == nil {
			sizes[i] = o.Allocatable
		}
		offered[i] = t.nodeFor(supplies.Offering(o.Name), sizes[i])
	}
	for i := range in.Machines {
		running[i] = t.nodeFor(supplies.Machine(in.Machines[i].ID), in.Machines[i].Allocatable)
	}
	if !t.needed() {
		return
	}
	t.addResources()
	in.Needs = slices.Clone(in.Needs)
	in.Machines = slices.Clone(in.Machines)
	for i := range in.Needs {
		in.Needs[i].Profile.Resources = t.requestsOf(&in.Needs[i].Profile)
	}
	for i, n := range running {
		if n != nil && len(in.Machines[i].Allocatable) > 0 { // otherwise it has those of its offering
			in.Machines[i].Allocatable = n.with(in.Machines[i].Allocatable)
		}
	}
	corrected := make(map[string]capacity.Resources, len(in.Allocatable))
	maps.Copy(corrected, in.Allocatable)
	for i, n := range offered {
		if n != nil {
			corrected[offerings[i].Name] = n.with(sizes[i])
		}
	}
	in.Allocatable = corrected
}

func anyHasDevices(needs []podneeds.Need) bool {
	for i := range needs {
		if hasDevices(&needs[i].Profile) {
			return true
		}
	}
	return false
}

func hasDevices(p *podneeds.Profile) bool {
	for name := range p.Resources {
		if isExtended(name) {
			return true
		}
	}
	return p.Devices != nil
}

func isExtended(name corev1.ResourceName) bool { return strings.Contains(string(name), "/") }

// None returns a supply that serves none of the claims.
func None(needs []podneeds.Need) *fleetpb.DeviceSupply {
	supply := &fleetpb.DeviceSupply{Amounts: map[string]int64{}}
	for i := range needs {
		if claims := needs[i].Profile.Devices; claims != nil {
			supply.Amounts[claims.ID] = 0
		}
	}
	return supply
}

// Most returns a supply with the larger amount of each unit. It has limits only if it is one of the two.
func Most(a, b *fleetpb.DeviceSupply) *fleetpb.DeviceSupply {
	most := maps.Clone(a.GetAmounts())
	for unit, amount := range b.GetAmounts() {
		if own, answered := most[unit]; !answered || own < amount {
			if most == nil {
				most = map[string]int64{}
			}
			most[unit] = amount
		}
	}
	switch {
	case maps.Equal(most, a.GetAmounts()):
		return a
	case maps.Equal(most, b.GetAmounts()):
		return b
	}
	return &fleetpb.DeviceSupply{Amounts: most, TaintedUnits: slices.Concat(a.GetTaintedUnits(), b.GetTaintedUnits())}
}

// Explain returns the reason of a verdict without the names of added resources.
func Explain(reason string, p *podneeds.Profile, supplies []*fleetpb.DeviceSupply) string {
	switch {
	case !strings.Contains(reason, prefix):
		return reason
	case p.Devices == nil:
		return "no offering that the pods could use has the devices that they request"
	}
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(p.Devices.Counts)) {
		counts = append(counts, fmt.Sprintf("%d of %s", p.Devices.Counts[name], name))
	}
	reason = "no offering that the pods could use has devices that match their ResourceClaims"
	if len(counts) > 0 {
		reason += ", which ask for " + strings.Join(counts, " and ")
	}
	for _, supply := range supplies {
		if failure := supply.GetErrors()[p.Devices.ID]; failure != "" {
			return reason + "; the allocator fails: " + failure
		}
	}
	return reason
}
