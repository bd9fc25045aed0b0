package drain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/eviction"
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
	// gone are pods that have left, and whose successors may not exist yet.
	gone []*corev1.Pod
	// instruction is the last one that listed the node. listed: it still does.
	instruction *Instruction
	listed      bool

	// writing: a Cordon or an Uncordon has no result yet. busy: another action has none.
	writing, busy bool
	// allowed are the pods whose dry run has just succeeded.
	allowed  []*corev1.Pod
	evictErr error // of the last eviction, dry run or release
	// podErrs has the pods with an ErrWebhook or an ErrNoSurge.
	podErrs map[types.UID]error
	widths  widths
	// placeless is why a pod had no place at the last attempt.
	placeless string
	// returned are the pods that were created during the evictions, and got the node in spite of its cordon.
	returned sets.Set[types.UID]
	// exclusions counts the results of Exclude.
	exclusions int
	// aloneSince has the pods that wait for their controller to create a second pod, with the start of the wait.
	aloneSince map[types.UID]time.Time
	// pausedSince has the current pauses, and announced those that were reported.
	pausedSince map[Pause]time.Time
	announced   []Pause

	startedAt      time.Time // when the phase became evicting
	advancedAt     time.Time // the same, or when a pod last left the node
	detachingSince time.Time // since when the empty node waits for its volumes
	placeAt        time.Time // no search for places before
	withdrawnAt    time.Time // since when the node is not listed
	evictAt        time.Time // no eviction before
	retryAt        time.Time // no Uncordon or Confirm before
}

// update takes the node's current state.
func (dr *drain) update(node *corev1.Node, pods []*corev1.Pod, instructions []*Instruction, now time.Time) {
	if len(pods) < len(dr.pods) {
		dr.advancedAt = now
		remains := func(pod *corev1.Pod) bool { return slices.ContainsFunc(pods, same(pod)) }
		dr.gone = append(dr.gone, slices.DeleteFunc(slices.Clone(dr.pods), remains)...)
	}
	at := slices.IndexFunc(instructions, func(i *Instruction) bool { return i.ID == dr.instruction.ID && i.Lists(machineOf(node)) })
	dr.node = node
	dr.pods = pods
	dr.listed = at >= 0
	if !dr.listed {
		return
	}
	dr.instruction = instructions[at]
	dr.withdrawnAt = time.Time{}
	if dr.phase == found || (dr.phase == drained && len(pods) > 0) {
		dr.phase = cordoned
	}
}

// start enters the phase evicting, unless the drain is in it.
func (dr *drain) start(now time.Time) {
	if dr.phase != evicting {
		dr.phase = evicting
		dr.widths = widths{}
		dr.returned = sets.New[types.UID]()
		dr.startedAt = now
		dr.advancedAt = now
	}
}

// maxReturns is how many pods may return to a node before its drain is given up. A few do by chance.
const maxReturns = 10

// keepsReturning returns a pod that tolerates the cordon, if the successors of evicted pods have come back too often.
func (dr *drain) keepsReturning() *corev1.Pod {
	for _, pod := range dr.pods {
		if !pod.CreationTimestamp.After(dr.startedAt) {
			continue
		}
		dr.returned.Insert(pod.UID)
		if dr.returned.Len() > maxReturns {
			return pod
		}
	}
	return nil
}

// running returns the pods that are not terminating yet.
func (dr *drain) running() []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(dr.pods), terminating)
}

// unsucceeded reports whether a released pod has waited in vain for its ReplicaSet to create a successor.
func (dr *drain) unsucceeded(pod *corev1.Pod, now time.Time) bool {
	since, alone := dr.aloneSince[pod.UID]
	return alone && now.Sub(since) >= createdWithin
}

// reversible reports whether the node is being drained, and can still return to service.
func (dr *drain) reversible() bool { return dr.listed && dr.phase != drained && !dr.writing }

// maxExclusions bounds the attempts of Exclude: a policy that forbids the label must not keep the node.
const maxExclusions = 3

// inBalancers reports whether the node still has to leave the load balancers. It does so before its last evictions, or else after them.
// While a pod stays there, they may have to reach it through the node.
func (dr *drain) inBalancers() bool {
	return dr.exclusions < maxExclusions && !metav1.HasLabel(dr.node.ObjectMeta, corev1.LabelNodeExcludeBalancers)
}

