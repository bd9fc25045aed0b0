package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// Plan compares the nodes of a cluster with those that Drover would launch for the same pods.
type Plan struct {
	// Prices is the title of the price list.
	Prices string `json:"prices"`
	// Needs are the pods for which nodes are planned. Those that request the most CPU in total come first.
	Needs []PlanNeed `json:"needs"`
	Now   Fleet      `json:"now"`
	// Drover is what the planner's savings leave of the present nodes, with the nodes that it launches.
	Drover Fleet `json:"drover"`
	// SavingPerHour is the part of the difference between Now and Drover that the plan claims. The whole plan assumes that the
	// namespace kube-system allows evictions.
	SavingPerHour float64 `json:"savingPerHour"`
	// Repacked has new nodes for all pods that may move. Drover would not get there from the present nodes. It is absent unless it costs less.
	Repacked *Fleet `json:"repacked,omitempty"`
	// SpotAsOnDemand is what Drover would run if spot nodes cost as much as on-demand. It is absent unless they lack a price, and it differs.
	SpotAsOnDemand *Fleet `json:"spotAsOnDemand,omitempty"`
	// SameTypes is absent if no instance type of the cluster has a price.
	SameTypes *SameTypes `json:"sameTypes,omitempty"`
	// Waiting is the number of pending pods that would have a node.
	Waiting int32 `json:"waiting"`
	// Unplaced are pods for which the plan has no node. The most frequent reason comes first.
	Unplaced []Unplaced `json:"unplaced,omitempty"`
	// Unpriced has the names of the nodes without a price. No cost includes them.
	Unpriced []string `json:"unpriced,omitempty"`
	// Blockers keep nodes from being replaced. Those that keep the most nodes come first.
	Blockers []Blocker `json:"blockers,omitempty"`
	// WithoutBlockers is what Drover would run if the blockers were gone. It is absent if there are none.
	WithoutBlockers *Fleet `json:"withoutBlockers,omitempty"`
	// Differences are those from Karpenter that apply to the NodePools.
	Differences []Difference `json:"differences,omitempty"`
	Notes       []string     `json:"notes,omitempty"`

	// emptyPerHour is the cost of the nodes that are empty now, and that Drover removes.
	emptyPerHour float64
	// littleUsed has the names of the little used nodes that no saving removes.
	littleUsed sets.Set[string]
}

// SameTypes is a plan with only the instance types of the cluster's nodes.
type SameTypes struct {
	Fleet
	// Waiting is as in Plan.
	Waiting int32 `json:"waiting"`
}

// PlanNeed is a number of pods with equal requirements.
type PlanNeed struct {
	Pods int32 `json:"pods"`
	// Requests of one pod.
	Requests  map[string]string `json:"requests"`
	Workloads []string          `json:"workloads"`
}

// Fleet is a set of nodes by instance type.
type Fleet struct {
	Nodes []NodeGroup `json:"nodes"`
	Total NodeGroup   `json:"total"`
}

// NodeGroup is a number of nodes.
type NodeGroup struct {
	InstanceType string `json:"instanceType,omitempty"`
	// NodePool and CapacityType are set in a plan with NodePools.
	NodePool     string `json:"nodePool,omitempty"`
	CapacityType string `json:"capacityType,omitempty"`
	Nodes        int    `json:"nodes"`
	// CPU and Memory are the requested fractions of the allocatable resources, from 0 to 1.
	CPU    float64 `json:"cpu"`
	Memory float64 `json:"memory"`
	// CostPerHour of all these nodes, or 0 if they have no price.
	CostPerHour float64 `json:"costPerHour"`
	// Kept is the reason why these nodes are not replaced.
	Kept string `json:"kept,omitempty"`

	allocatable, free capacity.Resources
}

// Unplaced are pods for which the plan has no node.
type Unplaced struct {
	Pods      int32    `json:"pods"`
	Workloads []string `json:"workloads"`
	Reason    string   `json:"reason"`
}

