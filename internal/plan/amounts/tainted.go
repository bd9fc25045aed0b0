package amounts

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// OfNewNode returns the supply of a new node without the devices that DeviceTaintRules taint. supply is nil if the node's devices are unknown.
// taintedClaims is the field of the roll-up.
func OfNewNode(supply *fleetpb.DeviceSupply, taintedClaims []string) *fleetpb.DeviceSupply {
	tainted := supply.GetTaintedNewNode()
	if tainted == nil && len(taintedClaims) == 0 {
		return supply
	}
	out := &fleetpb.DeviceSupply{Amounts: map[string]int64{}, Limits: supply.GetLimits(), TaintedUnits: tainted.GetTaintedUnits()}
	maps.Copy(out.Amounts, supply.GetAmounts())
	if tainted != nil {
		out.Limits = tainted.GetLimits()
	}
	for _, unit := range out.TaintedUnits {
		out.Amounts[unit] = min(out.Amounts[unit], tainted.GetAmounts()[unit])
	}
	for _, unit := range taintedClaims {
		if _, answered := out.Amounts[unit]; !answered {
			out.Amounts[unit] = 0
		}
	}
	return out
}

// ExplainTaints completes the reason why pods get no node. It is empty unless a DeviceTaintRule keeps them off some new nodes.
func ExplainTaints(p *podneeds.Profile, reported *fleetpb.ClusterDevices) string {
	leavesTooFew := func(supply *fleetpb.DeviceSupply) bool {
		tainted := supply.GetTaintedNewNode()
		return slices.ContainsFunc(tainted.GetTaintedUnits(), func(unit string) bool { return tainted.GetAmounts()[unit] < wanted(p, unit) })
	}
	refused := p.Devices != nil && slices.Contains(reported.GetTaintedClaims(), p.Devices.ID)
	if refused || slices.ContainsFunc(reported.GetSupplies(), leavesTooFew) {
		return "; a DeviceTaintRule without a pool also taints such devices on new nodes"
	}
	return ""
}

// wanted returns how many of a unit a pod needs.
func wanted(p *podneeds.Profile, unit string) int64 {
	if p.Devices != nil && p.Devices.ID == unit {
		return 1
	}
	return directly(p, corev1.ResourceName(unit))
}