// endsWith reports whether no pod will be left running after an attempt to evict these.
func (s *step) endsWith(dr *drain, pods []*corev1.Pod) bool {
	return len(pods) == len(dr.running()) && !slices.ContainsFunc(pods, dr.hooked) && s.workloads.cluster.BudgetsAllow(pods)
}

// hooked reports whether a webhook has denied the pod's eviction.
func (dr *drain) hooked(pod *corev1.Pod) bool { return errors.Is(dr.podErrs[pod.UID], ErrWebhook) }

// advance takes the next step for a node that its instruction lists. writing: other nodes may be about to be cordoned.
func (s *step) advance(dr *drain, writing bool) {
	var next turn
	if dr.phase == evicting {
		s.remember(dr.pods, false)
		next = s.workloads.turnOf(dr)
		s.announce(dr, next.paused)
	}
	if refusal := cmp.Or(next.refusal, s.obstacle(dr, next)); refusal != "" {
		s.refuse(dr.node, s.config.DrainDeadline.Duration)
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
	case dr.inBalancers() && len(dr.running()) == 0:
		if s.reached(dr.retryAt) {
			s.act(dr, Action{Verb: Exclude})
		}
	case len(dr.pods) == 0:
		s.confirm(dr)
	case dr.phase != evicting:
	case writing && dr.evictAt.IsZero():
		// The first eviction waits, or the pod could be scheduled to one of those nodes and be evicted again.
	default:
		s.evict(dr, next)
	}
}

// obstacle returns why the drain has to be given up; empty if it goes on.
func (s *step) obstacle(dr *drain, next turn) string {
	if dr.instruction.Obeys(removal.Protection) {
		// Such a pod was bound, or annotated, after the node was chosen.
		for _, pod := range dr.pods {
			if reason := UnmovableReason(pod, s.now); reason != "" && !terminating(pod) {
				return fmt.Sprintf("pod %s/%s %s", pod.Namespace, pod.Name, reason)
			}
		}
		if reason := s.lateChoice(dr); reason != "" {
			return reason
		}
	}
	if reason := s.workloads.stays(dr.instruction, dr.pods, true); reason != "" {
		return reason
	}
	if dr.phase != evicting || len(dr.pods) == 0 || !dr.instruction.Obeys(removal.WholeNode) {
		return ""
	}
	if pod := dr.keepsReturning(); pod != nil {
		return fmt.Sprintf("pods like %s tolerate the cordon, and keep returning to the node", nameOf(pod))
	}
	if apierrors.IsForbidden(dr.evictErr) {
		return dr.evictErr.Error() // the pod or the admission policy is newer than the choice of the node
	}
	switch deadline := s.config.DrainDeadline.Duration; {
	case !s.workloads.stalled(dr):
		return ""
	case dr.placeless != "":
		return dr.placeless
	case errors.Is(dr.evictErr, ErrWebhook):
		return dr.evictErr.Error()
	case next.waits != nil && dr.evictErr == nil:
		return fmt.Sprintf("pod %s is the last Ready pod of its workload, and no successor became Ready within %s", nameOf(next.waits),
			s.now.Sub(dr.advancedAt).Truncate(deadline))
	case len(next.paused) > 0 && dr.evictErr == nil:
		return next.paused[0].String()
	case next.held != nil && dr.evictErr == nil:
		return fmt.Sprintf("the workload of pod %s has had too few available pods for %s", nameOf(next.held), deadline)
	case !capacity.IsReady(dr.node) && len(dr.running()) == 0:
		return fmt.Sprintf("%d pods did not leave within %s, among them %s: the node is not Ready", len(dr.pods), deadline, nameOf(dr.pods[0]))
	default:
		return fmt.Sprintf("%d pods did not leave within %s, among them %s: a PodDisruptionBudget or a finalizer holds them",
			len(dr.pods), deadline, nameOf(dr.pods[0]))
	}
}