// planBuilder builds a Plan from a cluster and a price list.
type planBuilder struct {
	Plan
	*plannedCluster
	*demandCount
	prices *prices
	kept   map[string]string // reason, by node
	// architectures are those of new nodes.
	architectures architectures
	// typeDevices are the devices of new nodes.
	typeDevices typeDevices
	// unmanaged is the result of unmanagedNodes.
	unmanaged map[string]string
	// extra are the requirements of a pod that depend on the nodes of other pods.
	extra map[*corev1.Pod][]capacity.Requirement
	// served are the needs for whose pods the plan has enough nodes.
	served map[string]bool
}

// makePlan plans with all instance types. For comparison, it plans again with on-demand prices for spot, with the instance types of the
// cluster's nodes, without the blockers, and with spreads that honour taints.
func makePlan(c *plannedCluster, p *prices, blocked blockers) *Plan {
	c.progress.Show("planning for %d nodes", len(c.nodes))
	made := planFrom(c, p, blocked)
	made.SavingPerHour = claimedSaving(made.Now.Total.CostPerHour, made.Drover.Total.CostPerHour, made.emptyPerHour)
	if slices.ContainsFunc(made.Drover.Nodes, func(g NodeGroup) bool { return g.Kept == keptSpot }) {
		c.progress.Show("planning again, with on-demand prices for spot nodes")
		assumed := *p
		assumed.spotAsOnDemand = true
		if fleet := planFrom(c, &assumed, blocked).Drover; fleet.Total.CostPerHour != made.Drover.Total.CostPerHour {
			made.SpotAsOnDemand = &fleet
		}
	}
	if own := p.typesOf(c.nodes); len(own.types) > 0 {
		c.progress.Show("planning again, with the instance types of the present nodes")
		same := planFrom(c, own, blocked)
		made.SameTypes = &SameTypes{Fleet: same.Drover, Waiting: same.Waiting}
	}
	if len(made.Blockers) > 0 {
		c.progress.Show("planning again, without what keeps nodes")
		made.WithoutBlockers = &planFrom(c, p, nil).Drover
	}
	made.noteHostSpreads(c, p, blocked)
	return made
}

// planFrom first plans as if the pods were pending, except on nodes that are kept. That also shows for which pods there is no new node.
// Then it plans from the present nodes, unless none has a price by which the planner could judge a saving.
func planFrom(c *plannedCluster, p *prices, blocked blockers) *Plan {
	pb := &planBuilder{plannedCluster: c, prices: p, kept: map[string]string{}, extra: map[*corev1.Pod][]capacity.Requirement{}}
	pb.architectures = architecturesOf(pb.nodes, pb.pods[""], p)
	pb.typeDevices = newTypeDevices(p, pb.nodes, pb.devices)
	pb.unmanaged = unmanagedNodes(pb.nodes, p)
	pb.findKept(blocked)
	var offered []capacity.Offering
	for again := true; again; again = pb.keepUnserved() {
		pb.Plan = Plan{Prices: p.title, Needs: []PlanNeed{}, Now: Fleet{Nodes: []NodeGroup{}}, Drover: Fleet{Nodes: []NodeGroup{}}}
		pb.count(asIfPending, func(node string) bool { return pb.kept[node] != "" })
		offered = pb.repack()
	}
	if slices.ContainsFunc(pb.nodes, func(node *corev1.Node) bool { return p.find(node) != nil }) {
		repacked := pb.Plan
		pb.planFromPresent(offered)
		if repacked.Drover.Total.CostPerHour < pb.Drover.Total.CostPerHour && repacked.Waiting >= pb.Waiting {
			pb.Repacked = &repacked.Drover
		}
	}
	slices.SortStableFunc(pb.Unplaced, func(a, b Unplaced) int { return cmp.Compare(b.Pods, a.Pods) })
	pb.addBlockers(blocked)
	pb.addNotes()
	pb.noteTied(blocked)
	return &pb.Plan
}

// with returns a copy of a map, with a further entry.
func with[V any](entries map[string]V, key string, value V) map[string]V {
	entries = maps.Clone(entries)
	if entries == nil {
		entries = map[string]V{}
	}
	entries[key] = value
	return entries
}

// isPerNode reports whether every node has such a pod: of a DaemonSet, or a static pod.
func isPerNode(pod *corev1.Pod) bool { return podneeds.IsDaemonPod(pod) || podneeds.IsMirrorPod(pod) }

