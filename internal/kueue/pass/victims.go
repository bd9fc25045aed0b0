package pass

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// readPriority sets the priority of the workload's pods, and its victims.
func (c *cluster) readPriority(w *assess.Workload, sets []podsets.Set, queue string) {
	w.PodPriority = math.MaxInt32
	allPreempt := true
	var hasTopology, delayed bool
	for i := range sets {
		if !w.PodSets[i].Concerned {
			continue
		}
		priority, preempts := c.priorities.Of(&sets[i].Template.Spec)
		w.PodPriority = min(w.PodPriority, priority)
		allPreempt = allPreempt && preempts
		hasTopology = hasTopology || w.PodSets[i].PlacedByKueue
		delayed = delayed || ptr.Deref(sets[i].Assignment.DelayedTopologyRequest, "") == kueue.DelayedTopologyRequestStatePending
	}
	// With Topology Aware Scheduling, pods start only where Kueue has found room. It preempts for that when it assigns the nodes.
	switch {
	case delayed && c.queues[queue] != nil && flavors.PreemptsWithin(&c.queues[queue].Spec):
		w.Victims = ledger.Victims{By: ledger.Kueue, Below: w.Priority, Queue: queue}
	case allPreempt && !hasTopology && len(w.ConcernedSets()) > 0:
		w.Victims = ledger.Victims{By: ledger.Scheduler, Below: w.PodPriority}
	}
}

func (c *cluster) isVictim(pod *corev1.Pod, of ledger.Victims) bool {
	switch of.By {
	case ledger.Scheduler:
		return ptr.Deref(pod.Spec.Priority, 0) < of.Below
	case ledger.Kueue:
		wl := c.owners().Of(pod)
		return wl != nil && wl.Status.Admission != nil && string(wl.Status.Admission.ClusterQueue) == of.Queue && ptr.Deref(wl.Spec.Priority, 0) < of.Below
	case ledger.Drover:
		wl := c.owners().Of(pod)
		return wl != nil && of.Workloads.Has(wl.UID)
	}
	return false
}

// vacated implements ledger.Nodes.Vacated.
func (c *cluster) vacated(victims ledger.Victims, now time.Time) []*fit.Node {
	if !slices.ContainsFunc(c.Pods, func(pod *corev1.Pod) bool { return c.leaves(pod, victims, now) }) {
		return nil
	}
	nodes := c.readyWith(func(pod *corev1.Pod) bool { return !c.leaves(pod, victims, now) })
	if victims.By != ledger.Scheduler || c.Classes() == nil {
		return nodes
	}
	// The scheduler does not preempt for the devices of ResourceClaims, so the victims keep theirs.
	for i, before := range c.readyWith(func(pod *corev1.Pod) bool { return !c.leaves(pod, ledger.Victims{}, now) }) {
		nodes[i].Devices = before.Devices
	}
	return nodes
}

// leaves reports whether a pod is terminating or about to, or is one of the victims.
func (c *cluster) leaves(pod *corev1.Pod, victims ledger.Victims, now time.Time) bool {
	switch {
	case pod.Spec.NodeName == "" || podneeds.IsTerminal(pod) || podneeds.IsDaemonPod(pod) || podneeds.IsMirrorPod(pod):
		return false
	case pod.DeletionTimestamp != nil:
		return now.Before(pod.DeletionTimestamp.Add(workloads.Overdue))
	}
	return c.isVictim(pod, victims) || c.isPreempted(pod)
}