// evict evicts or releases the pods whose turn it is. With the brake WholeNode, a dry run has to allow the evictions of all pods first.
// Otherwise pods would be evicted although the PodDisruptionBudget of another pod blocks the drain.
func (s *step) evict(dr *drain, next turn) {
	if next.waits != nil || next.held != nil {
		s.reached(s.now.Add(s.config.EvictionRetry.Duration)) // Step is not called when a pod on another node becomes Ready
	}
	// A budget that needs one pod refuses the dry run until the successor is Ready.
	exempt := func(pod *corev1.Pod) bool {
		if dr.hooked(pod) || slices.ContainsFunc(next.blocked, same(pod)) {
			return true
		}
		return next.awaitsSuccessor(pod) && eviction.NeedsOnePod(s.workloads.cluster.BudgetOf(pod))
	}
	untried := func(pod *corev1.Pod) bool { return !exempt(pod) && !slices.ContainsFunc(dr.allowed, same(pod)) }
	due := next.evict
	if len(next.release) > 0 {
		due = dr.running()
	}
	// After a success, only the same request has to wait: a pod whose successor is Ready does not.
	repeats := dr.evictErr != nil || len(next.release) > 0 ||
		slices.ContainsFunc(next.evict, func(pod *corev1.Pod) bool { return s.leaving.has(pod, s.now) })
	switch {
	case len(next.evict)+len(next.release) == 0 || (repeats && !s.reached(dr.evictAt)) || !s.reached(dr.placeAt):
		dr.allowed = nil
	case !dr.instruction.Obeys(removal.WholeNode):
		s.act(dr, Action{Verb: EvictEach, Pods: next.evict})
	case slices.ContainsFunc(due, untried):
		s.act(dr, Action{Verb: DryRun, Pods: slices.DeleteFunc(dr.running(), exempt)})
	case len(next.release) > 0:
		s.act(dr, Action{Verb: Release, Pods: next.release})
	default:
		s.evictPlaced(dr, next)
	}
}

// evictPlaced evicts the pods of a turn that have a place. One that a webhook holds goes first and alone, as it may never leave.
func (s *step) evictPlaced(dr *drain, next turn) {
	pods := next.evict
	if i := slices.IndexFunc(pods, dr.hooked); i >= 0 {
		pods = pods[i : i+1]
	}
	if dr.instruction.Obeys(removal.Rollout) {
		if s.places == nil {
			if !s.reached(s.nextPlaces) {
				return
			}
			s.places = newPlaces(s)
			s.nextPlaces = s.now.Add(s.places.pause())
		}
		pods, dr.placeless = s.places.admit(dr.node.Name, pods)
		s.workloads.expectSuccessors(pods)
		if s.places.queued.Has(dr.node.Name) { // drains take turns
			dr.advancedAt = timeutil.Latest(dr.advancedAt, s.steerer.advancedAt)
		}
	}
	if len(pods) > 0 {
		s.act(dr, Action{Verb: EvictAll, Pods: pods, Witnesses: next.witnesses})
		return
	}
	pause := s.config.EvictionRetry.Duration
	if dr.placeless == "" { // other pods are about to be bound
		pause = min(pause, replacedAfter)
	}
	dr.allowed = nil
	dr.placeAt = s.now.Add(pause)
	s.reached(dr.placeAt)
}

// confirm checks that a node is empty, after it was cordoned for SettleTime: until then a scheduler may still bind a pod to it. Pods that
// have become unschedulable are checked first, as they may need the node.
func (s *step) confirm(dr *drain) {
	since := dr.startedAt
	if added := reclaimTaint(dr.node).TimeAdded; added != nil && added.After(since) {
		since = added.Time
	}
	if s.workloads.detaching(dr) {
		s.reached(s.now.Add(s.config.EvictionRetry.Duration))
		return
	}
	if s.reached(since.Add(s.config.SettleTime.Duration)) && s.reached(dr.retryAt) && !s.unchecked {
		s.act(dr, Action{Verb: Confirm})
	}
}

// withdraw uncordons a node that its instruction does not list. If the node may have been reported as drained, it is held for a while,
// as its machine may be terminating. That is not so if its host has returned as a new machine.
func (s *step) withdraw(dr *drain) {
	if dr.withdrawnAt.IsZero() {
		dr.withdrawnAt = s.now
	}
	held := len(dr.pods) == 0 && (dr.phase == drained || dr.phase == found) && !s.feed.Upcoming[machineOf(dr.node)]
	if !held || s.reached(dr.withdrawnAt.Add(s.hold)) {
		s.uncordon(dr, "")
	}
}