// unbound returns a copy of the pod as if it were pending.
func unbound(pod *corev1.Pod) *corev1.Pod {
	free := *pod
	free.Spec.NodeName = ""
	free.Status = corev1.PodStatus{Phase: corev1.PodPending, ResourceClaimStatuses: pod.Status.ResourceClaimStatuses}
	return &free
}

// addCurrentNodes adds the cluster's nodes to the fleets. arriving has the pods that the plan moves to each kept node.
func (pb *planBuilder) addCurrentNodes(arriving map[string]plan.Assignment, needs map[string]podneeds.Need) {
	for _, node := range pb.nodes {
		group := pb.groupOf(node)
		pb.Now.add(group)
		if group.Kept != "" {
			group.free = group.free.Sub(requestsOf(arriving[node.Name], needs))
			pb.Drover.add(group)
		}
	}
}

func (pb *planBuilder) groupOf(node *corev1.Node) NodeGroup {
	group := NodeGroup{InstanceType: instanceTypeOf(node.Labels), Nodes: 1, Kept: pb.kept[node.Name], CostPerHour: pb.priceOf(node),
		allocatable: capacity.ResourcesOf(node.Status.Allocatable), free: pb.freeRoomOf(node)}
	if pb.prices.nodePools != nil {
		group.NodePool = node.Labels[nodepool.LabelNodePool]
		group.CapacityType = capacityTypeOf(node)
	}
	return group
}

// priceOf returns 0 for a node without a price.
func (pb *planBuilder) priceOf(node *corev1.Node) float64 {
	t := pb.prices.find(node)
	if t == nil {
		return pb.prices.elsewhere[node.Name]
	}
	return domainOf(&t.Offering, node.Labels[corev1.LabelTopologyZone]).Cost
}

// add adds nodes to those of the same type, and to the total.
func (f *Fleet) add(g NodeGroup) {
	at, found := slices.BinarySearchFunc(f.Nodes, g, func(a, b NodeGroup) int {
		return cmp.Or(cmp.Compare(a.Kept, b.Kept), cmp.Compare(a.NodePool, b.NodePool), cmp.Compare(a.InstanceType, b.InstanceType),
			cmp.Compare(a.CapacityType, b.CapacityType))
	})
	if !found {
		f.Nodes = slices.Insert(f.Nodes, at, NodeGroup{InstanceType: g.InstanceType, NodePool: g.NodePool, CapacityType: g.CapacityType, Kept: g.Kept})
	}
	for _, sum := range []*NodeGroup{&f.Nodes[at], &f.Total} {
		sum.Nodes += g.Nodes
		sum.CostPerHour = round(sum.CostPerHour + g.CostPerHour)
		sum.allocatable = sum.allocatable.Add(g.allocatable)
		sum.free = sum.free.Add(g.free)
		sum.CPU = sum.requested(corev1.ResourceCPU)
		sum.Memory = sum.requested(corev1.ResourceMemory)
	}
}

func (g *NodeGroup) requested(name corev1.ResourceName) float64 {
	if g.allocatable[name] == 0 {
		return 0
	}
	return round(1 - float64(g.free[name])/float64(g.allocatable[name]))
}

func (g *NodeGroup) isLittleUsed() bool {
	for name := range g.allocatable {
		if excessFactor*g.requested(name) > 1 {
			return false
		}
	}
	return true
}

// round removes rounding errors of sums.
func round(x float64) float64 { return math.Round(x*1e6) / 1e6 }

// asStatic returns a copy of the node that is not the autoscaler's.
func asStatic(node *corev1.Node) *corev1.Node {
	static := *node
	static.Labels = maps.Clone(node.Labels)
	delete(static.Labels, fleetv1alpha1.LabelMachine)
	delete(static.Labels, fleetv1alpha1.LabelProvisioned)
	return &static
}

// asMachine returns a copy of the node that is the autoscaler's. The node and its machine have the name.
func asMachine(node *corev1.Node, name string) *corev1.Node {
	machine := *node
	machine.Name = name
	machine.Labels = with(node.Labels, fleetv1alpha1.LabelMachine, name)
	return &machine
}

