package drain

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/drover-sh/drover/internal/removal"
)

// phase is how far the drain of a node is. A node without pods goes from cordoned to drained.
type phase int

const (
	// found: an earlier Drainer has tainted the node, and may have reported it as drained.
	found phase = iota
	// cordoned: no pass has examined the node's pods since the cordon.
	cordoned
	// queued: the node waits for other drains to end.
	queued
	// evicting: the node's pods are evicted, or are terminating.
	evicting
	// drained: the node is reported as drained, so its machine may be terminated at any time.
	drained
)

// drain is the state of one node.
type drain struct {
	phase phase
	node  *corev1.Node
	// pods are those that still have to leave.
	pods []*corev1.Pod
	// instruction is the last one that listed the node. listed: it still does.
	instruction *Instruction
	listed      bool

	// write is the Cordon or Uncordon that has no result yet. busy: another action has none.
	write *Action
	busy  bool
	// allowed are the pods whose dry run has just succeeded.
	allowed []*corev1.Pod
	// forbidden is why an admission policy has rejected the last eviction.
	forbidden error

	startedAt   time.Time // when the phase became evicting
	withdrawnAt time.Time // since when the node is not listed
	evictAt     time.Time // no eviction before
	retryAt     time.Time // no Uncordon or Confirm before
}

// update takes the node's current state. instruction is nil if none lists the node.
func (dr *drain) update(node *corev1.Node, pods []*corev1.Pod, instruction *Instruction) {
	dr.node, dr.pods, dr.listed = node, pods, instruction != nil
	if !dr.listed {
		return
	}
	dr.instruction, dr.withdrawnAt = instruction, time.Time{}
	if dr.phase == found || dr.phase == drained && len(pods) > 0 {
		dr.phase = cordoned
	}
}

// start enters the phase evicting, unless the drain is in it.
func (dr *drain) start(now time.Time) {
	if dr.phase != evicting {
		dr.phase, dr.startedAt = evicting, now
	}
}

// running returns the pods that are not terminating yet.
func (dr *drain) running() []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(dr.pods), terminating)
}

// reversible reports whether the node is being drained, and can still return to service.
func (dr *drain) reversible() bool { return dr.listed && dr.phase != drained && dr.write == nil }

// advance takes the next step for a node that its instruction lists. cordoning: other nodes are being cordoned.
func (s *step) advance(dr *drain, cordoning bool) {
	if refusal := s.obstacle(dr); refusal != "" {
		s.refusedUntil[dr.node.Name] = s.now.Add(s.config.DrainDeadline.Duration)
		s.uncordon(dr, refusal)
		return
	}
	if dr.phase == drained {
		s.report(StateDrained, dr.node, dr.instruction, "")
		return
	}
	s.report(StateDraining, dr.node, dr.instruction, "")
	switch {
	case dr.busy:
	case len(dr.pods) == 0:
		s.confirm(dr)
	case dr.phase != evicting:
	case cordoning && dr.evictAt.IsZero():
		// The first eviction waits, or the pod could be scheduled to one of those nodes and be evicted again.
	default:
		s.evict(dr)
	}
}

// obstacle returns why the drain has to be given up; empty if it goes on.
func (s *step) obstacle(dr *drain) string {
	if dr.instruction.Obeys(removal.Protection) {
		// Such a pod was bound, or annotated, after the node was chosen.
		for _, pod := range dr.pods {
			if reason := UnmovableReason(pod, s.now); reason != "" && !terminating(pod) {
				return fmt.Sprintf("pod %s/%s %s", pod.Namespace, pod.Name, reason)
			}
		}
	}
	if dr.phase != evicting || len(dr.pods) == 0 || !dr.instruction.Obeys(removal.WholeNode) {
		return ""
	}
	if dr.forbidden != nil {
		return dr.forbidden.Error()
	}
	if deadline := s.config.DrainDeadline.Duration; s.reached(dr.startedAt.Add(deadline)) {
		return fmt.Sprintf("%d pods did not leave within %s, among them %s/%s: a PodDisruptionBudget or a finalizer holds them",
			len(dr.pods), deadline, dr.pods[0].Namespace, dr.pods[0].Name)
	}
	return ""
}

