package eviction

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/base/maputil"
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

// Replica is what Health needs to know about a pod.
type Replica struct {
	Name string
	// Node is empty if the pod has none.
	Node    string
	Created time.Time
	Terms   *Pod
}

// ReplicaOf reads a pod.
func ReplicaOf(pod *corev1.Pod) Replica {
	return Replica{Name: pod.Name, Node: pod.Spec.NodeName, Created: pod.CreationTimestamp.Time, Terms: new(Of(pod))}
}

// Shortage is why a workload has no pod to spare, as a phrase about the workload. It is empty if the workload can spare one.
type Shortage string

// The shortages.
const (
	ShortOfBudget      Shortage = "its PodDisruptionBudget needs all of its Ready pods"
	ShortOfPredecessor Shortage = "it creates its pods in order, and an earlier pod is broken"
	ShortOfDomains     Shortage = "its anti-affinity leaves one of its pods pending, which would take the place of an evicted one"
	ShortOfReplicas    Shortage = "its controller has not created all replicas, and a quota or an admission policy may forbid them"
	ShortOfReadyPods   Shortage = "too many of its pods are pending or not Ready"
	ShortOfNewPods     Shortage = "its newest pods do not become Ready"
	ShortOfSuccessors  Shortage = "it has only one Ready pod, and its other pods do not start"
	ShortOfAdmission   Shortage = "Kueue has not admitted all of its pods, and may not admit a replacement pod"
)

// EndsAtDeadline reports whether the workload's pods move one at a time when a deadline of the user has passed.
func (s Shortage) EndsAtDeadline() bool {
	return s == ShortOfReplicas || s == ShortOfReadyPods || s == ShortOfNewPods || s == ShortOfAdmission
}

// Health is the state of a workload's replicas. The survey, the drain and kubectl drover all judge by it, so no node is launched for a pod
// that has to stay.
type Health struct {
	Rollout Rollout
	// Budget selects the pods; nil: none does.
	Budget *policyv1.PodDisruptionBudget
	// Pods counts the replicas that exist.
	Pods int
	// Starting counts those that are neither Ready nor broken.
	Starting int
	// Settled: the controller has had the time to create all replicas.
	Settled bool
	// NewestReady is when the newest Ready replica was created. Set it before the first call of AddBroken.
	NewestReady time.Time

	// brokenNew are the broken replicas that have a node, and are newer than all Ready ones.
	broken, brokenNew countByNode
	// firstBroken has the lowest ordinal, in a workload that creates its pods in order.
	firstBroken Replica
	// hasGated is true if a broken replica waits for Kueue.
	hasGated bool
}

type countByNode struct {
	all int
	on  map[string]int
}

func (c *countByNode) add(node string) {
	maputil.Put(&c.on, node, c.on[node]+1)
	c.all++
}

func (c *countByNode) except(node string) int { return c.all - c.on[node] }

// HealthOf returns the health of a Ready pod's workload. pods are all pods of the workload that have not terminated.
func (c Cluster) HealthOf(pod *corev1.Pod, pods []*corev1.Pod, now time.Time) *Health {
	workload := WorkloadOf(pod)
	h := &Health{Rollout: c.RolloutOf(workload), Budget: c.BudgetOf(pod), Settled: true}
	var broken []*corev1.Pod
	for _, other := range pods {
		if other.DeletionTimestamp != nil && workload.Replicated() {
			continue
		}
		h.Pods++
		switch {
		case IsReady(other):
			if other.CreationTimestamp.After(h.NewestReady) {
				h.NewestReady = other.CreationTimestamp.Time
			}
		case now.Before(BrokenAt(other)):
			h.Starting++
		default:
			broken = append(broken, other)
		}
	}
	for _, other := range broken {
		h.AddBroken(ReplicaOf(other))
	}
	return h
}

// AddBroken notes that one of the replicas is broken.
func (h *Health) AddBroken(r Replica) {
	h.broken.add(r.Node)
	h.hasGated = h.hasGated || r.Terms.gated
	if r.Node != "" && r.Created.After(h.NewestReady) {
		h.brokenNew.add(r.Node)
	}
	if h.firstBroken.Name == "" || h.Rollout.precedes(r.Name, h.firstBroken.Name) {
		h.firstBroken = r
	}
}

// Shortage returns why the workload cannot spare a Ready pod. Broken pods on the same node do not count, as its drain replaces them.
func (h *Health) Shortage(r Replica) Shortage {
	shortage := h.shortageOfPods(r)
	// Pods of a ReplicaSet may swap places. But a pod with its own volume, or one that others wait for, has to get its place back.
	needsItsPlace := h.Rollout.Ordered || len(r.Terms.claims) > 0
	if shortage.EndsAtDeadline() && needsItsPlace && r.Terms.onePerDomain && h.broken.on[""] > 0 {
		return ShortOfDomains
	}
	if isLast := h.Starting == 0 && h.Pods-h.broken.all == 1; isLast && (shortage == "" || shortage.EndsAtDeadline()) {
		return h.shortageOfLastPod(r, shortage)
	}
	return shortage
}

// shortageOfLastPod returns the shortage for the last Ready pod, if its drain would wait in vain for another one.
func (h *Health) shortageOfLastPod(r Replica, general Shortage) Shortage {
	pending := h.broken.on[""]
	onOtherNodes := h.broken.except(r.Node) - pending
	// For a ReplicaSet, the drain finds out whether a quota would admit the successor.
	mayNotReturn := h.isIncomplete(r.Node) && !r.Terms.Workload.Replicated()
	switch {
	case onOtherNodes > 0 || mayNotReturn:
		return ShortOfSuccessors
	case pending > 0: // at a deadline, a drain does not wait for these
		return cmp.Or(general, ShortOfReadyPods)
	}
	return general
}

func (h *Health) shortageOfPods(r Replica) Shortage {
	broken := h.broken.except(r.Node)
	incomplete := h.isIncomplete(r.Node)
	if broken == 0 && !incomplete {
		return ""
	}
	switch {
	case h.Budget != nil && h.exhaustsBudget(broken):
		return ShortOfBudget
	case broken > 0 && h.firstBroken.Node != r.Node && h.Rollout.precedes(h.firstBroken.Name, r.Name):
		return ShortOfPredecessor
	case h.hasGated && r.Terms.kueue == needsAdmission:
		return ShortOfAdmission
	case h.Budget == nil && broken > 0 && h.Pods-broken <= h.replicas()-h.Rollout.MaxUnavailable(h.replicas()):
		return ShortOfReadyPods
	case incomplete:
		return ShortOfReplicas
	case h.brokenNew.except(r.Node) > 1: // a single one may be a one-off failure
		return ShortOfNewPods
	}
	return ""
}

func (h *Health) replicas() int { return int(ptr.Deref(h.Rollout.Replicas, int32(h.Pods))) }

// isIncomplete reports whether the controller fails to create replicas. An ordered StatefulSet may only be waiting for a pod that starts,
// or that the drain of the node replaces.
func (h *Health) isIncomplete(node string) bool {
	waitsInOrder := h.Rollout.Ordered && (h.Starting > 0 || h.broken.on[node] > 0)
	return h.Settled && h.Pods < h.replicas() && !waitsInOrder
}

func (h *Health) exhaustsBudget(broken int) bool {
	healthy := int(h.Budget.Status.ExpectedPods) - broken
	if needsScale(h.Budget) { // it expects the replicas, however many pods exist
		healthy += h.Pods - h.replicas()
	}
	return healthy <= int(h.Budget.Status.DesiredHealthy)
}
