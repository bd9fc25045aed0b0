package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// advance moves a drain one step forward. If the drain must be abandoned, it uncordons the node. Otherwise it reports the drain's state and
// starts the next action. cordonsInFlight is true if other nodes may be about to be cordoned.
func (s *step) advance(dr *nodeDrain, cordonsInFlight bool) {
	var batch evictionBatch
	if dr.phase == phaseEvicting {
		s.recordDraining(dr.pods)
		batch = s.workloads.nextBatch(dr)
		s.reportPauses(dr, batch.pausedPods)
	}
	if refusal := cmp.Or(batch.refusal, s.giveUpReason(dr, batch)); refusal != "" {
		s.backOffFromNode(dr.node, s.config.DrainDeadline.Duration)
		s.uncordon(dr, refusal)
		return
	}
	if dr.phase == phaseDrained {
		s.report(StateDrained, dr.node, dr.instruction, "")
		return
	}
	s.report(StateDraining, dr.node, dr.instruction, "")
	if !dr.actionInFlight {
		s.startNextAction(dr, batch, cordonsInFlight)
	}
}

// startNextAction starts the action that a drain needs next. A drain evicts the node's pods, and then confirms that the node is empty.
//
// The node also has to leave the load balancers. Normally the caller does that just before the last evictions (see Action.Last). The
// separate Exclude action is a fallback, in case the node is still in the load balancers after its last pod was evicted, or never had any
// pods.
func (s *step) startNextAction(dr *nodeDrain, batch evictionBatch, cordonsInFlight bool) {
	switch {
	case dr.needsLoadBalancerExclusion() && len(dr.runningPods()) == 0:
		if s.reachedOrRequeue(dr.retryAt) {
			s.startAction(dr, Action{Verb: Exclude})
		}
	case len(dr.pods) == 0:
		s.confirmEmpty(dr)
	case dr.phase == phaseEvicting:
		// The first eviction waits until the other nodes are cordoned. Otherwise the successor could be scheduled to one of those nodes,
		// and would be evicted again.
		isFirstEviction := dr.nextEvictionAt.IsZero()
		if isFirstEviction && cordonsInFlight {
			return
		}
		s.evictBatch(dr, batch)
	}
}

// evictBatch starts the next action for the pods of a batch. A drain first tries the evictions in a dry run, then detaches single replicas
// from their ReplicaSets, and finally evicts the pods. It starts nothing if all pods have to wait.
//
// The dry run covers all pods on the node. Otherwise the drain could evict some pods, and then get stuck at another pod's
// PodDisruptionBudget. A drain without the WholeNode brake skips these steps and evicts at once.
func (s *step) evictBatch(dr *nodeDrain, batch evictionBatch) {
	if batch.podAwaitingSuccessor != nil || batch.heldBackPod != nil {
		s.requeueAt(s.now.Add(s.config.EvictionRetry.Duration)) // poll, because Step is not called when a pod on another node becomes Ready
	}
	switch {
	case batch.isEmpty() || s.mustWaitForRetry(dr, batch):
		dr.dryRunPassed = nil // the result of the dry run would be outdated after the wait
	case !dr.instruction.Obeys(removal.WholeNode):
		s.startAction(dr, Action{Verb: EvictEach, Pods: batch.toEvict})
	case s.needsDryRun(dr, batch):
		pods := filter(dr.runningPods(), func(pod *corev1.Pod) bool { return !s.isExemptFromDryRun(dr, batch, pod) })
		s.startAction(dr, Action{Verb: DryRun, Pods: pods})
	case len(batch.toReleaseFromReplicaSet) > 0:
		s.releasePodsThatFit(dr, batch)
	default:
		s.evictPodsThatFit(dr, batch)
	}
}

// releasePodsThatFit detaches pods of a batch from their ReplicaSets. If none has a place yet, it goes on with the batch's evictions.
func (s *step) releasePodsThatFit(dr *nodeDrain, batch evictionBatch) {
	if slices.ContainsFunc(batch.toReleaseFromReplicaSet, eviction.NeedsAdmission) && !s.ensurePlaceCheck() {
		return
	}
	pods := s.selectReleases(dr, batch.toReleaseFromReplicaSet)
	switch {
	case len(pods) > 0:
		s.startAction(dr, Action{Verb: Release, Pods: pods})
	case len(batch.toEvict) > 0:
		s.evictPodsThatFit(dr, batch)
	default:
		s.postponeFitCheck(dr)
	}
}

