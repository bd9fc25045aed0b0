package pass

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

// podCounts counts the pods of a set.
type podCounts struct {
	// nodes has the node of each pod that has a working one.
	nodes []*corev1.Node
	// unplaced counts the pods that have no working node. absent counts the pods that are wanted and do not exist.
	unplaced, absent int32
}

// count finds the lacking pods.
func (a *admitted) count(c *cluster, now time.Time) {
	if len(a.pods) > 0 {
		a.seen = max(a.seen, somePods)
	}
	a.present = map[string][]*corev1.Node{}
	counts := make([]podCounts, len(a.w.PodSets))
	var incomplete int32
	for i := range a.w.PodSets {
		counts[i] = a.countPods(&a.w.PodSets[i], c)
		a.present[a.w.PodSets[i].Name] = counts[i].nodes
		incomplete += counts[i].unplaced + counts[i].absent
	}
	if incomplete != a.incomplete {
		a.incomplete = incomplete
		a.changedAt = now
		a.offeredSince = time.Time{}
	}
	if a.hasReservation && a.seen != allPods {
		a.offeredSince = a.passedAt // it has had capacity since its reservation began
	}
	if a.seen == somePods && incomplete == 0 {
		a.seen = allPods
	}
	a.lacking = nil
	a.absent = 0
	for i := range a.w.PodSets {
		set := &a.w.PodSets[i]
		pods := counts[i].unplaced
		if now.Before(a.changedAt.Add(recreationTimeout)) {
			pods += counts[i].absent
			a.absent += counts[i].absent
		}
		if a.hasReservation {
			pods = max(pods, a.missing[set.Name])
		}
		if pods > 0 {
			a.lacking = append(a.lacking, a.members(set, pods))
		}
	}
	if len(a.w.Stages) > 0 {
		a.countStages(c)
	}
}

func (a *admitted) countPods(set *assess.PodSet, c *cluster) (n podCounts) {
	if !set.Concerned || a.seen == noPods || podsets.Replaced(a.object) {
		return n
	}
	var succeeded int32
	for _, pod := range a.podsOf(set, c) {
		switch node := c.nodeByName()[pod.Spec.NodeName]; {
		case pod.Status.Phase == corev1.PodSucceeded:
			succeeded++
		case podneeds.IsTerminal(pod):
		case a.isUsable(node), node != nil && pod.Annotations[fleetv1alpha1.AnnotationReleased] != "":
			// A released pod needs no other node. Its successor has its own Workload, which would wait for the room that is assumed here.
			n.nodes = append(n.nodes, node)
		default:
			n.unplaced++
		}
	}
	total := set.Count + set.Started
	placed := int32(len(n.nodes))
	needed := max(0, podsets.Unfinished(a.object, set.Name, total, succeeded)-placed)
	n.unplaced = min(n.unplaced, max(0, total-placed))
	n.absent = max(0, needed-n.unplaced)
	return n
}

// podsOf returns the pods of a set that are not being deleted.
func (a *admitted) podsOf(set *assess.PodSet, c *cluster) []*corev1.Pod {
	if a.elastic() {
		pods, _ := c.elastic.Pods(a.object, set.Name)
		return pods
	}
	if len(a.w.PodSets) == 1 {
		return a.pods
	}
	return slices.DeleteFunc(slices.Clone(a.pods), func(pod *corev1.Pod) bool {
		m, _ := reservationmark.Read(pod.Annotations[reservationmark.Annotation(a.w.ReservationID(a.check))])
		return cmp.Or(m.PodSet, pod.Labels[podsets.LabelPodSet]) != set.Name
	})
}

// isUsable reports whether a node exists, and its end is not announced.
func (a *admitted) isUsable(n *corev1.Node) bool {
	if n == nil || n.DeletionTimestamp != nil || !podneeds.IsReady(n) {
		return false
	}
	drained := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
	return !drained && !slices.Contains(a.object.Status.UnhealthyNodes, kueue.UnhealthyNode{Name: n.Name})
}

// members returns some pods of a set. If others of their gang have nodes, they are single pods in the domains of these.
func (a *admitted) members(set *assess.PodSet, pods int32) nodefit.PodSet {
	out := set.OnNodes(a.w.Config.AtomicProvisioning)
	out.Count = pods
	var gang []*corev1.Node
	for i := range a.w.PodSets {
		if other := &a.w.PodSets[i]; set.Gang() && other.Gang() && other.Profile.Group.Name == set.Profile.Group.Name {
			gang = append(gang, a.present[other.Name]...)
		}
	}
	if len(gang) == 0 {
		return out
	}
	return podsets.JoinRunningGang(out, gang[0], a.present[set.Name])
}
