package allocation

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// maxTainted bounds the answers for the tainted machines of one template. Further machines count as if they had no taints.
const maxTainted = 256

// Machines are the machines of a cluster that have devices. The maps are by ID.
type Machines struct {
	Hardware map[string]*Hardware
	// Nodes, and Claims with all ResourceClaims of the cluster, are read only if there are DeviceTaintRules.
	Nodes  map[string]*corev1.Node
	Claims []*resourcev1.ResourceClaim
}

// taintedSupplies adds the answers with the taints of the rules to the supplies of a roll-up.
type taintedSupplies struct {
	classes  *Classes
	units    map[string]demand
	machines Machines
	held     map[deviceID][]grant
}

// addTainted leaves the other answers as they are, as the autoscaler learns from these. templates are by ID.
func (c *Classes) addTainted(out *fleetpb.ClusterDevices, units map[string]demand, templates map[string]*inventory, machines Machines) {
	if len(c.rules) == 0 {
		return
	}
	t := taintedSupplies{classes: c, units: units, machines: machines, held: grantsByDevice(machines.Claims)}
	for _, supply := range out.Supplies {
		template := templates[supply.Template.Id]
		supply.TaintedNewNode = t.answer(supply, c.ofNewNode(template), supply.Machines)
		supply.TaintedMachines = t.ofMachines(supply, template)
	}
	for _, name := range slices.Sorted(maps.Keys(units)) {
		if c.refuses(units[name].own) {
			out.TaintedClaims = append(out.TaintedClaims, name)
		}
	}
}

func grantsByDevice(claims []*resourcev1.ResourceClaim) map[deviceID][]grant {
	held := map[deviceID][]grant{}
	for _, claim := range claims {
		if claim.Status.Allocation == nil {
			continue
		}
		for _, g := range claim.Status.Allocation.Devices.Results {
			if id := (deviceID{driver: g.Driver, pool: g.Pool, name: g.Device}); !ptr.Deref(g.AdminAccess, false) {
				held[id] = append(held[id], g)
			}
		}
	}
	return held
}

// ofMachines returns one answer for each group of machines with equal taints.
func (t taintedSupplies) ofMachines(untainted *fleetpb.DeviceSupply, template *inventory) (out []*fleetpb.DeviceSupply) {
	taintsByKey := map[string]addedTaints{}
	machinesByKey := map[string][]string{}
	for _, machine := range untainted.Machines {
		taints := t.taintsOf(t.machines.Hardware[machine])
		if taints.empty() || len(taints) != len(template.devices) { // a template of the feed may be invalid
			continue
		}
		key := fmt.Sprint(taints)
		taintsByKey[key] = taints
		machinesByKey[key] = append(machinesByKey[key], machine)
	}
	keys := slices.Sorted(maps.Keys(taintsByKey))
	for _, key := range keys[:min(len(keys), maxTainted)] {
		if supply := t.answer(untainted, template.with(taintsByKey[key]), machinesByKey[key]); supply != nil {
			supply.Machines = machinesByKey[key]
			out = append(out, supply)
		}
	}
	return out
}

// taintsOf leaves out a taint if a pod keeps the device in spite of it. Plans include running pods, and would find no room for that one.
func (t taintedSupplies) taintsOf(h *Hardware) (taints addedTaints) {
	for _, id := range h.devices {
		kept := func(taint resourcev1.DeviceTaint) bool {
			return taint.Effect == resourcev1.DeviceTaintEffectNoSchedule &&
				slices.ContainsFunc(t.held[id], func(g grant) bool { return repels(taint, g.Tolerations) })
		}
		taints = append(taints, slices.DeleteFunc(t.classes.taintsOf(id), kept))
	}
	return taints
}

// answer returns the supply of a node like these machines; nil if its taints change no amount.
func (t taintedSupplies) answer(untainted *fleetpb.DeviceSupply, tainted *inventory, machines []string) *fleetpb.DeviceSupply {
	supply := state{inventory: tainted, classes: t.classes}.supply(t.units)
	if maps.Equal(supply.Amounts, untainted.Amounts) {
		return nil
	}
	for _, unit := range slices.Sorted(maps.Keys(supply.Amounts)) {
		hasPlugin := func(machine string) bool {
			node := t.machines.Nodes[machine]
			return node != nil && devices.ReportsItself(node, corev1.ResourceName(unit))
		}
		if supply.Amounts[unit] < untainted.Amounts[unit] && !slices.ContainsFunc(machines, hasPlugin) {
			supply.TaintedUnits = append(supply.TaintedUnits, unit)
		}
	}
	return supply
}