// mustWaitForRetry reports whether the drain has to wait before it acts on the batch. If so, it schedules a step for the end of the wait.
//
// The drain waits after a failed eviction, and after a check found that no pod can move to another node yet. After a successful action, it
// waits only if the batch could send the same request again. So a pod whose successor has just become Ready is evicted at once.
func (s *step) mustWaitForRetry(dr *nodeDrain, batch evictionBatch) bool {
	repeatsEviction := slices.ContainsFunc(batch.toEvict, func(pod *corev1.Pod) bool { return s.evictions.wasAttempted(pod, s.now) })
	mayRepeatRequest := repeatsEviction || len(batch.toReleaseFromReplicaSet) > 0
	isRetry := dr.evictErr != nil || mayRepeatRequest
	if isRetry && !s.reachedOrRequeue(dr.nextEvictionAt) {
		return true
	}
	return !s.reachedOrRequeue(dr.nextFitCheckAt)
}

// needsDryRun reports whether the drain must try the evictions in a dry run first. It returns false if the latest dry run already covered
// all pods to evict.
//
// If the batch detaches a pod from its ReplicaSet, the dry run must have covered all running pods on the node. Otherwise a successor might
// be started for a drain that cannot finish.
func (s *step) needsDryRun(dr *nodeDrain, batch evictionBatch) bool {
	pods := batch.toEvict
	if len(batch.toReleaseFromReplicaSet) > 0 {
		pods = dr.runningPods()
	}
	return slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
		return !s.isExemptFromDryRun(dr, batch, pod) && !containsPod(dr.dryRunPassed, pod)
	})
}

// isExemptFromDryRun reports whether dry runs skip the pod. A pod is skipped if a dry run is certain to fail now, but a real eviction can
// succeed later.
func (s *step) isExemptFromDryRun(dr *nodeDrain, batch evictionBatch, pod *corev1.Pod) bool {
	if dr.isDeniedByWebhook(pod) || containsPod(batch.blockedByBudget, pod) {
		return true
	}
	// A PodDisruptionBudget with minAvailable 1 refuses the dry run until the successor is Ready.
	return batch.awaitsSuccessor(pod) && eviction.NeedsOnePod(s.workloads.cluster.BudgetOf(pod))
}

// evictPodsThatFit evicts the pods of a batch. If the Rollout brake applies, it evicts only the pods that fit on another node. If no pod
// can be evicted, it schedules the next attempt.
func (s *step) evictPodsThatFit(dr *nodeDrain, batch evictionBatch) {
	pods := batch.toEvict
	// If a webhook has denied a pod's eviction, that pod may never leave. Try it first and on its own, so that no other pod is evicted for
	// nothing.
	if i := slices.IndexFunc(pods, dr.isDeniedByWebhook); i >= 0 {
		pods = pods[i : i+1]
	}
	if dr.instruction.Obeys(removal.Rollout) {
		if !s.ensurePlaceCheck() {
			return
		}
		pods = s.podsThatFit(dr, pods)
	}
	if len(pods) == 0 {
		s.postponeFitCheck(dr)
		return
	}
	if dr.instruction.Obeys(removal.Failures) {
		s.workloads.addToEvictionSeries(pods)
	}
	s.workloads.recordLeavingTogether(dr, pods)
	s.startAction(dr, Action{Verb: EvictAll, Pods: pods, Witnesses: batch.witnesses})
}

// podsThatFit returns the pods that have a place on another node, and may leave now. Call ensurePlaceCheck first.
func (s *step) podsThatFit(dr *nodeDrain, pods []*corev1.Pod) []*corev1.Pod {
	pods, dr.noFitReason = s.placeCheck.admit(dr.node.Name, pods)
	// An eviction on this node is waiting for other drains to finish with their temporary taints. While those drains make progress, do
	// not treat this drain as stalled.
	if s.placeCheck.nodesWaitingForTaints.Has(dr.node.Name) {
		dr.lastProgressAt = timeutil.Latest(dr.lastProgressAt, s.steerer.lastProgressAt)
	}
	return pods
}

// ensurePlaceCheck prepares this step's check of whether pods fit on other nodes. Building the check is expensive, so it returns false if
// an earlier step built one too recently.
func (s *step) ensurePlaceCheck() bool {
	if s.placeCheck != nil {
		return true
	}
	if !s.reachedOrRequeue(s.nextPlaceCheckAt) {
		return false
	}
	s.placeCheck = newPlaceCheck(s)
	s.nextPlaceCheckAt = s.now.Add(s.placeCheck.rebuildInterval())
	return true
}

