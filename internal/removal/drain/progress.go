package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// advance either gives up a drain, or reports its state and starts its next action. cordonsInFlight is true if other nodes may be about
// to be cordoned.
func (s *step) advance(dr *nodeDrain, cordonsInFlight bool) {
	var batch evictionBatch
	if dr.phase == phaseEvicting {
		s.recordDraining(dr.pods)
		batch = s.workloads.nextBatch(dr)
		s.reportPauses(dr, batch.paused)
	}
	if refusal := cmp.Or(batch.refusal, s.giveUpReason(dr, batch)); refusal != "" {
		s.refuseFor(dr.node, s.config.DrainDeadline.Duration)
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

// startNextAction starts the action that a drain needs next. A drain first evicts the pods, then excludes the node from the load balancers,
// and finally confirms that the node is empty.
func (s *step) startNextAction(dr *nodeDrain, batch evictionBatch, cordonsInFlight bool) {
	switch {
	case dr.needsExclusion() && len(dr.runningPods()) == 0:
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

// evictBatch starts the next action for the pods of a batch: a dry run, a release or an eviction.
//
// If the WholeNode brake applies, the evictions of all pods on the node have to pass a dry run first. Otherwise some pods could be evicted
// for nothing, because the PodDisruptionBudget of another pod blocks the drain.
func (s *step) evictBatch(dr *nodeDrain, batch evictionBatch) {
	if batch.waitingPod != nil || batch.heldPod != nil {
		s.requeueAt(s.now.Add(s.config.EvictionRetry.Duration)) // poll, because Step is not called when a pod on another node becomes Ready
	}
	switch {
	case batch.isEmpty() || s.mustWaitForRetry(dr, batch):
		dr.dryRunPassed = nil
	case !dr.instruction.Obeys(removal.WholeNode):
		s.startAction(dr, Action{Verb: EvictEach, Pods: batch.toEvict})
	case s.needsDryRun(dr, batch):
		pods := filter(dr.runningPods(), func(pod *corev1.Pod) bool { return !s.isExemptFromDryRun(dr, batch, pod) })
		s.startAction(dr, Action{Verb: DryRun, Pods: pods})
	case len(batch.toRelease) > 0:
		s.startAction(dr, Action{Verb: Release, Pods: batch.toRelease})
	default:
		s.evictPodsWithPlace(dr, batch)
	}
}

// mustWaitForRetry reports whether the drain has to wait before it acts on the batch.
//
// After a failed eviction, the drain always waits. After a successful eviction, it waits only if the batch may repeat a request. So a pod
// whose successor has just become Ready is evicted at once.
func (s *step) mustWaitForRetry(dr *nodeDrain, batch evictionBatch) bool {
	repeatsEviction := slices.ContainsFunc(batch.toEvict, func(pod *corev1.Pod) bool { return s.evictions.wasAttempted(pod, s.now) })
	mayRepeatRequest := repeatsEviction || len(batch.toRelease) > 0
	pauseApplies := dr.evictErr != nil || mayRepeatRequest
	if pauseApplies && !s.reachedOrRequeue(dr.nextEvictionAt) {
		return true
	}
	return !s.reachedOrRequeue(dr.nextPlaceSearchAt)
}

// needsDryRun reports whether a pod that the batch evicts has not passed a dry run yet. If the batch releases a pod, needsDryRun checks
// all running pods of the node instead.
func (s *step) needsDryRun(dr *nodeDrain, batch evictionBatch) bool {
	pods := batch.toEvict
	if len(batch.toRelease) > 0 {
		pods = dr.runningPods()
	}
	return slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
		return !s.isExemptFromDryRun(dr, batch, pod) && !containsPod(dr.dryRunPassed, pod)
	})
}

// isExemptFromDryRun reports whether dry runs leave out the pod. They leave out a pod whose dry run is known to fail now, but whose
// eviction can succeed later.
func (s *step) isExemptFromDryRun(dr *nodeDrain, batch evictionBatch, pod *corev1.Pod) bool {
	if dr.isDeniedByWebhook(pod) || containsPod(batch.blockedByBudget, pod) {
		return true
	}
	// A PodDisruptionBudget with minAvailable 1 refuses the dry run until the successor is Ready.
	return batch.awaitsSuccessor(pod) && eviction.NeedsOnePod(s.workloads.cluster.BudgetOf(pod))
}

// evictPodsWithPlace evicts the pods of a batch. If the Rollout brake applies, it evicts only the pods that have a place on another node.
func (s *step) evictPodsWithPlace(dr *nodeDrain, batch evictionBatch) {
	pods := batch.toEvict
	// If a webhook has denied the eviction of a pod, evict only that pod for now, because it may never leave.
	if i := slices.IndexFunc(pods, dr.isDeniedByWebhook); i >= 0 {
		pods = pods[i : i+1]
	}
	if dr.instruction.Obeys(removal.Rollout) {
		if !s.ensurePlaceCheck() {
			return
		}
		pods, dr.noPlaceReason = s.placeCheck.admit(dr.node.Name, pods)
		s.workloads.addToEvictionSeries(pods)
		// Drains take turns to steer their pods. While this drain waits for its turn, the progress of other drains counts as its own.
		if s.placeCheck.waitingToSteer.Has(dr.node.Name) {
			dr.lastProgressAt = timeutil.Latest(dr.lastProgressAt, s.steerer.lastProgressAt)
		}
	}
	if len(pods) == 0 {
		s.postponePlaceSearch(dr)
		return
	}
	s.startAction(dr, Action{Verb: EvictAll, Pods: pods, Witnesses: batch.witnesses})
}

// ensurePlaceCheck builds s.placeCheck if this step has none yet. It returns false if it is too early to build a new placeCheck.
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

// postponePlaceSearch schedules the next search for places, after a search has allowed no eviction.
func (s *step) postponePlaceSearch(dr *nodeDrain) {
	pause := s.config.EvictionRetry.Duration
	if dr.noPlaceReason == "" { // the pods have places, and only wait for other pods that are about to be bound
		pause = min(pause, replacementDelay)
	}
	dr.dryRunPassed = nil
	dr.nextPlaceSearchAt = s.now.Add(pause)
	s.requeueAt(dr.nextPlaceSearchAt)
}

// confirmEmpty starts the Confirm action for a node that appears to be empty, as soon as nothing else has to be waited for.
func (s *step) confirmEmpty(dr *nodeDrain) {
	if s.waitsForDetach(dr) {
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
	if s.hasUncheckedPods {
		return // a pass first has to check whether the unschedulable pods need this node
	}
	s.startAction(dr, Action{Verb: Confirm})
}

// withdraw uncordons a node that its instruction no longer lists.
//
// If the node may have been reported as drained, its machine may be terminating. Such a node stays cordoned for the hold period first.
// The exception is a node whose machine is upcoming, because the same host has then come back as a new machine.
func (s *step) withdraw(dr *nodeDrain) {
	if dr.withdrawnAt.IsZero() {
		dr.withdrawnAt = s.now
	}
	mayBeReportedDrained := dr.phase == phaseDrained || dr.phase == phaseInherited
	isUpcoming := s.feed.Upcoming[machineOf(dr.node)]
	mayBeTerminating := mayBeReportedDrained && len(dr.pods) == 0 && !isUpcoming
	if mayBeTerminating && !s.reachedOrRequeue(dr.withdrawnAt.Add(s.hold)) {
		return
	}
	s.uncordon(dr, "")
}

// uncordon starts an Uncordon action, unless the drain has to wait after a failed action. refusal says why the node cannot be drained.
// It is empty if the autoscaler no longer wants the drain.
func (s *step) uncordon(dr *nodeDrain, refusal string) {
	if s.reachedOrRequeue(dr.retryAt) {
		s.startAction(dr, Action{Verb: Uncordon, Refusal: refusal})
	} else if dr.listed {
		// If a pass has decided to uncordon the node, only another pass can repeat that decision.
		s.schedulePassIn(dr.retryAt.Sub(s.now))
	}
}

// startAction adds an action for a drain to the step's output, and records that the action is in flight.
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
		action.Last = dr.needsExclusion() && s.areLastEvictions(dr, action.Pods)
		s.evictions.recordStart(action.Pods)
		s.addSpreadAdvice(dr, action.Pods)
	}
	s.out.Actions = append(s.out.Actions, &action)
}

// areLastEvictions reports whether the pods are all running pods of the node, and all of their evictions are expected to succeed.
func (s *step) areLastEvictions(dr *nodeDrain, pods []*corev1.Pod) bool {
	if len(pods) != len(dr.runningPods()) {
		return false
	}
	return !slices.ContainsFunc(pods, dr.isDeniedByWebhook) && s.workloads.cluster.BudgetsAllow(pods)
}
