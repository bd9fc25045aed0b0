package admission

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/courses"
	"github.com/drover-sh/drover/kueue/internal/marks"
	"github.com/drover-sh/drover/kueue/internal/podsets"
	"github.com/drover-sh/drover/kueue/internal/room"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

// This file finds the pods that admitted workloads lack. They get capacity before any workload that waits.

// recreation is how long a pod that is gone is expected to be created again. A Job waits at least 10 s before it replaces one.
const recreation = 2 * time.Minute

// admitted is a workload that has passed the check, or has got its nodes from the class.
type admitted struct {
	*item
	// lacking are its pods without a working node, each set restricted to the topology domain of the others.
	lacking []room.PodSet
	// absent counts the lacking pods that do not exist, and present has the node of each pod that has a working one, by pod set.
	absent  int32
	present map[string][]*corev1.Node
	// hadPods: a pod of this admission was seen. wasComplete: all were seen on working nodes.
	hadPods, wasComplete bool
	// short is by how many pods it is incomplete, and changed when that last changed.
	short   int32
	changed time.Time
	// offeredSince is since when there has been capacity for a lacking pod; zero: there is none.
	offeredSince time.Time
	// evicted: it has no pods and no admission at the moment.
	evicted bool
}

// readAdmitted returns the admitted workloads by key, including those that Kueue has evicted for a lost node and is about to queue again.
func (r *round) readAdmitted(ctx context.Context) (map[string]*admitted, error) {
	ofClass, err := r.admittedByClass(ctx)
	if err != nil {
		return nil, err
	}
	out := map[string]*admitted{}
	seen := map[types.UID]bool{}
	for _, it := range slices.Concat(r.queue.passed, ofClass) {
		if seen[it.w.UID] && !it.holds {
			continue // by another of its checks
		}
		seen[it.w.UID] = true
		a := &admitted{}
		if last := r.admitted[it.w.Key]; last != nil && last.w.Reserved.Equal(it.w.Reserved) {
			a = last
		}
		a.item = it
		a.count(r.cluster, r.now)
		out[it.w.Key] = a
	}
	for _, it := range r.queue.waiting {
		seen[it.w.UID] = true
	}
	for key, a := range r.admitted {
		if !seen[a.w.UID] && r.returnsSoon(ctx, a.object) {
			a.lacking = a.podSets()
			a.evicted = true
			a.offeredSince = time.Time{}
			out[key] = a
		}
	}
	return out, nil
}

// admittedByClass returns the running workloads whose ProvisioningRequest holds nothing any more.
func (r *round) admittedByClass(ctx context.Context) (items []*item, err error) {
	if r.class == nil {
		return nil, nil
	}
	var all kueue.WorkloadList
	if err := booking.List(ctx, r.client, []client.ObjectList{&all}); err != nil {
		return nil, err
	}
	holds := map[types.UID]bool{}
	for _, b := range r.booked {
		if b.Workload != nil {
			holds[b.Workload.UID] = true
		}
	}
	byRequest := map[types.NamespacedName]*item{}
	for i := range all.Items {
		wl := &all.Items[i]
		state, request := workloads.ConsumedBy(wl)
		if state == nil || !workloads.Reserved(wl) || holds[wl.UID] {
			continue
		}
		it := &item{object: wl, check: string(state.Name), state: state}
		it.w = r.cluster.workload(wl, checkOf(r.cluster, &courses.Course{Check: it.check, Class: true}), state)
		items = append(items, it)
		byRequest[types.NamespacedName{Namespace: wl.Namespace, Name: request}] = it
	}
	for _, pod := range r.cluster.Pods {
		request := types.NamespacedName{Namespace: pod.Namespace, Name: pod.Annotations[autoscalingv1.ProvisioningRequestPodAnnotationKey]}
		if it := byRequest[request]; it != nil && pod.DeletionTimestamp == nil {
			it.pods = append(it.pods, pod)
		}
	}
	return items, nil
}

