// Package podindex follows the scheduler's snapshot, and indexes its pods by their labels and by their affinity terms.
//
// For each pod, PreFilter and PreScore of PodTopologySpread and InterPodAffinity read all pods of the cluster. The plugins of this package
// run the same code of Kubernetes, but show it a View with only the pods that can count. A View may have more pods than that, never fewer.
// The package decides no rule itself, and does no I/O.
//
// Start reading at Cluster.Sync, and then at plugin.PreFilter.
package podindex

import (
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	fwk "k8s.io/kube-scheduler/framework"
)

// Cluster is the index of one scheduler's snapshot. Only the goroutine of the scheduling cycles may use it.
type Cluster struct {
	// nodes are in the order of the snapshot.
	nodes  []*Node
	byName map[string]*Node
	// idLimit is higher than each Node.ID. freeIDs are those below it that no node has.
	idLimit int
	freeIDs []int
	// nodeListVersion changes when a node is added or removed.
	nodeListVersion int

	pods podIndex
	// groupings is emptied when a node is added or removed, or gets other labels or taints.
	groupings map[string]*Grouping
	// views are by the name of their plugin.
	views map[string]*View
}

// Node is a node of the snapshot.
type Node struct {
	// ID is a small number for use as an index of slices. It stays while the node exists, and may then go to another node.
	ID int
	// Generation changes with the node and with its pods. No two nodes ever have the same one.
	Generation int64
	Info       fwk.NodeInfo
	Name       string
	// LowestPriority is the lowest priority that preemption can see in one of the node's pods.
	LowestPriority int32

	object *corev1.Node
	// pods are in the order of Info.
	pods []*boundPod
}

// NewCluster returns an empty index.
func NewCluster() *Cluster {
	return &Cluster{byName: map[string]*Node{}, pods: newPodIndex(), groupings: map[string]*Grouping{}, views: map[string]*View{}}
}

// Nodes returns the nodes in the order of the snapshot.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// Node returns nil if the snapshot has no such node.
func (c *Cluster) Node(name string) *Node { return c.byName[name] }

// IDLimit is higher than the ID of each node.
func (c *Cluster) IDLimit() int { return c.idLimit }

// NodeListVersion changes when a node is added or removed.
func (c *Cluster) NodeListVersion() int { return c.nodeListVersion }

// Sync reads the nodes of the snapshot whose generation has changed, and lets the plugins of this cycle use the index.
//
// Do not call it in the cycle of a PodGroup, which adds pods to the snapshot and keeps the generations.
func (c *Cluster) Sync(state fwk.CycleState, snapshot []fwk.NodeInfo) {
	for _, view := range c.views {
		view.clear()
	}
	if !slices.EqualFunc(c.nodes, snapshot, func(n *Node, info fwk.NodeInfo) bool { return n.Info == info }) {
		c.setNodes(snapshot)
	}
	for _, n := range c.nodes {
		if n.Generation != n.Info.GetGeneration() {
			c.refresh(n)
		}
	}
	state.Write(stateKey, cycleState{cluster: c})
}

// setNodes follows added, removed and reordered nodes.
func (c *Cluster) setNodes(snapshot []fwk.NodeInfo) {
	gone := c.byName
	c.byName = make(map[string]*Node, len(snapshot))
	c.nodes = c.nodes[:0]
	for _, info := range snapshot {
		name := info.Node().Name
		n := gone[name]
		if n == nil {
			n = &Node{ID: c.takeID(), Name: name, Generation: -1}
		}
		delete(gone, name)
		n.Info = info
		c.byName[name] = n
		c.nodes = append(c.nodes, n)
	}
	for _, n := range gone {
		c.setPods(n, nil)
		c.freeIDs = append(c.freeIDs, n.ID)
	}
	c.nodeListVersion++
	clear(c.groupings)
}

func (c *Cluster) takeID() int {
	if len(c.freeIDs) == 0 {
		c.idLimit++
		return c.idLimit - 1
	}
	id := c.freeIDs[len(c.freeIDs)-1]
	c.freeIDs = c.freeIDs[:len(c.freeIDs)-1]
	return id
}

func (c *Cluster) refresh(n *Node) {
	object := n.Info.Node()
	if n.object != nil && n.object != object && !haveSameLabelsAndTaints(n.object, object) {
		clear(c.groupings)
	}
	n.object = object
	n.Generation = n.Info.GetGeneration()
	c.setPods(n, n.Info.GetPods())
}

func haveSameLabelsAndTaints(a, b *corev1.Node) bool {
	isSame := func(x, y corev1.Taint) bool { return x.MatchTaint(&y) && x.Value == y.Value }
	return maps.Equal(a.Labels, b.Labels) && slices.EqualFunc(a.Spec.Taints, b.Spec.Taints, isSame)
}

// setPods compares the pods position by position. The scheduler appends a new pod, and moves the last pod into the place of a removed
// one. So few positions differ.
func (c *Cluster) setPods(n *Node, infos []fwk.PodInfo) {
	kept := min(len(infos), len(n.pods))
	for _, p := range n.pods[kept:] {
		c.pods.remove(p)
	}
	n.pods = slices.Delete(n.pods, kept, len(n.pods))
	n.LowestPriority = math.MaxInt32
	for i, info := range infos {
		if i >= kept {
			n.pods = append(n.pods, c.pods.add(n, info))
		} else if n.pods[i].info != info {
			c.pods.remove(n.pods[i])
			n.pods[i] = c.pods.add(n, info)
		}
		n.LowestPriority = min(n.LowestPriority, n.pods[i].priority)
	}
}

// lowestPriorityOf returns the lowest priority that preemption can see in the pod. A member of a PodGroup has its group's priority,
// which the pod does not show.
func lowestPriorityOf(pod *corev1.Pod) int32 {
	if pod.Spec.SchedulingGroup != nil {
		return math.MinInt32
	}
	return corev1helpers.PodPriority(pod)
}