func (s *step) uncordon(dr *drain, refusal string) {
	if s.reached(dr.retryAt) {
		s.act(dr, Action{Verb: Uncordon, Refusal: refusal})
	} else if dr.listed {
		s.passIn(dr.retryAt.Sub(s.now)) // the decision may be that of a pass, which has to make it again
	}
}

func (s *step) act(dr *drain, a Action) {
	a.drain = dr
	a.Node = dr.node
	a.Instruction = dr.instruction
	if a.Verb == Cordon || a.Verb == Uncordon {
		dr.writing = true
	} else {
		dr.busy = true
		dr.allowed = nil
	}
	if a.Verb == EvictAll || a.Verb == EvictEach {
		a.Last = dr.inBalancers() && s.endsWith(dr, a.Pods)
		s.leaving.begin(a.Pods)
		s.advise(dr, a.Pods)
	}
	s.out.Actions = append(s.out.Actions, &a)
}

// finish takes the result of an action. One that has failed is not repeated, but decided again after a pause.
func (s *step) finish(a *Action) {
	switch a.Verb {
	case Restore, Discard:
		s.restorer.finish(a, s.now.Add(s.config.EvictionRetry.Duration))
		return
	case Steer, Unsteer:
		s.steerer.finish(s, a)
		return
	case Close, Reopen:
		s.closer.finish(a, s.now.Add(s.config.EvictionRetry.Duration))
		return
	case EvictAll, EvictEach:
		s.leaving.end(a.Pods, a.Err, s.now)
		s.remember(a.Pods, a.Err == nil)
	}
	dr := a.drain
	if s.drains[a.Node.Name] != dr {
		return // the drain has ended in the meantime
	}
	pause := s.config.EvictionRetry.Duration
	if apierrors.IsConflict(a.Err) || errors.Is(a.Err, ErrNotEmpty) {
		pause = shortPause
	}
	if a.Verb == Cordon || a.Verb == Uncordon {
		s.finishWrite(a, pause)
		return
	}
	dr.busy = false
	var ofPod PodError
	switch {
	case a.Verb != EvictAll && a.Verb != EvictEach && errors.As(a.Err, &ofPod):
		if dr.podErrs == nil {
			dr.podErrs = map[types.UID]error{}
		}
		dr.podErrs[ofPod.Pod] = errors.Join(dr.podErrs[ofPod.Pod], ofPod)
	case a.Verb == Exclude && a.Err == nil:
		dr.exclusions = maxExclusions
	case a.Verb == Exclude:
		dr.exclusions++
		dr.retryAt = s.now.Add(pause)
	case a.Verb == Confirm && a.Err != nil:
		dr.retryAt = s.now.Add(pause)
	case a.Verb == Confirm:
		dr.phase = drained
		s.passIn(0) // to start the next drain
	case a.Verb == DryRun && a.Err == nil:
		dr.allowed = a.Pods
	default:
		// The pause also follows a success, as the view may not show yet that the pods are terminating.
		dr.evictAt = s.now.Add(pause)
		dr.evictErr = a.Err
	}
}

func (s *step) finishWrite(a *Action, pause time.Duration) {
	if a.Err == nil {
		pause = 0
	}
	s.passIn(pause)
	a.drain.writing = false
	a.drain.retryAt = s.now.Add(pause)
	if tainted := (a.Verb == Cordon) == (a.Err == nil); !tainted {
		delete(s.drains, a.Node.Name)
	}
	switch {
	case a.Verb == Uncordon && a.Err == nil && a.Refusal != "":
		s.refuse(a.Node, s.config.RetryPeriod.Duration) // the instruction lists the node until the autoscaler has the report
		s.report(StateKept, a.Node, a.Instruction, a.Refusal)
	case a.Verb == Cordon && apierrors.IsForbidden(a.Err):
		s.refuse(a.Node, s.config.DrainDeadline.Duration)
		s.report(StateKept, a.Node, a.Instruction, a.Err.Error())
	}
}

// refuse prevents that the node is chosen, for at least the period.
func (s *step) refuse(node *corev1.Node, period time.Duration) {
	if until := s.now.Add(period); until.After(s.refusedUntil[node.Name]) {
		s.refusedUntil[node.Name] = until
	}
}
