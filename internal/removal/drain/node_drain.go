package drain

import (
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// phase is the stage that a node's drain has reached. A node without pods goes directly from phaseCordoned to phaseDrained.
type phase int

const (
	// phaseInherited means that the node was tainted by an earlier Drainer, for example before a restart. That Drainer may already have
	// reported the node as drained.
	phaseInherited phase = iota
	// phaseCordoned means that the node is cordoned, and no pass has examined its pods since then.
	phaseCordoned
	// phaseQueued means that the node waits for other drains to end.
	phaseQueued
	// phaseEvicting means that the node's pods are being evicted, or are terminating.
	phaseEvicting
	// phaseDrained means that the node is reported as drained, so its machine may be terminated at any time.
	phaseDrained
)

// nodeDrain is the state of the drain of one node.
type nodeDrain struct {
	phase phase
	node  *corev1.Node
	// pods are the pods that still have to leave the node, including terminating pods.
	pods []*corev1.Pod
	// hadPods is true if the node had pods when this manager cordoned it.
	hadPods bool
	// departedPods are pods that have left the node, and whose successors may not exist yet.
	departedPods []*corev1.Pod
	// instruction is the most recent instruction that listed the node as a candidate.
	instruction *Instruction
	// listedInFeed is true while the instruction is in the feed and lists the node. It is false once the autoscaler has withdrawn the drain.
	listedInFeed bool

	// cordonInFlight is true while a Cordon or Uncordon action for the node has no result yet.
	cordonInFlight bool
	// actionInFlight is true while an action other than Cordon or Uncordon has no result yet.
	actionInFlight bool
	// dryRunPassed lists the pods that passed the latest dry-run eviction. It is cleared when the drain starts its next action or has to
	// wait.
	dryRunPassed []*corev1.Pod
	// evictErr is the error from the last eviction, dry-run eviction, or attempt to detach pods from their ReplicaSets.
	evictErr error
	// podErrs maps a pod to the ErrWebhook, ErrNoSurge or ErrMayPreempt that actions have returned for it, or to errQuota.
	podErrs map[types.UID]error
	// initialWidths records how many zones and nodes each workload had before this drain moved any of its pods.
	initialWidths workloadWidths
	// leavingTogether is the set of workloads whose pods share the node that Kueue has given them, and have begun to leave it.
	leavingTogether sets.Set[eviction.Workload]
	// noFitReason says why a pod did not fit on any other node in the last check before an eviction.
	noFitReason string
	// podsBoundDespiteCordon is the set of pods that were created after the evictions began, and were bound to the node despite its cordon.
	podsBoundDespiteCordon sets.Set[types.UID]
	// excludeSucceeded is true once an Exclude action has taken the node out of the load balancers.
	excludeSucceeded bool
	// failedExcludeAttempts counts the failed attempts to take the node out of the load balancers.
	failedExcludeAttempts int
	// awaitingSiblingSince maps each single-replica pod to the time when the drain began to wait for a second pod of its workload.
	awaitingSiblingSince map[types.UID]time.Time
	// pausedSince records when the drain stopped evicting each paused workload, by owner and reason.
	pausedSince map[Pause]time.Time
	// reportedPauses lists the pauses that this drain has already reported.
	reportedPauses []Pause

	// startedAt is when the drain entered phaseEvicting.
	startedAt time.Time
	// lastProgressAt is when the drain last made progress, for example because it started or because a pod left the node.
	lastProgressAt time.Time
	// detachingSince is when the empty node began to wait for its volumes to detach.
	detachingSince time.Time
	// withdrawnAt is when the instruction stopped listing the node. It is zero while the node is listed.
	withdrawnAt time.Time
	// nextFitCheckAt is the earliest time to check again whether the node's pods fit on other nodes.
	nextFitCheckAt time.Time
	// nextEvictionAt is the earliest time to try again to evict pods, or to detach them from their ReplicaSets.
	nextEvictionAt time.Time
	// retryAt is the earliest time to try again to uncordon the node, to take it out of the load balancers, or to confirm that it is empty.
	retryAt time.Time
}

// update records the current state of the node and its pods, and whether the drain's instruction still lists the node.
//
// While the node is listed, two kinds of drains go back to phaseCordoned so that a pass examines them: a drain that was inherited from an
// earlier Drainer, and a finished drain whose node has received new pods. An inherited drain that had finished stays finished: the
// autoscaler may have its report, so no pass may return the node to service.
func (dr *nodeDrain) update(node *corev1.Node, pods []*corev1.Pod, instructions []*Instruction, now time.Time) {
	if len(pods) < len(dr.pods) {
		dr.lastProgressAt = now
		departed := filter(dr.pods, func(pod *corev1.Pod) bool { return !containsPod(pods, pod) })
		dr.departedPods = append(dr.departedPods, departed...)
	}
	dr.node = node
	dr.pods = pods
	index := slices.IndexFunc(instructions, func(i *Instruction) bool { return i.ID == dr.instruction.ID && i.Lists(machineOf(node)) })
	dr.listedInFeed = index >= 0
	if !dr.listedInFeed {
		return
	}
	dr.instruction = instructions[index]
	dr.withdrawnAt = time.Time{}
	if dr.phase == phaseInherited && Drained(node) {
		dr.phase = phaseDrained
	}
	receivedPodsAfterDrain := dr.phase == phaseDrained && len(pods) > 0
	if dr.phase == phaseInherited || receivedPodsAfterDrain {
		dr.phase = phaseCordoned
	}
}

// startEvicting moves the drain to phaseEvicting. It does nothing if the drain is already in that phase.
func (dr *nodeDrain) startEvicting(now time.Time) {
	if dr.phase == phaseEvicting {
		return
	}
	dr.phase = phaseEvicting
	dr.initialWidths = workloadWidths{}
	dr.leavingTogether = sets.New[eviction.Workload]()
	dr.podsBoundDespiteCordon = sets.New[types.UID]()
	dr.startedAt = now
	dr.lastProgressAt = now
}

// runningPods returns the node's pods that are not terminating yet.
func (dr *nodeDrain) runningPods() []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(dr.pods), isTerminating)
}

