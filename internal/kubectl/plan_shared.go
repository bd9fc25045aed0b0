package kubectl

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/progress"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/podgroups"
)

// plannedCluster has what depends neither on prices nor on blockers. The command makes up to six plans, which share it.
type plannedCluster struct {
	objects  *objects
	now      time.Time
	progress *progress.Line
	judge    *demand.Judge
	devices  *clusterDevices
	nodes    []*corev1.Node
	pods     map[string][]*corev1.Pod // by node
	members  map[string]int32         // of gangs, by podgroups.KeyOf
	// schedulers is the result of knownSchedulers.
	schedulers sets.Set[string]

	// These keep the results of factsOf, freeRoomOf and planBuilder.count.
	facts    map[*corev1.Pod]*podFacts
	freeRoom map[string]capacity.Resources
	counts   []*demandCount
}

// podFacts are what the plans have found out about a pod.
type podFacts struct {
	// lacksRequest: it requests no CPU, or no memory.
	lacksRequest bool
	usesDevice   bool
	// ifPending is the decision for a running pod if it had no node. It is nil until a plan asks for it.
	ifPending *podneeds.Decision
	// demands has an entry for each set of requirements that a plan has added.
	demands []*podDemand
}

// newPlannedCluster labels the nodes in o as machines: pods with affinity to each other can move together if all nodes are the autoscaler's.
func newPlannedCluster(o *objects, now time.Time, line *progress.Line) *plannedCluster {
	replaceEach(o, func(node *corev1.Node) *corev1.Node { return asMachine(node, node.Name) })
	c := &plannedCluster{objects: o, now: now, progress: line, judge: o.newJudge(clock.RealClock{}), devices: devicesOf(o),
		nodes: all[*corev1.Node](o), pods: map[string][]*corev1.Pod{}, members: map[string]int32{}, schedulers: o.knownSchedulers(),
		facts: map[*corev1.Pod]*podFacts{}, freeRoom: map[string]capacity.Resources{}}
	c.judge.Groups = o.groups
	for _, pod := range all[*corev1.Pod](o) {
		if !podneeds.IsTerminal(pod) && pod.DeletionTimestamp == nil {
			c.pods[pod.Spec.NodeName] = append(c.pods[pod.Spec.NodeName], pod)
			c.members[podgroups.KeyOf(pod)]++
		}
	}
	return c
}

// relaxed returns the cluster with other rules in some pods. That changes no fact of the other pods, and no node's room.
func (c *plannedCluster) relaxed(r relaxation) *plannedCluster {
	changed := newPlannedCluster(c.objects.withPods(r.relax), c.now, c.progress)
	changed.facts = c.facts
	changed.freeRoom = c.freeRoom
	return changed
}

func (c *plannedCluster) factsOf(pod *corev1.Pod) *podFacts {
	if known := c.facts[pod]; known != nil {
		return known
	}
	requests := podneeds.RequestsOf(&pod.Spec)
	facts := &podFacts{lacksRequest: requests[corev1.ResourceCPU] == 0 || requests[corev1.ResourceMemory] == 0}
	if withDevices := c.judge.Devices.WithDevices(pod); withDevices != pod {
		requests = podneeds.RequestsOf(&withDevices.Spec)
	}
	facts.usesDevice = hasDevice(requests)
	c.facts[pod] = facts
	return facts
}

// decideIfPending returns whether a new node could take a running pod.
func (c *plannedCluster) decideIfPending(pod *corev1.Pod) *podneeds.Decision {
	facts := c.factsOf(pod)
	if facts.ifPending == nil {
		facts.ifPending = new(c.judge.Decide(unbound(pod), nil))
	}
	return facts.ifPending
}

// freeRoomOf returns what the pods of a node leave of it. The caller must not change the result.
func (c *plannedCluster) freeRoomOf(node *corev1.Node) capacity.Resources {
	if _, known := c.freeRoom[node.Name]; !known {
		c.freeRoom[node.Name] = fit.Cluster{}.Node(node, c.pods[node.Name]).Free
	}
	return c.freeRoom[node.Name]
}
