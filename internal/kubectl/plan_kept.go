package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// This file finds the nodes that a plan keeps, and the room that they have for other pods.

// Reasons not to replace a node.
const (
	keptControlPlane = "runs the control plane"
	keptVirtual      = "is not a machine"
	keptUnpriced     = "has no price"
	keptTied         = "has pods that can run there only"
	keptUnserved     = "has pods that the plan has no node for"
	keptClaims       = "has ResourceClaims that no known offering serves"
	keptProtected    = "is protected"
	keptBlocked      = "has pods that Drover does not move"
	keptSpot         = "has no spot price"
	keptReserved     = "is reserved, so it is paid for"
	keptNoSaving     = "no consolidation removes it"
)

// unmanagedNodes returns the reason for each node that the plan does not treat as Drover's. A missing price is no reason if no node has one.
func unmanagedNodes(nodes []*corev1.Node, p *prices) map[string]string {
	reasons := map[string]string{}
	priced := slices.ContainsFunc(nodes, func(node *corev1.Node) bool { return p.find(node) != nil })
	for _, node := range nodes {
		system := node.Labels[corev1.LabelOSStable]
		switch {
		case runsControlPlane(node):
			reasons[node.Name] = keptControlPlane
		case node.Labels["eks.amazonaws.com/compute-type"] == "fargate" || node.Labels["type"] == "virtual-kubelet":
			reasons[node.Name] = keptVirtual
		case p.nodePools != nil && !p.replacesAll && p.nodePools[node.Labels[nodepool.LabelNodePool]] == nil:
			reasons[node.Name] = "is in no NodePool of the plan"
		case system != "" && system != "linux":
			reasons[node.Name] = "runs " + system
		case p.elsewhere[node.Name] > 0:
			reasons[node.Name] = "is in another cloud"
		case priced && p.find(node) == nil:
			reasons[node.Name] = keptUnpriced
		}
	}
	return reasons
}

// findKept finds the nodes that are not replaced.
func (pb *planBuilder) findKept(blocked blockers) {
	for _, node := range pb.nodes {
		byNodePool := pb.keptByNodePool(node)
		switch {
		case pb.unmanaged[node.Name] != "":
			pb.kept[node.Name] = pb.unmanaged[node.Name]
		case pb.prices.lacksReservation(node):
			pb.kept[node.Name] = keptReserved
		case byNodePool != "":
			pb.kept[node.Name] = byNodePool
		case slices.ContainsFunc(pb.pods[node.Name], pb.tied):
			pb.kept[node.Name] = keptTied
		case len(blocked[node.Name]) == 0:
		case podneeds.DoNotDrainReason(node) != "":
			pb.kept[node.Name] = keptProtected
		default:
			pb.kept[node.Name] = keptBlocked
		}
	}
}

// runsControlPlane checks kubeadm's taint and label. The node has only the label if other pods may run there, as in k3s.
func runsControlPlane(node *corev1.Node) bool {
	const role = "node-role.kubernetes.io/control-plane"
	_, labelled := node.Labels[role]
	return labelled || slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == role })
}

// tied reports whether a running pod cannot run on another node, for example because of a local volume.
func (pb *planBuilder) tied(pod *corev1.Pod) bool {
	if isPerNode(pod) {
		return false
	}
	d := pb.decideIfPending(pod)
	if len(d.ExtraRequirements) > 0 {
		pb.extra[pod] = d.ExtraRequirements
	}
	return d.Reason == podneeds.ReasonTiedToNode || d.Reason == podneeds.ReasonTiedToPods
}

// keepUnserved keeps the nodes of running pods for which the plan has no node: else the plan would seem cheaper than it is. If there are any, it
// returns true, and the plan has to be made again.
func (pb *planBuilder) keepUnserved() (again bool) {
	for _, node := range pb.nodes {
		at := slices.IndexFunc(pb.pods[node.Name], func(pod *corev1.Pod) bool { return !isPerNode(pod) && !pb.served[pb.needOf[pod]] })
		if pb.kept[node.Name] != "" || at < 0 {
			continue
		}
		again = true
		pb.kept[node.Name] = keptUnserved
		if hasClaims(pb.pods[node.Name][at]) {
			pb.kept[node.Name] = keptClaims
		}
	}
	return again
}

// isExample reports whether new nodes may be like this one, with its zone, labels, taints and static pods.
func (pb *planBuilder) isExample(node *corev1.Node) bool {
	reason := pb.kept[node.Name]
	return reason == "" || reason == keptProtected || reason == keptBlocked || reason == keptReserved
}

// takesPods reports whether a node is kept, and the plan may move other pods there.
func (pb *planBuilder) takesPods(node *corev1.Node) bool {
	if pb.kept[node.Name] == "" || pb.unmanaged[node.Name] != "" {
		return false
	}
	return isOpen(node)
}

func isOpen(node *corev1.Node) bool {
	return podneeds.IsReady(node) && !node.Spec.Unschedulable && node.DeletionTimestamp == nil
}

// keptMachines returns the free room of the nodes that take pods. It costs nothing, as these nodes run in any case.
func (pb *planBuilder) keptMachines(daemons fit.Cluster) (machines []plan.Machine) {
	// The planner subtracts only a part of the expected DaemonSets, so their room must not be added.
	daemons.Daemons = slices.DeleteFunc(slices.Clone(daemons.Daemons), func(d fit.Daemon) bool { return d.Expected })
	for _, node := range pb.nodes {
		if pb.takesPods(node) {
			machines = append(machines, machineWith(node, pb.freeRoomOf(node), daemons))
		}
	}
	return machines
}

// machineWith returns a machine with the room that some pods leave free on a node. They include those of DaemonSets.
func machineWith(node *corev1.Node, free capacity.Resources, daemons fit.Cluster) plan.Machine {
	allocatable := capacity.ResourcesOf(node.Status.Allocatable)
	empty := daemons.New(node.Name, node.Labels, node.Spec.Taints, allocatable)
	room := capacity.Resources{}
	for name, amount := range allocatable {
		forDaemons := amount - empty.Free[name] // the planner subtracts this again
		room[name] = min(amount, max(free[name], 0)+forDaemons)
	}
	return plan.Machine{ID: node.Name, Domain: node.Labels[corev1.LabelTopologyZone], State: plan.MachineActive,
		Labels: node.Labels, Taints: node.Spec.Taints, Allocatable: room}
}

// barUsedPorts keeps pods off the kept nodes on which their host ports are in use. The planner knows only the ports of the pods that it places.
// The planner also checks resources and labels, so this function does not.
func (pb *planBuilder) barUsedPorts(needs []podneeds.Need) {
	var hosts []fit.Node
	for _, node := range pb.nodes {
		if pb.takesPods(node) {
			hosts = append(hosts, pb.devices.host(node, pb.pods[node.Name], pb.judge.Devices))
		}
	}
	for i := range needs {
		need := &needs[i]
		if len(need.Profile.AntiAffinity) == 0 { // a profile has its host ports there
			continue
		}
		pod := &fit.Pod{Profile: podneeds.Profile{AntiAffinity: need.Profile.AntiAffinity, Tolerations: need.Profile.Tolerations}}
		barred := slices.Clip(need.Barred[corev1.LabelHostname])
		for j := range hosts {
			if pods, _ := hosts[j].Fits(pod); pods == 0 {
				barred = append(barred, hosts[j].Name)
			}
		}
		if len(barred) > 0 {
			need.Barred = with(need.Barred, corev1.LabelHostname, barred)
		}
	}
}
