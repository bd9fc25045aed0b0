package pass

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Spare requests ask for single nodes for a workload, and no pod takes them over. They replace a node of a gang whose pod Kueue does not
// start before the node exists, and they keep the autoscaler from reclaiming the free nodes of a workload that waits for more.

func spareKey(wl *kueue.Workload) string { return booking.KeyOf(booking.SpareCheck, wl.UID) }

// wantSpare notes the spare requests that a workload is to have after this pass.
func (p *pass) wantSpare(it *item, sets []nodefit.PodSet) {
	if p.cluster.FixedNodes {
		return // no autoscaler would read them
	}
	p.spare[spareKey(it.object)] = booking.NewSpare(p.cluster.Cluster, it.object.Namespace, it.owner(), sets)
}

// takeSpare returns the spare requests of a workload that is about to request all of its nodes. The caller has them deleted first.
func (p *pass) takeSpare(it *item) map[string]*fleetv1alpha1.CapacityRequest {
	key := spareKey(it.object)
	if _, decided := p.spare[key]; decided { // by another of its checks
		return nil
	}
	p.spare[key] = nil
	return p.cluster.Requests[key]
}

// writeSpare writes the wanted spare requests, and deletes all others.
func (p *pass) writeSpare() {
	for _, key := range slices.Sorted(maps.Keys(p.spare)) {
		if b := p.spare[key]; b != nil {
			p.addChain(RequestSpare{Booking: b})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(p.cluster.Requests)) {
		if _, decided := p.spare[key]; isSpare(key) && !decided {
			p.addChain(Release{Requests: p.cluster.Requests[key]})
		}
	}
}

func isSpare(key string) bool { return strings.HasPrefix(key, booking.KeyOf(booking.SpareCheck, "")) }

// keepsFreeNodes reports whether a waiting workload needs spare requests: a cloud that is sold out may not return a reclaimed machine, and
// terminating pods end sooner than a machine returns.
func (e *entry) keepsFreeNodes() bool {
	soldOut := e.assessment.Launch != assess.Declined && e.assessment.OnUnknownStock()
	return e.phase == phase.Vacating || (e.phase == phase.Collecting && soldOut)
}

// keepFreeNodes wants spare requests for the pods of a workload that have free room.
func (e *entry) keepFreeNodes() {
	var kept []nodefit.PodSet
	var placed []nodefit.Placement
	ready := e.world.Taken.For(e.w.StrictQueue, e.podSets()).Ready()
	for _, unit := range assess.UnitsOf(e.w.ConcernedSets()) {
		sets := e.w.ForRoom(unit)
		free := ready
		domain := labels.Set{}
		if key := assess.TopologyKey(unit); key != "" {
			domain[key], free, _ = ready.BestDomain(key, sets, func(string) bool { return true })
		}
		parts := free.Parts(sets)
		placed = append(placed, parts...)
		for i, part := range parts {
			kept = append(kept, nodefit.PodSet{Name: sets[i].Name, Profile: podsets.Select(sets[i].Profile, domain), Count: onMachines(part)})
		}
	}
	nodefit.GiveBackAll(placed)
	e.pass.wantSpare(e.item, kept)
}

// onMachines counts the pods on nodes that the autoscaler could reclaim.
func onMachines(p nodefit.Placement) (pods int32) {
	for _, share := range nodefit.Shares([]nodefit.Placement{p}) {
		if podneeds.IsManaged(share.Node.Labels) {
			pods += share.Pods
		}
	}
	return pods
}

// replaceNodes wants spare requests for the pods that Topology Aware Scheduling has assigned to lost nodes. After Kueue has swapped a
// node in, they stay until the pods exist. A gang that Kueue has evicted keeps its nodes with them.
func (p *pass) replaceNodes() {
	for _, a := range p.admitted {
		if a.evicted {
			p.wantSpare(a.item, a.stopped(p.cluster))
			continue
		}
		if a.seen != noPods && a.incomplete == 0 {
			continue
		}
		if sets := a.onLostNodes(p.cluster); len(sets) > 0 {
			p.wantSpare(a.item, sets)
		} else if a.absent > 0 && len(p.cluster.Requests[spareKey(a.object)]) > 0 {
			p.wantSpare(a.item, a.lacking)
			p.requeueAt(a.changedAt.Add(recreationTimeout))
		}
	}
}

// onLostNodes returns the pods whose assigned node is unhealthy or cordoned. It leaves out those that are still on it, as they count as
// demand themselves, and those that have succeeded there.
func (a *admitted) onLostNodes(c *cluster) (sets []nodefit.PodSet) {
	lost := func(name string) bool {
		node := c.nodeByName()[name]
		return (node != nil && node.Spec.Unschedulable) || slices.Contains(a.object.Status.UnhealthyNodes, kueue.UnhealthyNode{Name: name})
	}
	for i := range a.w.PodSets {
		set := &a.w.PodSets[i]
		pods := podsets.AssignedTo(a.object, set.Name, lost)
		for _, pod := range a.podsOf(set, c) {
			if name := pod.Spec.NodeName; c.nodeByName()[name] != nil && lost(name) && pod.Status.Phase != corev1.PodFailed {
				pods--
			}
		}
		if set.Concerned && pods > 0 {
			sets = append(sets, a.members(set, pods))
		}
	}
	return sets
}

// stopped returns the pods of an evicted workload that no longer count as demand themselves.
func (a *admitted) stopped(c *cluster) (sets []nodefit.PodSet) {
	running := map[types.UID]bool{}
	for _, pod := range c.Pods {
		if pod.Namespace == a.object.Namespace && pod.DeletionTimestamp == nil && !podneeds.IsTerminal(pod) {
			running[pod.UID] = true
		}
	}
	for _, set := range a.w.ConcernedSets() {
		pods := set.Count
		for _, pod := range a.podsOf(set, c) {
			if running[pod.UID] {
				pods--
			}
		}
		sets = append(sets, a.members(set, max(pods, 0)))
	}
	return sets
}