// returnsSoon reports whether an interrupted workload is between its eviction and its next turn.
func (r *round) returnsSoon(ctx context.Context, known *kueue.Workload) bool {
	var wl kueue.Workload
	if err := r.client.Get(ctx, client.ObjectKeyFromObject(known), &wl); err != nil {
		return false // a cache fails only for a missing object
	}
	if wl.UID != known.UID || !workloads.Interrupted(&wl) || apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) {
		return false
	}
	for _, c := range wl.Status.Conditions {
		until := c.LastTransitionTime.Add(courses.Transit)
		if c.Type == kueue.WorkloadEvicted && c.Status == metav1.ConditionTrue && wl.Status.Admission != nil {
			until = c.LastTransitionTime.Add(recreation) // its pods are stopping
		}
		if (c.Type == kueue.WorkloadEvicted || c.Type == kueue.WorkloadQuotaReserved) && r.now.Before(until) {
			r.againAt(until)
			return true
		}
	}
	return false
}

// census counts the pods of a set.
type census struct {
	// nodes has the node of each pod that has a working one.
	nodes []*corev1.Node
	// homeless have no working node, and absent are wanted and do not exist.
	homeless, absent int32
}

// count finds the lacking pods.
func (a *admitted) count(c *cluster, now time.Time) {
	a.hadPods = a.hadPods || len(a.pods) > 0
	a.present = map[string][]*corev1.Node{}
	counts := make([]census, len(a.w.PodSets))
	var short int32
	for i := range a.w.PodSets {
		counts[i] = a.censusOf(&a.w.PodSets[i], c)
		a.present[a.w.PodSets[i].Name] = counts[i].nodes
		short += counts[i].homeless + counts[i].absent
	}
	if short != a.short {
		a.short = short
		a.changed = now
		a.offeredSince = time.Time{}
	}
	if a.holds && !a.wasComplete {
		a.offeredSince = a.state.LastTransitionTime.Time // its promise is the offer
	}
	a.wasComplete = a.wasComplete || a.hadPods && short == 0
	a.lacking = nil
	a.absent = 0
	for i := range a.w.PodSets {
		set := &a.w.PodSets[i]
		pods := counts[i].homeless
		if now.Before(a.changed.Add(recreation)) {
			pods += counts[i].absent
			a.absent += counts[i].absent
		}
		if a.holds {
			pods = max(pods, a.missing[set.Name])
		}
		if pods > 0 {
			a.lacking = append(a.lacking, a.members(set, pods))
		}
	}
}

func (a *admitted) censusOf(set *PodSet, c *cluster) (n census) {
	if !set.Concerned || !a.hadPods || podsets.Replaced(a.object) {
		return n
	}
	var succeeded int32
	for _, pod := range a.podsOf(set, c) {
		switch node := c.nodeByName()[pod.Spec.NodeName]; {
		case pod.Status.Phase == corev1.PodSucceeded:
			succeeded++
		case capacity.IsTerminal(pod):
		case a.works(node):
			n.nodes = append(n.nodes, node)
		default:
			n.homeless++
		}
	}
	open := max(0, podsets.Unfinished(a.object, set.Name, set.Count+set.started, succeeded)-int32(len(n.nodes)))
	n.homeless = min(n.homeless, max(0, set.Count+set.started-int32(len(n.nodes))))
	n.absent = max(0, open-n.homeless)
	return n
}

// podsOf returns the pods of a set that are not being deleted.
func (a *admitted) podsOf(set *PodSet, c *cluster) []*corev1.Pod {
	if a.elastic() {
		pods, _ := c.elastic.Pods(a.object, set.Name)
		return pods
	}
	if len(a.w.PodSets) == 1 {
		return a.pods
	}
	return slices.DeleteFunc(slices.Clone(a.pods), func(pod *corev1.Pod) bool {
		m, _ := marks.Read(pod.Annotations[marks.Annotation(a.check)])
		return cmp.Or(m.PodSet, pod.Labels[podsets.LabelPodSet]) != set.Name
	})
}

// works reports whether a node exists, and its end is not announced.
func (a *admitted) works(n *corev1.Node) bool {
	if n == nil || n.DeletionTimestamp != nil || !capacity.IsReady(n) {
		return false
	}
	drained := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
	return !drained && !slices.Contains(a.object.Status.UnhealthyNodes, kueue.UnhealthyNode{Name: n.Name})
}

// members returns some pods of a set. If others of their gang have nodes, they are single pods in the domains of these.
func (a *admitted) members(set *PodSet, pods int32) room.PodSet {
	out := set.onNodes(a.w.Config.AtomicProvisioning)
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
	return podsets.Beside(out, gang[0], a.present[set.Name])
}
