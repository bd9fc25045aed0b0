package workloads

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// Overdue is how long after its grace period a pod is still expected to end.
const Overdue = time.Minute

// End returns when the pods of a workload are gone at the latest. If it is not admitted, it assumes that for the given time. An elastic job has
// no end, as the limit begins again whenever it grows.
func End(wl *kueue.Workload, admitted time.Time) time.Time {
	if wl.Spec.MaximumExecutionTimeSeconds == nil || podsets.IsElastic(wl) {
		return timeline.Never
	}
	if c := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted); c != nil && c.Status == metav1.ConditionTrue {
		admitted = c.LastTransitionTime.Time
	}
	left := max(*wl.Spec.MaximumExecutionTimeSeconds-ptr.Deref(wl.Status.AccumulatedPastExecutionTimeSeconds, 0), 0)
	return admitted.Add(time.Duration(left)*time.Second + Grace(wl))
}

// Grace returns how long the pods of a workload may take to stop.
func Grace(wl *kueue.Workload) time.Duration {
	var grace int64
	for i := range wl.Spec.PodSets {
		grace = max(grace, ptr.Deref(wl.Spec.PodSets[i].Template.Spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds))
	}
	const year = 365 * 24 * 60 * 60 // a longer grace period would overflow
	return time.Duration(min(grace, year)) * time.Second
}

// Ends knows when pods are gone at the latest.
type Ends struct {
	now    time.Time
	owners *Owners
}

// Ends returns the ends of the pods of admitted workloads.
func (o *Owners) Ends(now time.Time) *Ends { return &Ends{now: now, owners: o} }

// Any reports whether an admitted workload has a time limit.
func (e *Ends) Any() bool { return e.owners.limited }

// of returns the end of a pod. One that has outlived it may never end.
func (e *Ends) of(pod *corev1.Pod) time.Time {
	end := timeline.Never
	if pod.DeletionTimestamp != nil {
		end = pod.DeletionTimestamp.Time
	} else if wl := e.owners.Of(pod); wl != nil {
		end = End(wl, e.now)
	}
	if e.now.Sub(end) > Overdue {
		return timeline.Never
	}
	return end
}

// maxStates bounds the states of one node. With more ends, the first ones count as late as the next.
const maxStates = 8

// States returns the room of each Ready node by its name: now, and after each end of its pods.
func (e *Ends) States(c *booking.Cluster) map[string][]timeline.State {
	onNode := map[string][]*corev1.Pod{}
	ends := map[*corev1.Pod]time.Time{}
	for _, pod := range c.Pods {
		if pod.Spec.NodeName != "" && !podneeds.IsTerminal(pod) {
			onNode[pod.Spec.NodeName] = append(onNode[pod.Spec.NodeName], pod)
			ends[pod] = e.of(pod)
		}
	}
	states := map[string][]timeline.State{}
	for _, n := range c.Nodes() {
		if !booking.IsReady(n) {
			continue
		}
		pods := onNode[n.Name]
		var moments []time.Time
		for _, pod := range pods {
			if ends[pod].Before(timeline.Never) {
				moments = append(moments, ends[pod])
			}
		}
		slices.SortFunc(moments, time.Time.Compare)
		moments = slices.CompactFunc(moments, time.Time.Equal)
		own := []timeline.State{{Node: c.NodeWith(n, pods)}}
		for _, at := range moments[max(len(moments)-maxStates, 0):] {
			pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return !ends[pod].After(at) })
			// A pod that is due but still there is expected to go at any moment.
			own = append(own, timeline.State{From: timeutil.Latest(at, e.now.Add(time.Second)), Node: c.NodeWith(n, pods)})
		}
		states[n.Name] = own
	}
	return states
}
