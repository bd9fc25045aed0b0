package podneeds

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
)

// This file keeps savings off the reserved nodes: the static nodes that can run a pinned pod. No object says how far a workload will grow,
// so all of their free room is reserved. A saving plans no pod there. The scheduler does not know the plan, so a saving also evicts no
// pod that fits on a dedicated node: a reserved node that ordinary pods hardly use.

// sharedFrom is the part of a reserved node that ordinary pods have to request for the node to be shared. In a busy cluster the scheduler
// gives such a node's room to any new pod. Keeping evicted pods off it would stop nearly all savings, and protect little.
const sharedFrom = 0.25

// maxUnusedFactor limits what dedicated nodes cost: they keep machines only while the unused room of these is at most so many times their
// own. Otherwise one small pinned pod, of any namespace, could stop the savings of a large cluster.
const maxUnusedFactor = 10

// reservations are the reserved nodes, and the pods that they are reserved for.
type reservations struct {
	// nodes has one of the kinds of pinned pods for each node.
	nodes map[*node]candidate
	// rows and claims are those of the pinned pods.
	rows   sets.Set[*row]
	claims sets.Set[types.NamespacedName]
}

func (r *Rollup) reservations() *reservations {
	found := &reservations{nodes: map[*node]candidate{}, rows: sets.New[*row](), claims: sets.New[types.NamespacedName]()}
	static := newNodeIndex(r.nodes, (*node).static)
	if len(static.all) == 0 {
		return found
	}
	machines := newNodeIndex(r.nodes, (*node).managed)
	for _, c := range r.unofferedPods() {
		if machines.canRun(c.profile) {
			continue
		}
		found.rows.Insert(c.row)
		found.claims.Insert(c.claims...)
		for _, n := range static.take(c.profile) {
			found.nodes[n] = c
		}
	}
	found.addPodsWithDevices(r)
	return found
}

// addPodsWithDevices reserves the static nodes that run a pod with ResourceClaims. The roll-up does not know which nodes have its devices.
func (x *reservations) addPodsWithDevices(r *Rollup) {
	withDevices := sets.New[*row]()
	for _, w := range r.rows {
		if w.profile.Devices != nil {
			withDevices.Insert(w)
		}
	}
	if withDevices.Len() == 0 {
		return
	}
	for _, p := range r.pods {
		if p.node != nil && p.node.static() && withDevices.Has(p.row) {
			x.nodes[p.node] = candidate{profile: &p.row.profile, row: p.row}
			x.rows.Insert(p.row)
		}
	}
}

// isOrdinary reports whether a pod takes room on its static node, although it could run on a machine.
func (x *reservations) isOrdinary(p *pod) bool {
	if p.row == nil || p.ended || p.row.profile.Priority >= systemPriority || x.rows.Has(p.row) {
		return false
	}
	return !slices.ContainsFunc(p.terms.Claims(), func(name string) bool { return x.claims.Has(p.claim(name)) })
}

// dedicatedNodes returns the reserved nodes that are not shared. Those with most free cpu come first.
func (x *reservations) dedicatedNodes() (nodes []*node) {
	for n := range x.nodes {
		if !x.isShared(n) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *node) int {
		return cmp.Or(cmp.Compare(b.freeCPU(), a.freeCPU()), cmp.Compare(a.name, b.name))
	})
	return nodes
}

// isShared reports whether ordinary pods request more than sharedFrom of a node's cpu or memory.
func (x *reservations) isShared(n *node) bool {
	var cpu, memory float64
	for _, p := range n.pods {
		if x.isOrdinary(p) {
			cpu += float64(p.row.profile.Resources[corev1.ResourceCPU])
			memory += float64(p.row.profile.Resources[corev1.ResourceMemory])
		}
	}
	size := capacity.ResourcesOf(n.allocatable)
	return cpu > sharedFrom*float64(size[corev1.ResourceCPU]) || memory > sharedFrom*float64(size[corev1.ResourceMemory])
}

