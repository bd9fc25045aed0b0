package admission

import (
	"context"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/podsets"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// Spare requests ask for single nodes for a workload, and no pod takes them over. They replace a node of a gang whose pod Kueue does not
// start before the node exists, and they keep the autoscaler from reclaiming the free nodes of a workload that waits for more.

func spareKey(wl *kueue.Workload) string { return booking.KeyOf(booking.SpareCheck, wl.UID) }

// wantSpare notes the spare requests that a workload is to have after this pass.
func (p provisioner) wantSpare(it *item, sets []room.PodSet) {
	p.spare[spareKey(it.object)] = booking.NewSpare(p.cluster.Cluster, it.object.Namespace, it.owner(), sets)
}

// releaseSpare deletes the spare requests of a workload before it requests all of its nodes, so that none counts twice.
func (p provisioner) releaseSpare(ctx context.Context, it *item) error {
	requests := p.cluster.Requests[spareKey(it.object)]
	delete(p.cluster.Requests, spareKey(it.object))
	return booking.Release(ctx, p.client, requests)
}

// writeSpare writes the wanted spare requests, and deletes all others.
func (p provisioner) writeSpare(ctx context.Context) error {
	var errs []error
	for _, b := range p.spare {
		errs = append(errs, b.Write(ctx, p.client))
	}
	for key, requests := range p.cluster.Requests {
		if isSpare(key) && p.spare[key] == nil {
			errs = append(errs, booking.Release(ctx, p.client, requests))
		}
	}
	return errors.Join(errs...)
}

func isSpare(key string) bool { return strings.HasPrefix(key, booking.KeyOf(booking.SpareCheck, "")) }

// keepsFreeNodes reports whether a waiting workload needs spare requests: a cloud that is sold out may not return a reclaimed machine, and
// terminating pods end sooner than a machine returns.
func (a *assessment) keepsFreeNodes() bool {
	soldOut := !a.declined && !a.deferred && a.onUnknownStock()
	return a.reason == reasonPodsTerminating || a.reason == reasonCollecting && soldOut
}

// keepFreeNodes wants spare requests for the pods of a workload that have free room.
func (p provisioner) keepFreeNodes(it *waiter, world World) {
	var kept []room.PodSet
	var placed []room.Placement
	ready := world.taken.For(it.w.strictQueue, it.podSets()).Ready()
	for _, unit := range unitsOf(it.w.concerned()) {
		sets := it.w.forRoom(unit)
		free := ready
		domain := labels.Set{}
		if key := topologyKey(unit); key != "" {
			domain[key], free, _ = room.BestDomain(ready, key, sets, func(string) bool { return true })
		}
		parts := room.Parts(free, sets)
		placed = append(placed, parts...)
		for i, part := range parts {
			kept = append(kept, room.PodSet{Name: sets[i].Name, Profile: podsets.Select(sets[i].Profile, domain), Count: onMachines(part)})
		}
	}
	room.Return(placed)
	p.wantSpare(it.item, kept)
}

// onMachines counts the pods on nodes that the autoscaler could reclaim.
func onMachines(p room.Placement) (pods int32) {
	for _, share := range room.Shares([]room.Placement{p}) {
		if capacity.IsManaged(share.Node.Labels) {
			pods += share.Pods
		}
	}
	return pods
}

// replaceNodes wants spare requests for the pods that Topology Aware Scheduling has assigned to lost nodes. After Kueue has swapped a
// node in, they stay until the pods exist. A gang that Kueue has evicted keeps its nodes with them.
func (r *round) replaceNodes() {
	for _, a := range r.admitted {
		if a.evicted {
			r.nodes.wantSpare(a.item, a.stopped(r.cluster))
			continue
		}
		if a.hadPods && a.short == 0 {
			continue
		}
		if sets := a.onLostNodes(r.cluster); len(sets) > 0 {
			r.nodes.wantSpare(a.item, sets)
		} else if a.absent > 0 && len(r.cluster.Requests[spareKey(a.object)]) > 0 {
			r.nodes.wantSpare(a.item, a.lacking)
			r.againAt(a.changed.Add(recreation))
		}
	}
}

// onLostNodes returns the pods whose assigned node is unhealthy or cordoned. It leaves out those that are still on it, as they count as
// demand themselves, and those that have succeeded there.
func (a *admitted) onLostNodes(c *cluster) (sets []room.PodSet) {
	lost := func(name string) bool {
		node := c.nodeByName()[name]
		return node != nil && node.Spec.Unschedulable || slices.Contains(a.object.Status.UnhealthyNodes, kueue.UnhealthyNode{Name: name})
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
func (a *admitted) stopped(c *cluster) (sets []room.PodSet) {
	running := map[types.UID]bool{}
	for _, pod := range c.Pods {
		if pod.Namespace == a.object.Namespace && pod.DeletionTimestamp == nil && !capacity.IsTerminal(pod) {
			running[pod.UID] = true
		}
	}
	for _, set := range a.w.concerned() {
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
