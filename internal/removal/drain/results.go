package drain

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func (a *Action) changesCordon() bool { return a.Verb == Cordon || a.Verb == Uncordon }

func (a *Action) isEviction() bool { return a.Verb == EvictAll || a.Verb == EvictEach }

// handleResult records the result of an action. The Drainer does not simply repeat a failed action. It waits, and then decides again.
func (s *step) handleResult(action *Action) {
	retryAt := s.now.Add(s.config.EvictionRetry.Duration)
	switch action.Verb {
	case Restore, Discard:
		s.restorer.handleResult(action, retryAt)
	case Steer, Unsteer:
		s.steerer.handleResult(s, action)
	case Close, Reopen:
		s.closer.handleResult(action, retryAt)
	default:
		s.handleDrainResult(action)
	}
}

// handleDrainResult records the result of an action that belongs to a drain.
func (s *step) handleDrainResult(action *Action) {
	if action.isEviction() {
		s.evictions.recordResult(action.Pods, action.Err, s.now)
		s.recordDraining(action.Pods)
		if action.Err == nil {
			s.recordEvicted(action.Pods)
		}
	}
	if s.drains[action.Node.Name] != action.drain {
		return // the drain has ended in the meantime
	}
	retryDelay := s.config.EvictionRetry.Duration
	viewWasStale := apierrors.IsConflict(action.Err) || errors.Is(action.Err, ErrNotEmpty)
	if viewWasStale {
		retryDelay = shortDelay
	}
	if action.changesCordon() {
		s.handleCordonResult(action, retryDelay)
	} else {
		s.handleProgressResult(action, retryDelay)
	}
}

// handleProgressResult records the result of a drain's action other than Cordon and Uncordon. retryDelay is how long the drain waits before
// it tries the same kind of action again.
func (s *step) handleProgressResult(action *Action, retryDelay time.Duration) {
	dr := action.drain
	dr.actionInFlight = false
	var podErr PodError
	if !action.isEviction() && errors.As(action.Err, &podErr) {
		// A dry run, or detaching a pod from its ReplicaSet, has failed for one pod. The next batch handles that pod differently, so the
		// drain need not wait.
		dr.addPodError(podErr)
		return
	}
	succeeded := action.Err == nil
	switch {
	case action.Verb == Exclude && succeeded:
		dr.excludeSucceeded = true
	case action.Verb == Exclude:
		dr.failedExcludeAttempts++
		dr.retryAt = s.now.Add(retryDelay)
	case action.Verb == Confirm && succeeded:
		dr.phase = phaseDrained
		s.schedulePassIn(0) // the pass starts the next drain
	case action.Verb == Confirm:
		dr.retryAt = s.now.Add(retryDelay)
	case action.Verb == DryRun && succeeded:
		dr.dryRunPassed = action.Pods
	default:
		// The action was an eviction, the detaching of pods (Release), or a failed dry run. The delay also applies after a success, because
		// the view may not show the change yet.
		dr.nextEvictionAt = s.now.Add(retryDelay)
		dr.evictErr = action.Err
	}
}

// handleCordonResult records the result of cordoning or uncordoning a node, and schedules a pass. After a failure, the pass and the next
// attempt wait for retryDelay.
//
// The drain ends if the node is not cordoned afterwards. If the node could not be drained, the autoscaler gets a StateKept report.
func (s *step) handleCordonResult(action *Action, retryDelay time.Duration) {
	var delay time.Duration
	if action.Err != nil {
		delay = retryDelay
	}
	s.schedulePassIn(delay)
	action.drain.cordonInFlight = false
	action.drain.retryAt = s.now.Add(delay)

	cordonFailed := action.Verb == Cordon && action.Err != nil
	uncordoned := action.Verb == Uncordon && action.Err == nil
	if cordonFailed || uncordoned {
		delete(s.drains, action.Node.Name)
	}
	if uncordoned && action.Refusal != "" {
		// The instruction still lists the node until the autoscaler has received the report, so do not choose the node again at once.
		s.backOffFromNode(action.Node, s.config.RetryPeriod.Duration)
		s.report(StateKept, action.Node, action.Instruction, action.Refusal)
	}
	if cordonFailed && apierrors.IsForbidden(action.Err) {
		s.backOffFromNode(action.Node, s.config.DrainDeadline.Duration)
		s.report(StateKept, action.Node, action.Instruction, action.Err.Error())
	}
}

// backOffFromNode keeps the node from being chosen for a drain for at least the given period.
func (s *step) backOffFromNode(node *corev1.Node, period time.Duration) {
	if until := s.now.Add(period); until.After(s.backoffUntil[node.Name]) {
		s.backoffUntil[node.Name] = until
	}
}
