package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/plan/amounts"
)

// This file gives the planner the allocator's answers for the devices of offerings and of nodes.

// deviceAnswers has what the allocator says about the offerings of a plan.
type deviceAnswers struct {
	reported *fleetpb.ClusterDevices
	// byOffering lacks the offerings whose devices are unknown.
	byOffering map[string]*fleetpb.DeviceSupply
	offerings  []capacity.Offering
	devices    *clusterDevices
}

// applyDevices replaces the claims in the planner's input by amounts.
func (pb *planBuilder) applyDevices(in *plan.Cluster, offerings []capacity.Offering, ofNode func(string) *fleetpb.DeviceSupply) *deviceAnswers {
	a := &deviceAnswers{offerings: offerings, byOffering: map[string]*fleetpb.DeviceSupply{}, devices: pb.devices}
	templates := map[string]*fleetpb.DeviceTemplate{}
	for i := range offerings {
		if set, known := pb.typeDevices.of(offerings[i].Labels); known && set.template() != nil {
			templates[offerings[i].Name] = set.template()
		}
	}
	needs := in.Needs
	a.reported = allocation.Supplies(pb.devices.classes, needs, slices.Collect(maps.Values(templates)), allocation.Machines{})
	unknown := amounts.OfNewNode(nil, a.reported.GetTaintedClaims())
	for _, supply := range a.reported.GetSupplies() {
		usable := amounts.OfNewNode(supply, a.reported.GetTaintedClaims())
		for name, t := range templates {
			if t.GetId() == supply.GetTemplate().GetId() {
				a.byOffering[name] = usable
			}
		}
	}
	amounts.Apply(in, offerings, amounts.Supplies{
		Offering: func(name string) *fleetpb.DeviceSupply { return cmp.Or(a.byOffering[name], unknown) },
		Machine:  ofNode,
	})
	return a
}

// wholeSupplies returns a function with all devices of each node, also those in use.
func (pb *planBuilder) wholeSupplies(needs []podneeds.Need) func(node string) *fleetpb.DeviceSupply {
	machines := allocation.Machines{Hardware: map[string]*allocation.Hardware{}, Nodes: map[string]*corev1.Node{},
		Claims: all[*resourcev1.ResourceClaim](pb.objects)}
	for _, node := range pb.nodes {
		if hardware := allocation.HardwareOf(pb.devices.byNode[node.Name]); hardware != nil {
			machines.Hardware[node.Name] = hardware
			machines.Nodes[node.Name] = node
		}
	}
	byNode := map[string]*fleetpb.DeviceSupply{}
	for _, untainted := range allocation.Supplies(pb.devices.classes, needs, nil, machines).GetSupplies() {
		for _, supply := range append([]*fleetpb.DeviceSupply{untainted}, untainted.GetTaintedMachines()...) {
			for _, node := range supply.GetMachines() {
				byNode[node] = supply
			}
		}
	}
	none := amounts.None(needs)
	return func(node string) *fleetpb.DeviceSupply { return cmp.Or(byNode[node], none) }
}

// freeSupply returns the free devices of a kept node. It gives them to the one need that fills the most places, as the allocator's
// answers for different needs may count the same devices.
func (pb *planBuilder) freeSupply(name string, needs []podneeds.Need) *fleetpb.DeviceSupply {
	supply := amounts.None(needs)
	if pb.devices.classes == nil || len(pb.devices.byNode[name]) == 0 {
		return supply
	}
	host := pb.devices.host(find[*corev1.Node](pb.objects, "", name), pb.pods[name], pb.judge.Devices)
	var best *podneeds.Profile
	var most int32
	for i := range needs {
		p := &needs[i].Profile
		if p.Devices == nil && len(host.Devices.Covers(p)) != 1 {
			continue
		}
		if pods, _ := host.Fits(&fit.Pod{Profile: *p}); min(pods, needs[i].Count) > most {
			best = p
			most = min(pods, needs[i].Count)
		}
	}
	switch {
	case best == nil:
	case best.Devices != nil:
		supply.Amounts[best.Devices.ID] = int64(host.Devices.Room(best, math.MaxInt32))
	default:
		for resource := range host.Devices.Covers(best) {
			supply.Amounts[string(resource)] = int64(host.Devices.Room(&podneeds.Profile{Resources: capacity.Resources{resource: 1}}, math.MaxInt32))
		}
	}
	return supply
}

// remedyDevices tells the user how a plan gets to know the devices of an instance type.
const remedyDevices = "describe them in the field devices of --prices FILE"

// explain returns the reason why the plan has no node for pods.
func (a *deviceAnswers) explain(reason string, p *podneeds.Profile) string {
	plain := amounts.Explain(reason, p, a.reported.GetSupplies())
	if taints := amounts.ExplainTaints(p, a.reported); taints != "" {
		return plain + taints
	}
	if plain == reason || p.Devices == nil {
		return plain
	}
	if types := a.unknownTypes(p); len(types) > 0 {
		return fmt.Sprintf("%s; the devices of %s are unknown: %s", plain, firstOf(types, 3), remedyDevices)
	}
	return plain
}

// unknownTypes returns the instance types that may serve a pod's claims, and whose devices are unknown.
func (a *deviceAnswers) unknownTypes(p *podneeds.Profile) (types []string) {
	for i := range a.offerings {
		o := &a.offerings[i]
		if a.byOffering[o.Name] == nil && a.devices.mayServe(o.Allocatable, p.Devices) && admits(o, p) {
			types = append(types, instanceTypeOf(o.Labels))
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// admits reports whether the labels and taints of an offering allow a pod in one of its domains.
func admits(o *capacity.Offering, p *podneeds.Profile) bool {
	return slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool {
		labels := map[string]string{}
		maps.Copy(labels, o.Labels)
		maps.Copy(labels, d.Labels)
		return podneeds.Template{Labels: labels, Taints: o.Taints}.Admits(*p)
	})
}

// noteCounted names the instance types that get pods with claims although only the number of their devices is known.
func (pb *planBuilder) noteCounted(a *deviceAnswers, launches []plan.Launch, needs map[string]podneeds.Need) {
	types := map[string]bool{}
	for _, launch := range launches {
		for id := range launch.Assignment.Pods {
			if needs[id].Profile.Devices != nil && a.byOffering[launch.Offering] == nil {
				at := slices.IndexFunc(a.offerings, func(o capacity.Offering) bool { return o.Name == launch.Offering })
				types[instanceTypeOf(a.offerings[at].Labels)] = true
			}
		}
	}
	if len(types) > 0 {
		pb.noteOnce(fmt.Sprintf("The devices of %s are unknown, so the plan only counts them for ResourceClaims. To have them checked, %s.",
			firstOf(slices.Sorted(maps.Keys(types)), 3), remedyDevices))
	}
}