// Labels with the model of a node's GPUs, as NVIDIA's feature discovery and Karpenter set them.
const (
	gpuModel = "nvidia.com/gpu.product"
	gpuName  = "karpenter.k8s.aws/instance-gpu-name"
)

// sameHardware returns requirements for the architecture and the GPU model of a running pod's node: the pod may not run with others.
func (pb *planBuilder) sameHardware(pod *corev1.Pod, node *corev1.Node) (reqs []capacity.Requirement) {
	same := func(key, value string) {
		if value != "" {
			reqs = append(reqs, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
		}
	}
	same(corev1.LabelArchStable, node.Labels[corev1.LabelArchStable])
	if pod.Spec.NodeName == "" || !pb.factsOf(pod).usesDevice {
		return reqs
	}
	switch t := pb.prices.find(node); {
	case t != nil && t.Labels[gpuName] != "":
		same(gpuName, t.Labels[gpuName])
	case t != nil && cmp.Or(node.Labels[gpuModel], t.Labels[gpuModel]) != "":
		same(gpuModel, cmp.Or(node.Labels[gpuModel], t.Labels[gpuModel]))
	case hasClaims(pod):
		reqs = append(reqs, capacity.Requirement{Key: corev1.LabelInstanceTypeStable, Operator: capacity.OperatorIn, Values: pb.typesLike(node)})
	}
	return reqs
}

func hasDevice(r capacity.Resources) bool {
	for name := range r {
		if strings.Contains(string(name), "/") {
			return true
		}
	}
	return false
}

// workloadOf returns the namespace and name of the pod's controller. For a pod of a Deployment, it is the Deployment.
func workloadOf(pod *corev1.Pod) string {
	_, name := ownerOf(pod)
	return pod.Namespace + "/" + name
}

func ownerOf(pod *corev1.Pod) (kind, name string) {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return "Pod", pod.Name
	}
	if hash := pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]; owner.Kind == "ReplicaSet" && hash != "" {
		return "Deployment", strings.TrimSuffix(owner.Name, "-"+hash)
	}
	return owner.Kind, owner.Name
}

// repack plans new nodes for the pods of the roll-up, and returns the offerings.
func (pb *planBuilder) repack() []capacity.Offering {
	snapshot := pb.newSnapshot()
	pb.barUsedPorts(snapshot.Needs)
	needs := needsByID(snapshot.Needs)
	for _, need := range snapshot.Needs {
		pb.Needs = append(pb.Needs, PlanNeed{Pods: need.Count, Requests: need.Profile.Resources.Strings(), Workloads: pb.workloadsOf(need.ID)})
	}
	slices.SortStableFunc(pb.Needs, func(a, b PlanNeed) int { return cmp.Compare(b.cpu(), a.cpu()) })
	for namespace, rows := range snapshot.Omitted {
		pb.Notes = append(pb.Notes, fmt.Sprintf("Namespace %s has more kinds of pods than Drover plans for: %d are left out.", namespace, rows))
	}
	slices.Sort(pb.Notes)

	snapshot.Daemons = append(snapshot.Daemons, pb.staticPods()...)
	offered := pb.offerings(&snapshot)
	in, daemons := pb.plannerInput(&snapshot)
	in.Machines = pb.keptMachines(daemons)
	in.Limits = pb.limits(slices.DeleteFunc(slices.Clone(pb.nodes), func(node *corev1.Node) bool { return pb.kept[node.Name] == "" }))
	answers := pb.applyDevices(in, offered, func(node string) *fleetpb.DeviceSupply { return pb.freeSupply(node, snapshot.Needs) })
	made := plan.Make(offered, in)
	pb.noteCounted(answers, made.Launches, needs)
	pb.addCurrentNodes(made.Assignments, needs)
	pb.addLaunches(made.Launches, offered, daemons, needs)
	pb.addVerdicts(made.Verdicts, answers, needs)
	return offered
}

func needsByID(list []podneeds.Need) map[string]podneeds.Need {
	needs := map[string]podneeds.Need{}
	for _, need := range list {
		needs[need.ID] = need
	}
	return needs
}

