package load

import (
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

const (
	// maxPods is the most pods on a node.
	maxPods = 110
	// openNodes is how many of the latest nodes of a zone get the pods of a new cluster.
	openNodes = 4
	// largeSlack is what a large pod leaves of a node, in thousandths of a core. No other pod is that small.
	largeSlack = 40
)

// Cluster is a cluster whose pods were placed in a random order, within their rules.
type Cluster struct {
	rollup   *podneeds.Rollup
	random   *rand.Rand
	services []*service
	// nodes has all nodes, and byZone those that may get more pods.
	nodes  []*node
	byZone map[string][]*node
	// large has pods that each need a new node, and waiting is its pending pod.
	large   *service
	waiting *corev1.Pod
}

type node struct {
	name, zone string
	// milliCPU, mib and pods are what its pods take.
	milliCPU, mib int64
	pods          int
	services      map[*service]bool
}

// Empty returns a cluster without nodes and pods.
func Empty(size Size) *Cluster {
	random := rand.New(rand.NewPCG(1, 1))
	return &Cluster{rollup: podneeds.NewRollup(), random: random, services: newServices(size, random),
		byZone: map[string][]*node{}, large: newService("batch", "large", nodeType.milliCPU()-largeSlack, 8<<10)}
}

// Running returns a cluster in which all pods run.
func Running(size Size) *Cluster {
	c := Empty(size)
	var order []*service
	for _, s := range c.services {
		for range s.replicas {
			order = append(order, s)
		}
	}
	c.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	for _, s := range order {
		zone := s.nextZone()
		all := c.byZone[zone]
		n := firstFit(all[max(0, len(all)-openNodes):], s, size.Fill)
		if n == nil {
			n = c.addNode(zone)
			c.byZone[zone] = append(all, n)
		}
		c.bind(s, s.newPod(), n)
	}
	return c
}

// nextZone returns the zone that keeps the service's pods even.
func (s *service) nextZone() string { return zones[s.pods%len(zones)] }

// firstFit returns a node that can take a pod of the service, or nil.
func firstFit(nodes []*node, s *service, fill float64) *node {
	for _, n := range nodes {
		hasCPU := float64(n.milliCPU+s.milliCPU) <= fill*float64(nodeType.milliCPU())
		hasMemory := float64(n.mib+s.mib) <= fill*float64(nodeType.mib())
		excluded := s.onePerNode && n.services[s]
		if hasCPU && hasMemory && n.pods < maxPods && !excluded {
			return n
		}
	}
	return nil
}

// addNode adds a node whose name sorts after all others.
func (c *Cluster) addNode(zone string) *node {
	n := &node{name: fmt.Sprintf("%06d", len(c.nodes)), zone: zone, services: map[*service]bool{}}
	labels := nodeType.labels(zone)
	for _, key := range []string{corev1.LabelHostname, fleetv1alpha1.LabelMachine, fleetv1alpha1.LabelProvisioned} {
		labels[key] = n.name
	}
	c.rollup.UpsertNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.name, Labels: labels}})
	c.nodes = append(c.nodes, n)
	return n
}

func (c *Cluster) bind(s *service, pod *corev1.Pod, n *node) {
	n.milliCPU += s.milliCPU
	n.mib += s.mib
	n.pods++
	n.services[s] = true
	must(c.rollup.UpsertPod(running(pod, n.name)))
}

func (c *Cluster) addPending(s *service) *corev1.Pod {
	pod := s.newPod()
	must(c.rollup.UpsertPod(pod))
	must(c.rollup.UpsertRequest(demand.RequestFor(pod, podneeds.ProfileOfPod(pod))))
	return pod
}

// Change is a change of a cluster between two roll-ups.
type Change int

const (
	// None leaves the cluster as it is.
	None Change = iota
	// PodStarts: one more pod of a service runs on a node that had room.
	PodStarts
	// PodWaits: a pod is pending that needs a new node.
	PodWaits
	// PodGetsNode: that node is Ready, and runs the pod.
	PodGetsNode
	// ServicesStart: all pods of the services are pending.
	ServicesStart
	// ServicesGrow: each service has a fifth more pods, which are pending.
	ServicesGrow
)

func (c *Cluster) apply(change Change) {
	switch change {
	case None:
	case PodStarts:
		c.startPod()
	case PodWaits:
		c.waiting = c.addPending(c.large)
	case PodGetsNode:
		c.bind(c.large, c.waiting, c.addNode(zones[0])) // no row tells the zone of a pod without rules
	case ServicesStart:
		c.scaleUp(1)
	case ServicesGrow:
		c.scaleUp(5)
	}
}

// startPod adds a pod of a random service that has room. It does nothing if the cluster is full.
func (c *Cluster) startPod() {
	for _, i := range c.random.Perm(len(c.services)) {
		s := c.services[i]
		if n := firstFit(c.byZone[s.nextZone()], s, 1); n != nil {
			c.bind(s, s.newPod(), n)
			return
		}
	}
}

func (c *Cluster) scaleUp(divisor int) {
	for _, s := range c.services {
		for range s.replicas / divisor {
			c.addPending(s)
		}
	}
}

// rollUp returns the message of a manager, without the fields that identify it.
func (c *Cluster) rollUp() *fleetpb.ClusterCapacityNeeds {
	m := wire.SnapshotToProto(c.rollup.Snapshot())
	if c.rollup.NeedsSurvey() {
		m.Standing = wire.SurveyToProto(c.rollup.SurveyAt(time.Time{}))
	}
	m.Nodes = &fleetpb.NodeStates{Managed: int32(len(c.nodes))}
	return m
}

// must is for errors that only a fault of this package can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