// podsKeptByDedicatedNodes returns the pods that no saving evicts, so that the dedicated nodes keep their room.
func (r *Rollup) podsKeptByDedicatedNodes() sets.Set[*pod] {
	dedicated := r.reservations().dedicatedNodes()
	pods := r.podsAttractedBy(dedicated)
	machines := sets.New[*node]()
	for p := range pods {
		machines.Insert(p.node)
	}
	exceedsLimit := func(name corev1.ResourceName) bool {
		return unusedRoom(machines.UnsortedList(), name) > maxUnusedFactor*unusedRoom(dedicated, name)
	}
	if exceedsLimit(corev1.ResourceCPU) && exceedsLimit(corev1.ResourceMemory) {
		return nil
	}
	return pods
}

// unusedRoom returns how much of a resource is free on the nodes once the pods that are stopping have gone.
func unusedRoom(nodes []*node, name corev1.ResourceName) (total float64) {
	for _, n := range nodes {
		unused := n.free()[name]
		for _, p := range n.pods {
			if p.ended && !p.terminal {
				unused += p.footprint().Resources[name]
			}
		}
		total += float64(max(unused, 0))
	}
	return total
}

// podsAttractedBy returns the pods on machines that the scheduler might move to a dedicated node if they were evicted. dedicated has to be
// sorted by free cpu, the most first.
func (r *Rollup) podsAttractedBy(dedicated []*node) sets.Set[*pod] {
	found := sets.New[*pod]()
	if len(dedicated) == 0 {
		return found
	}
	// Pods with the same two rows have the same answer.
	type rows struct{ own, counted *row }
	isAttracted := map[rows]bool{}
	for _, n := range r.nodes {
		if !n.managed() || n.draining {
			continue
		}
		for _, p := range n.pods {
			key := rows{own: p.row, counted: p.countedIn()}
			if key.own == nil || key.counted == nil {
				continue
			}
			if _, known := isAttracted[key]; !known {
				isAttracted[key] = slices.ContainsFunc(withCPUFor(p, dedicated), func(to *node) bool { return to.attracts(p) })
			}
			if isAttracted[key] {
				found.Insert(p)
			}
		}
	}
	return found
}

// attracts reports whether the scheduler might choose a static node for the successor of a pod, although a machine has room for it.
func (n *node) attracts(p *pod) bool {
	profile := &p.countedIn().profile
	return n.ready && !n.avoided && n.free()[corev1.ResourcePods] > 0 && n.takes(profile) && !n.hasReplicaThatRepels(p)
}

// hasReplicaThatRepels reports whether the node runs a pod like p, which keeps p off it by an anti-affinity or a host port.
func (n *node) hasReplicaThatRepels(p *pod) bool {
	if len(p.row.profile.AntiAffinity) == 0 {
		return false
	}
	for _, other := range n.pods {
		if other.row == p.row && !other.ended {
			return true
		}
	}
	return false
}

// Reservation is a static node whose free room is kept for pods that no new node could run.
type Reservation struct {
	Node string
	// For names an object that needs the node, such as "Deployment shop/ingress".
	For string
}

// ReservationThatKeeps returns why no saving evicts the pods of a machine's Node: the scheduler might put one of them on a dedicated node.
// It also returns that pod. The reservation is nil if there is no such pod.
func (r *Rollup) ReservationThatKeeps(name string) (types.NamespacedName, *Reservation) {
	var pods []*pod
	for p := range r.podsKeptByDedicatedNodes() {
		if p.node.name == name && !p.ended {
			pods = append(pods, p)
		}
	}
	if len(pods) == 0 {
		return types.NamespacedName{}, nil
	}
	first := slices.MinFunc(pods, func(a, b *pod) int { return compareNames(a.key, b.key) })
	reserved := r.reservations()
	for _, n := range reserved.dedicatedNodes() {
		if n.attracts(first) {
			return first.key, &Reservation{Node: n.name, For: r.describe(reserved.nodes[n])}
		}
	}
	return types.NamespacedName{}, nil
}