// plannerInput returns the demand with the chart's default settings, and what runs on each node.
func (pb *planBuilder) plannerInput(snapshot *podneeds.Snapshot) (*plan.Cluster, fit.Cluster) {
	var daemons fit.Cluster
	for _, d := range snapshot.Daemons {
		daemons.Daemons = append(daemons.Daemons, fit.Daemon{Daemon: d})
	}
	var policy configv1alpha1.AutoscalerConfiguration
	policy.Default()
	return &plan.Cluster{ID: "cluster", Needs: snapshot.Needs, Daemons: snapshot.Daemons, NodeCost: policy.Policy.NodeCostPerHour,
		PreferenceShare: *policy.Policy.PreferenceShare, SecondNode: len(pb.prices.nodePools) > 0}, daemons
}

func offeringNamed(offered []capacity.Offering, name string) *capacity.Offering {
	for i := range offered {
		if offered[i].Name == name {
			return &offered[i]
		}
	}
	return nil
}

func labelsOf(o *capacity.Offering, launch *plan.Launch) map[string]string {
	labels := maps.Clone(o.Labels)
	maps.Copy(labels, domainOf(o, launch.Domain).Labels)
	maps.Copy(labels, launch.Labels)
	return labels
}

func (pb *planBuilder) addLaunches(launches []plan.Launch, offered []capacity.Offering, daemons fit.Cluster, needs map[string]podneeds.Need) {
	for _, launch := range launches {
		o := offeringNamed(offered, launch.Offering)
		domain := domainOf(o, launch.Domain)
		labels := labelsOf(o, &launch)
		node := daemons.New(launch.Offering, labels, o.Taints, o.Allocatable)
		for id, pods := range launch.Assignment.Pods {
			node.Take(&fit.Pod{Profile: podneeds.Profile{Resources: needs[id].Profile.Resources}}, pods)
		}
		group := NodeGroup{InstanceType: instanceTypeOf(labels), Nodes: 1, CostPerHour: domain.Cost, allocatable: o.Allocatable, free: node.Free}
		if pb.prices.nodePools != nil {
			group.NodePool = labels[nodepool.LabelNodePool]
			group.CapacityType = labels[nodepool.LabelCapacityType]
		}
		pb.Drover.add(group)
	}
}

func (pb *planBuilder) addVerdicts(verdicts []plan.Verdict, answers *deviceAnswers, needs map[string]podneeds.Need) {
	pb.Waiting = 0
	pb.served = map[string]bool{}
	for _, v := range verdicts {
		pb.served[v.NeedID] = v.Short == 0
		pb.Waiting += max(0, pb.waiting[v.NeedID]-v.Short)
		if v.Short > 0 {
			profile := needs[v.NeedID].Profile
			pb.Unplaced = withUnplaced(pb.Unplaced, v.Short, pb.workloadsOf(v.NeedID), answers.explain(v.Reason, &profile))
		}
	}
}

// requestsOf adds up the requests of the pods that are planned on a machine.
func requestsOf(assignment plan.Assignment, needs map[string]podneeds.Need) (requests capacity.Resources) {
	for id, pods := range assignment.Pods {
		for range pods {
			requests = requests.Add(needs[id].Profile.Resources)
		}
	}
	return requests
}

// staticPods returns the static pods of the example nodes, such as kube-proxy on GKE. New nodes will have them, too.
func (pb *planBuilder) staticPods() []podneeds.Daemon {
	examples := podneeds.NewRollup()
	for _, node := range pb.nodes {
		if !pb.isExample(node) {
			continue
		}
		examples.UpsertNode(asMachine(node, node.Name))
		for _, pod := range pb.pods[node.Name] {
			if podneeds.IsMirrorPod(pod) {
				_ = examples.UpsertPod(pod) // a mirror pod has no profile that could be invalid
			}
		}
	}
	return examples.Snapshot().Daemons
}

func (pb *planBuilder) workloadsOf(need string) []string {
	return slices.Sorted(maps.Keys(pb.workloads[need]))
}

func (n *PlanNeed) cpu() int64 {
	r, _ := capacity.ParseResources(n.Requests)
	return r[corev1.ResourceCPU] * int64(n.Pods)
}

// count returns the number with the singular or the plural.
func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
