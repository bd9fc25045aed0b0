package drain

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// steeringForbiddenBackoff is how long the Drainer steers no pod after the API server has rejected a steering taint.
const steeringForbiddenBackoff = 10 * time.Minute

// steerer keeps successors away from nodes where they would narrow their workloads. It taints these nodes before a pod's eviction, and
// removes the taints when the successor has a node.
//
// A bad node for one pod may be the only good node for another pod. Such pods are steered one after the other.
type steerer struct {
	// active maps a pod's namespace/name to its steering. It is nil before the first step.
	active map[string]*steering
	// longestWaiting is the steering that has waited longest for its turn, or nil. No new steering starts if it would delay this steering.
	longestWaiting *steering
	// lastProgressAt is the last time that a steered pod was seen terminating, or that its successor was seen pending.
	lastProgressAt time.Time
	// inFlight is the set of nodes whose Steer or Unsteer action has no result yet.
	inFlight map[string]bool
	// retryAt is the earliest time for the next action, after an action has failed.
	retryAt time.Time
	// forbiddenUntil is set when the API server rejects a steering taint. No pod is steered before this time.
	forbiddenUntil time.Time
}

func newSteerer() steerer { return steerer{inFlight: map[string]bool{}} }

// ensureInitialized takes over the steering taints of an earlier Drainer, on its first call. It does not know which pods these taints were
// for. So it starts a steering for each pending pod, and for each terminating pod on a node that is being drained.
func (st *steerer) ensureInitialized(s *step) {
	if st.active != nil {
		return
	}
	st.active = map[string]*steering{}
	tainted := steeredNodeNames(s)
	if tainted.Len() == 0 {
		return
	}
	pods := slices.Clone(s.view.Pending())
	for _, node := range s.view.Tainted() {
		pods = append(pods, filter(s.view.PodsOn(node.Name), isTerminating)...)
	}
	for _, pod := range pods {
		st.active[nameOf(pod)] = newSteering(s, pod, tainted, nil)
	}
}

// tryStart makes the steering active, so that run adds its taints. It returns false if the steering has to wait for its turn.
func (st *steerer) tryStart(s *step, request *steering) bool {
	st.ensureInitialized(s)
	podName := nameOf(request.pod)
	_, wasActive := st.active[podName]
	delete(st.active, podName)
	st.clearOutdatedWaiter(podName, s.now)

	conflictsWithActive := !canRunTogether(append(st.activeSteerings(), request)...)
	conflictsWithWaiter := st.longestWaiting != nil && !canRunTogether(request, st.longestWaiting)
	jumpsQueue := conflictsWithWaiter && !wasActive
	if conflictsWithActive || jumpsQueue {
		if st.longestWaiting == nil {
			st.longestWaiting = request
		}
		return false
	}
	st.active[podName] = request
	return true
}

// clearOutdatedWaiter clears longestWaiting if the same pod is making a new request, or if its request is too old.
func (st *steerer) clearOutdatedWaiter(requestingPod string, now time.Time) {
	waiter := st.longestWaiting
	if waiter == nil {
		return
	}
	if nameOf(waiter.pod) == requestingPod || now.Sub(waiter.startedAt) > podCreationTimeout {
		st.longestWaiting = nil
	}
}

func (st *steerer) activeSteerings() []*steering { return slices.Collect(maps.Values(st.active)) }

// isInEffect reports whether the pod of a steering may be evicted now. The view has to show the taint on all of its bad nodes. And taints
// that remain from other steerings must leave enough room on its good nodes.
func (st *steerer) isInEffect(s *step, request *steering) bool {
	tainted := steeredNodeNames(s)
	for node := range st.inFlight {
		if request.badNodes.Has(node) {
			return false
		}
	}
	return tainted.IsSuperset(request.badNodes) && request.keepsGoodNode(tainted, len(st.active))
}

// keepReason returns a reason not to drain the node if it is the only good node for a steered successor. Otherwise it returns "".
func (st *steerer) keepReason(node string) string {
	for _, podName := range slices.Sorted(maps.Keys(st.active)) {
		goodNodeSlots := st.active[podName].goodNodeSlots
		if len(goodNodeSlots) == 1 && goodNodeSlots[node] > 0 {
			return "the successor of pod " + podName + " needs it to keep its spread"
		}
	}
	return ""
}

// steeredNodeNames returns the names of the nodes that have the steering taint in the view.
func steeredNodeNames(s *step) sets.Set[string] {
	names := sets.New[string]()
	for _, node := range s.view.Steered() {
		names.Insert(node.Name)
	}
	return names
}

// run drops the steerings that have ended. Then it adds and removes steering taints, so that exactly the bad nodes of the active steerings
// are tainted.
func (st *steerer) run(s *step) {
	st.ensureInitialized(s)
	maps.DeleteFunc(st.active, func(_ string, active *steering) bool { return active.hasEnded(s) })
	for _, active := range st.active {
		st.lastProgressAt = timeutil.Latest(st.lastProgressAt, active.lastSeenAt)
	}
	toTaint := allBadNodes(st.activeSteerings())
	if toTaint.Len() > 0 {
		s.requeueAt(s.now.Add(shortPause)) // poll, because Step is not called when a pod is bound to another node
	}
	for _, node := range sortedNodes(s.view.Steered()) {
		if !toTaint.Has(node.Name) {
			st.startAction(s, Unsteer, node)
		}
	}
	for _, name := range sets.List(toTaint) {
		if node := s.view.Node(name); node != nil && !Steered(node) {
			st.startAction(s, Steer, node)
		}
	}
}

// startAction starts a Steer or Unsteer action. It does nothing if the node has an action in flight, or if it is too early for a retry.
func (st *steerer) startAction(s *step, verb Verb, node *corev1.Node) {
	if st.inFlight[node.Name] || !s.reachedOrRequeue(st.retryAt) {
		return
	}
	st.inFlight[node.Name] = true
	s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Node: node, Instruction: &Instruction{}})
}

// handleResult records the result of a Steer or Unsteer action. If the API server has rejected the taint, it drops the steerings that need it.
func (st *steerer) handleResult(s *step, action *Action) {
	delete(st.inFlight, action.Node.Name)
	err := action.Err
	if err == nil {
		return
	}
	viewWasStale := apierrors.IsConflict(err) || apierrors.IsNotFound(err)
	wasRejected := apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
	switch {
	case viewWasStale:
		st.retryAt = s.now.Add(shortPause)
	case wasRejected && action.Verb == Steer:
		maps.DeleteFunc(st.active, func(_ string, active *steering) bool { return active.badNodes.Has(action.Node.Name) })
		st.forbiddenUntil = s.now.Add(steeringForbiddenBackoff)
	default:
		st.retryAt = s.now.Add(s.config.EvictionRetry.Duration)
	}
}
