package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/workloads"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// Owner is what has launched the nodes of a cluster.
type Owner int

// The owners of nodes.
const (
	NodeGroups Owner = iota
	Karpenter
	Drover
)

// These objects are in each cluster. The Deployment Pending has pods without a node.
const (
	Pending          = "app-7"
	PendingNamespace = "team-7"
	Running          = "app-8"
	RunningNamespace = "team-8"
	Node             = "node-7"
)

var zones = []string{"us-east-1a", "us-east-1b", "us-east-1c"}

var instanceTypes = []struct {
	name            string
	milliCores, mib int64
	cost            float64
}{
	{name: "m6i.4xlarge", milliCores: 15890, mib: 57691, cost: 0.768},
	{name: "m6i.8xlarge", milliCores: 31850, mib: 118312, cost: 1.536},
	{name: "c6a.4xlarge", milliCores: 15890, mib: 27381, cost: 0.612},
}

// milliCoresPerNode is what the services request. It fills the nodes to about two thirds.
const milliCoresPerNode = 13500

// generator has the objects of a cluster so far.
type generator struct {
	random  workloads.Random
	owner   Owner
	now     time.Time
	created metav1.Time
	objects []client.Object
	hosts   []*host
	pods    int
}

// host is a node with its free room.
type host struct {
	name string
	free capacity.Resources
}

// Scale is a multiple of a cluster with a number of nodes.
type Scale struct{ Nodes, Times int }

// AllNodes returns the nodes of that multiple.
func (s Scale) AllNodes() int { return s.Times * s.Nodes }

// Cluster returns the objects of a cluster with about 25 pods for each node. They were created two days before now.
// Its nodes, services, pods and requested cores are all in proportion to Scale.Times. Each service has its own memory, rules and places.
func Cluster(seed uint64, scale Scale, owner Owner, now time.Time) []client.Object {
	g := &generator{random: workloads.NewRandom(seed), owner: owner, now: now, created: metav1.NewTime(now.Add(-48 * time.Hour))}
	for i := range namespaces {
		g.add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespaceOf(i)}})
	}
	for i := range scale.AllNodes() {
		g.addNode(i)
	}
	if owner == Karpenter {
		g.add(newNodePool())
		g.add(newNodeClass())
	}
	for i := range 3 {
		g.addDaemonSet(fmt.Sprint("agent-", i))
	}
	for i, size := range slices.Repeat(sizesFor(g.random, scale.Nodes), scale.Times) {
		g.addService(newService(g.random, i, size), i)
	}
	return g.objects
}

// sizesFor returns the sizes of the services for a number of nodes.
func sizesFor(random workloads.Random, nodes int) (sizes []serviceSize) {
	for left := nodes * milliCoresPerNode; left > 0 || len(sizes) < 20; {
		size := newServiceSize(random, min(nodes/2, random.OneOf(2, 2, 3, 3, 6, 9, 12, 24, 48, 90)))
		sizes = append(sizes, size)
		left -= size.replicas * size.milliCores
	}
	return sizes
}

func (g *generator) add(object client.Object) {
	object.SetCreationTimestamp(g.created)
	object.SetManagedFields(managedFields)
	g.objects = append(g.objects, object)
}

func (g *generator) addNode(index int) {
	name := fmt.Sprint("node-", index)
	zone := zones[index%len(zones)]
	instanceType := instanceTypes[index/len(zones)%len(instanceTypes)]
	allocatable := corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewMilliQuantity(instanceType.milliCores, resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(instanceType.mib<<20, resource.BinarySI),
		corev1.ResourcePods:   resource.MustParse("234"),
	}
	labels := map[string]string{corev1.LabelTopologyZone: zone, corev1.LabelInstanceTypeStable: instanceType.name, corev1.LabelOSStable: "linux",
		corev1.LabelArchStable: "amd64"}
	switch g.owner {
	case Karpenter:
		labels[nodepool.LabelNodePool] = nodePoolName
		labels[nodepool.LabelCapacityType] = "on-demand"
	case Drover:
		labels[fleetv1alpha1.LabelOffering] = strings.ReplaceAll(instanceType.name, ".", "-")
		if index < len(zones)*len(instanceTypes) {
			g.addOffering(maps.Clone(labels), allocatable, instanceType.cost)
		}
		labels[fleetv1alpha1.LabelProvisioned] = name
		labels[fleetv1alpha1.LabelMachine] = name
	}
	labels[corev1.LabelHostname] = name
	g.add(&corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name), Labels: labels},
		Spec:       corev1.NodeSpec{ProviderID: "aws:///" + zone + "/" + name},
		Status: corev1.NodeStatus{Capacity: allocatable, Allocatable: allocatable, Images: nodeImages,
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: g.created}}},
	})
	g.hosts = append(g.hosts, &host{name: name, free: capacity.ResourcesOf(allocatable)})
}