// isReversible reports whether the node is being drained and can still return to service.
func (dr *nodeDrain) isReversible() bool {
	return dr.listedInFeed && dr.phase != phaseDrained && !dr.cordonInFlight
}

// isDeniedByWebhook reports whether a webhook has denied the pod's eviction.
func (dr *nodeDrain) isDeniedByWebhook(pod *corev1.Pod) bool {
	return errors.Is(dr.podErrs[pod.UID], ErrWebhook)
}

func (dr *nodeDrain) addPodError(err PodError) {
	if dr.podErrs == nil {
		dr.podErrs = map[types.UID]error{}
	}
	dr.podErrs[err.Pod] = errors.Join(dr.podErrs[err.Pod], err)
}

// successorCreationTimedOut reports whether the pod has been the only pod of its workload for podCreationTimeout. The ReplicaSet is then not
// expected to create a successor any more.
func (dr *nodeDrain) successorCreationTimedOut(pod *corev1.Pod, now time.Time) bool {
	since, isOnlyPod := dr.awaitingSiblingSince[pod.UID]
	return isOnlyPod && now.Sub(since) >= podCreationTimeout
}

// maxExcludeAttempts limits the attempts to exclude a node from the load balancers. Without a limit, an admission policy that forbids the
// label would block the drain.
const maxExcludeAttempts = 3

// needsLoadBalancerExclusion reports whether the node still has to be excluded from the load balancers.
//
// The node is excluded just before its last pods are evicted, or afterwards as a fallback. It must not be excluded earlier, because the
// load balancers may need the node to reach the pods that still run there.
func (dr *nodeDrain) needsLoadBalancerExclusion() bool {
	if dr.excludeSucceeded || dr.failedExcludeAttempts >= maxExcludeAttempts {
		return false
	}
	return !metav1.HasLabel(dr.node.ObjectMeta, corev1.LabelNodeExcludeBalancers)
}