// evict evicts the pods that are not terminating yet. With the brake WholeNode, a dry run has to allow all evictions first. Otherwise
// pods would be evicted although the PodDisruptionBudget of another pod blocks the drain.
func (s *step) evict(dr *drain) {
	pods := dr.running()
	switch {
	case len(pods) == 0 || !s.reached(dr.evictAt):
	case !dr.instruction.Obeys(removal.WholeNode):
		s.act(dr, Action{Verb: EvictEach, Pods: pods})
	case len(dr.allowed) == 0:
		s.act(dr, Action{Verb: DryRun, Pods: pods})
	default:
		s.act(dr, Action{Verb: EvictAll, Pods: dr.allowed})
	}
}

// confirm checks that a node is empty, after it was cordoned for SettleTime: until then a scheduler may still bind a pod to it. Pods that
// have become unschedulable are checked first, as they may need the node.
func (s *step) confirm(dr *drain) {
	since := dr.startedAt
	if added := ReclaimTaint(dr.node).TimeAdded; added != nil && added.After(since) {
		since = added.Time
	}
	if s.reached(since.Add(s.config.SettleTime.Duration)) && s.reached(dr.retryAt) && !s.unchecked {
		s.act(dr, Action{Verb: Confirm})
	}
}

// withdraw uncordons a node that its instruction does not list. If the node may have been reported as drained, it is held for a while,
// as its machine may be terminating.
func (s *step) withdraw(dr *drain) {
	if dr.withdrawnAt.IsZero() {
		dr.withdrawnAt = s.now
	}
	held := len(dr.pods) == 0 && (dr.phase == drained || dr.phase == found)
	if !held || s.reached(dr.withdrawnAt.Add(s.hold)) {
		s.uncordon(dr, "")
	}
}

func (s *step) uncordon(dr *drain, refusal string) {
	if s.reached(dr.retryAt) {
		s.act(dr, Action{Verb: Uncordon, Refusal: refusal})
	}
}

func (s *step) act(dr *drain, a Action) {
	a.drain, a.Node, a.Instruction = dr, dr.node, dr.instruction
	if a.Verb == Cordon || a.Verb == Uncordon {
		dr.write = &a
	} else {
		dr.busy, dr.allowed = true, nil
	}
	s.out.Actions = append(s.out.Actions, a)
}

// finish takes the result of an action.
func (s *step) finish(r Result) {
	dr := r.drain
	if s.drains[r.Node.Name] != dr {
		return // the drain has ended in the meantime
	}
	pause := s.config.EvictionRetry.Duration
	if apierrors.IsConflict(r.Err) || errors.Is(r.Err, ErrNotEmpty) {
		pause = shortPause
	}
	if r.Verb == Cordon || r.Verb == Uncordon {
		s.finishWrite(r, pause)
		return
	}
	dr.busy = false
	switch {
	case r.Verb == Confirm && r.Err != nil:
		dr.retryAt = s.now.Add(pause)
	case r.Verb == Confirm:
		dr.phase = drained
		s.passIn(0) // to start the next drain
	case r.Verb == DryRun && r.Err == nil:
		dr.allowed = r.Pods
	case apierrors.IsForbidden(r.Err):
		dr.forbidden = r.Err // the pod or the admission policy is newer than the choice of the node
		fallthrough
	default:
		// Also after a success, as the view may not show yet that the pods are terminating.
		dr.evictAt = s.now.Add(pause)
	}
}

// finishWrite takes the result of Cordon or Uncordon. A write that has failed is not repeated, but decided again after the pause.
func (s *step) finishWrite(r Result, pause time.Duration) {
	dr, name := r.drain, r.Node.Name
	dr.write = nil
	if r.Err == nil {
		pause = 0
	}
	s.passIn(pause)
	switch {
	case r.Verb == Uncordon && r.Err != nil:
		dr.retryAt = s.now.Add(pause)
	case r.Verb == Uncordon:
		delete(s.drains, name)
		if r.Refusal != "" {
			// The instruction lists the node until the autoscaler has the report.
			s.refuse(r.Action, r.Refusal, s.config.RetryPeriod.Duration)
		}
	case r.Err != nil:
		delete(s.drains, name)
		if apierrors.IsForbidden(r.Err) {
			s.refuse(r.Action, r.Err.Error(), s.config.DrainDeadline.Duration)
		}
	}
}

// refuse reports the node of an action as kept, and does not choose it for at least the period.
func (s *step) refuse(a Action, refusal string, period time.Duration) {
	if until := s.now.Add(period); until.After(s.refusedUntil[a.Node.Name]) {
		s.refusedUntil[a.Node.Name] = until
	}
	s.report(StateKept, a.Node, a.Instruction, refusal)
}
