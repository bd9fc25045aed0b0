package admission

import (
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

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/courses"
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
