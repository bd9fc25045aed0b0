package eviction

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"
)

// A pod is broken if it has had no node for unboundFor, or has not been Ready for unreadyFor. A drain would wait for it in vain.
const (
	unboundFor = 5 * time.Minute
	unreadyFor = 15 * time.Minute
)

// BrokenAt returns the time from which a pod counts as broken. It is zero for a Ready pod, and for a terminating pod of a ReplicaSet.
func BrokenAt(pod *corev1.Pod) time.Time {
	switch {
	case pod.DeletionTimestamp != nil && !WorkloadOf(pod).Replicated(): // only a ReplicaSet replaces a pod that never stops
		return pod.DeletionTimestamp.Add(unreadyFor)
	case pod.DeletionTimestamp != nil, IsReady(pod):
		return time.Time{}
	case pod.Spec.NodeName == "":
		return pod.CreationTimestamp.Add(unboundFor)
	}
	return slices.MaxFunc([]time.Time{pod.CreationTimestamp.Time, ReadySince(pod)}, time.Time.Compare).Add(unreadyFor)
}

// Health is the state of a workload's replicas. The survey and the drain both judge by it, so no node is launched for a pod that has to stay.
type Health struct {
	Rollout Rollout
	// Budget selects the pods; nil: none does.
	Budget *policyv1.PodDisruptionBudget
	// Pods counts the replicas that exist.
	Pods int

	broken   int
	brokenOn map[string]int
}

// AddBroken notes that one of the replicas is broken. node is empty if it has none.
func (h *Health) AddBroken(node string) {
	if h.brokenOn == nil {
		h.brokenOn = map[string]int{}
	}
	h.brokenOn[node]++
	h.broken++
}

// Keeps reports whether the workload cannot spare its Ready pods on a node. Broken pods on that node do not count, as its drain replaces them.
func (h *Health) Keeps(node string) bool {
	broken := h.broken - h.brokenOn[node]
	replicas := int(ptr.Deref(h.Rollout.Replicas, int32(h.Pods)))
	switch {
	case broken == 0:
		return false
	case h.Budget != nil:
		return int(h.Budget.Status.ExpectedPods)-broken <= int(h.Budget.Status.DesiredHealthy)
	}
	return h.Pods-broken <= replicas-h.Rollout.MaxUnavailable(replicas)
}