func (g *generator) addOffering(labels map[string]string, allocatable corev1.ResourceList, cost float64) {
	offering := &fleetv1alpha1.AvailableCapacity{
		ObjectMeta: metav1.ObjectMeta{Namespace: fleetv1alpha1.SystemNamespace,
			Name: labels[fleetv1alpha1.LabelOffering] + "-" + labels[corev1.LabelTopologyZone]},
		Spec: fleetv1alpha1.AvailableCapacitySpec{Resources: fleetv1alpha1.ResourceList(allocatable), AvailableCount: 100, Availability: "High", Cost: cost},
	}
	offering.Spec.NodeTemplate.Labels = labels
	offering.Status.ObservedTime = new(metav1.NewTime(g.now))
	for _, key := range sets.List(sets.KeySet(labels)) {
		requirement := fleetv1alpha1.NodeSelectorRequirement{Key: key, Operator: "In", Values: []string{labels[key]}}
		offering.Spec.Requirements = append(offering.Spec.Requirements, requirement)
	}
	g.add(offering)
}

func (g *generator) addDaemonSet(name string) {
	pods := workloads.Template(name, 100, 200)
	daemons := &appsv1.DaemonSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name, UID: types.UID(name)},
		Spec:       appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: pods.Labels}, Template: pods},
	}
	g.add(daemons)
	for _, h := range g.hosts {
		g.addPod(daemons.Namespace, "DaemonSet", name, pods, h)
	}
}

// addService leaves half of the pods pending for one of 20 services. Each fourth service has a PodDisruptionBudget.
func (g *generator) addService(service *appsv1.Deployment, index int) {
	const hash = "7c9e1b3d5f"
	if g.owner == Drover {
		service.Spec.Template.Spec.SchedulerName = "drover-scheduler"
	}
	g.add(service)
	pods := *service.Spec.Template.DeepCopy()
	pods.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = hash
	requests := podneeds.RequestsOf(&pods.Spec)
	replicas := int(*service.Spec.Replicas)
	taken := sets.New[*host]()
	for i := range replicas {
		var h *host
		if index%20 != 7 || i < replicas/2 {
			h = g.findHost(i%len(zones), requests, taken)
		}
		pod := g.addPod(service.Namespace, "ReplicaSet", service.Name+"-"+hash, pods, h)
		if g.owner == Drover {
			request := demand.RequestFor(pod, podneeds.ProfileOfPod(pod))
			request.UID = "request-" + pod.UID
			request.Status.Phase = fleetv1alpha1.CapacityRequestAcknowledged
			g.add(request)
		}
	}
	if index%4 == 0 {
		healthy := int32(taken.Len())
		g.add(&policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: service.Namespace, Name: service.Name},
			Spec:       policyv1.PodDisruptionBudgetSpec{Selector: service.Spec.Selector, MaxUnavailable: new(intstr.FromInt32(1))},
			Status:     policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: 1, CurrentHealthy: healthy, DesiredHealthy: healthy - 1, ExpectedPods: healthy},
		})
	}
}

// findHost takes a random node of a zone that has room. It returns nil if it finds none.
func (g *generator) findHost(zone int, requests capacity.Resources, taken sets.Set[*host]) *host {
	for range 200 {
		h := g.hosts[g.random.IntN(len(g.hosts)/len(zones))*len(zones)+zone]
		hasRoom := h.free[corev1.ResourceCPU] >= requests[corev1.ResourceCPU] && h.free[corev1.ResourceMemory] >= requests[corev1.ResourceMemory]
		if hasRoom && !taken.Has(h) {
			taken.Insert(h)
			return h
		}
	}
	return nil
}

// addPod adds a pending pod if h is nil.
func (g *generator) addPod(namespace, ownerKind, owner string, template corev1.PodTemplateSpec, h *host) *corev1.Pod {
	g.pods++
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: *template.Spec.DeepCopy()}
	pod.Namespace = namespace
	pod.Name = fmt.Sprint(owner, "-", g.pods)
	pod.UID = types.UID(fmt.Sprintf("00000000-0000-4000-8000-%012x", g.pods))
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: ownerKind, Name: owner, UID: types.UID(owner), Controller: new(true)}}
	addDefaults(pod)
	pod.Status = pendingStatus(g.created)
	if h != nil {
		pod.Spec.NodeName = h.name
		pod.Status = runningStatus(g.created)
		h.free = h.free.Sub(podneeds.RequestsOf(&pod.Spec))
	}
	g.add(pod)
	return pod
}