// postponeFitCheck schedules another check of whether the node's pods fit elsewhere. It is called when no pod could be evicted.
func (s *step) postponeFitCheck(dr *nodeDrain) {
	delay := s.config.EvictionRetry.Duration
	if dr.noFitReason == "" { // the pods fit elsewhere, and are only waiting for other pods to be bound
		delay = min(delay, replacementDelay)
	}
	dr.dryRunPassed = nil
	dr.nextFitCheckAt = s.now.Add(delay)
	s.requeueAt(dr.nextFitCheckAt)
}

// confirmEmpty starts the Confirm action, which asks the API server whether the node is really empty. It first waits until the volumes are
// detached, SettleTime has passed, and a pass has checked that no unschedulable pod needs the node.
func (s *step) confirmEmpty(dr *nodeDrain) {
	if s.mustWaitForDetach(dr) {
		s.requeueAt(s.now.Add(s.config.EvictionRetry.Duration))
		return
	}
	// A scheduler may still bind a pod to the node until SettleTime has passed.
	settlingSince := dr.startedAt
	if cordonedAt := reclaimTaint(dr.node).TimeAdded; cordonedAt != nil && cordonedAt.After(settlingSince) {
		settlingSince = cordonedAt.Time
	}
	if !s.reachedOrRequeue(settlingSince.Add(s.config.SettleTime.Duration)) || !s.reachedOrRequeue(dr.retryAt) {
		return
	}
	if s.hasUncheckedPendingPods {
		return // a pass first has to check whether the unschedulable pods need this node
	}
	s.startAction(dr, Action{Verb: Confirm})
}

// withdraw uncordons a node that the autoscaler no longer wants drained.
//
// An empty node may already have been reported as drained, so its machine may be terminating. Such a node stays cordoned for holdPeriod
// first. There is no wait if the feed lists the machine as upcoming, because the same host has then rejoined as a new machine.
func (s *step) withdraw(dr *nodeDrain) {
	if dr.withdrawnAt.IsZero() {
		dr.withdrawnAt = s.now
	}
	mayBeReportedDrained := dr.phase == phaseDrained || dr.phase == phaseInherited
	isUpcoming := s.feed.Upcoming[machineOf(dr.node)]
	mayBeTerminating := mayBeReportedDrained && len(dr.pods) == 0 && !isUpcoming
	if mayBeTerminating && !s.reachedOrRequeue(dr.withdrawnAt.Add(s.holdPeriod)) {
		return
	}
	s.uncordon(dr, "")
}

// uncordon starts an Uncordon action, unless the drain has to wait after a failed action. The refusal parameter says why the node cannot be
// drained. It is empty if the autoscaler no longer wants the drain.
func (s *step) uncordon(dr *nodeDrain, refusal string) {
	if s.reachedOrRequeue(dr.retryAt) {
		s.startAction(dr, Action{Verb: Uncordon, Refusal: refusal})
	} else if dr.listedInFeed {
		// The decision to uncordon is not stored. Schedule a pass, so that it can decide again after the wait.
		s.schedulePassIn(dr.retryAt.Sub(s.now))
	}
}

// startAction adds an action for a drain to the step's output, and records that the action is in flight. For an eviction, it also sets
// Action.Last, remembers the pods as evicted, and adds any SpreadAdvice.
func (s *step) startAction(dr *nodeDrain, action Action) {
	action.drain = dr
	action.Node = dr.node
	action.Instruction = dr.instruction
	if action.changesCordon() {
		dr.cordonInFlight = true
	} else {
		dr.actionInFlight = true
		dr.dryRunPassed = nil
	}
	if action.isEviction() {
		action.Last = dr.needsLoadBalancerExclusion() && s.areLastEvictions(dr, action.Pods)
		s.evictions.recordStart(action.Pods)
		s.addSpreadAdvice(dr, action.Pods)
	}
	s.out.Actions = append(s.out.Actions, &action)
}

// areLastEvictions reports whether evicting the pods is expected to leave no running pod on the node.
func (s *step) areLastEvictions(dr *nodeDrain, pods []*corev1.Pod) bool {
	if len(pods) != len(dr.runningPods()) {
		return false
	}
	return !slices.ContainsFunc(pods, dr.isDeniedByWebhook) && s.workloads.cluster.BudgetsAllow(pods)
}
