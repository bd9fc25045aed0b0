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

// steeringForbiddenBackoff is how long the Drainer stops using steering taints after the API server rejects one.
const steeringForbiddenBackoff = 10 * time.Minute

// steerer manages the steering taint, a PreferNoSchedule taint that guides the scheduler while a pod moves. Before the pod's eviction, it
// taints the nodes that would leave the workload in fewer zones, or on a single node. It removes the taints when the successor has a node.
//
// One pod may need a taint on the only node that another pod can go to. Such pods move one after the other.
type steerer struct {
	// activeByPod holds the taint requests that have been granted, indexed by the pod's namespace/name. It is nil before the first step.
	activeByPod map[string]*taintRequest
	// oldestWaiting is the request that has waited longest to become active, or nil. New requests that conflict with it have to wait too, so
	// that it does not starve.
	oldestWaiting *taintRequest
	// lastProgressAt is the last time that any pod with a granted request was seen moving: it was terminating, or its workload had a
	// pending pod.
	lastProgressAt time.Time
	// inFlight is the set of nodes whose Steer or Unsteer action has no result yet.
	inFlight map[string]bool
	// retryAt is the earliest time for the next action, after an action has failed.
	retryAt time.Time
	// forbiddenUntil is the earliest time to use steering taints again, after the API server has rejected one.
	forbiddenUntil time.Time
}

func newSteerer() steerer { return steerer{inFlight: map[string]bool{}} }

// ensureInitialized takes over the steering taints that an earlier Drainer has left. Only the first call does anything.
//
// The taints do not say which pods they are for. So a request is created for each pod that may be moving: the pending pods, and the
// terminating pods on draining nodes.
func (st *steerer) ensureInitialized(s *step) {
	if st.activeByPod != nil {
		return
	}
	st.activeByPod = map[string]*taintRequest{}
	tainted := steeredNodeNames(s)
	if tainted.Len() == 0 {
		return
	}
	pods := slices.Clone(s.view.Pending())
	for _, node := range s.view.Tainted() {
		pods = append(pods, filter(s.view.PodsOn(node.Name), isTerminating)...)
	}
	for _, pod := range pods {
		st.activeByPod[nameOf(pod)] = newTaintRequest(s, pod, tainted, nil)
	}
}

// tryStart activates the request, so that its nodes are tainted at the end of the step. The request replaces any earlier request for the
// same pod. tryStart returns false if the request has to wait, because it conflicts with an active request or with the oldest waiting
// request.
func (st *steerer) tryStart(s *step, request *taintRequest) bool {
	st.ensureInitialized(s)
	podName := nameOf(request.pod)
	_, wasActive := st.activeByPod[podName]
	delete(st.activeByPod, podName)
	st.clearOutdatedWaiter(podName, s.now)

	conflictsWithActive := !canRunTogether(append(st.activeRequests(), request)...)
	conflictsWithWaiter := st.oldestWaiting != nil && !canRunTogether(request, st.oldestWaiting)
	jumpsQueue := conflictsWithWaiter && !wasActive
	if conflictsWithActive || jumpsQueue {
		if st.oldestWaiting == nil {
			st.oldestWaiting = request
		}
		return false
	}
	st.activeByPod[podName] = request
	return true
}

// clearOutdatedWaiter forgets the oldest waiting request if the same pod is making a new request, or if the request has expired.
func (st *steerer) clearOutdatedWaiter(requestingPod string, now time.Time) {
	waiter := st.oldestWaiting
	if waiter == nil {
		return
	}
	if nameOf(waiter.pod) == requestingPod || now.Sub(waiter.startedAt) > podCreationTimeout {
		st.oldestWaiting = nil
	}
}

func (st *steerer) activeRequests() []*taintRequest {
	return slices.Collect(maps.Values(st.activeByPod))
}

// isInEffect reports whether the taints of a request are in place, so that its pod may be evicted. The view has to show all of these taints.
// The taints of other requests must also leave the successor a node to go to.
func (st *steerer) isInEffect(s *step, request *taintRequest) bool {
	tainted := steeredNodeNames(s)
	for node := range st.inFlight {
		if request.nodesToTaint.Has(node) {
			return false
		}
	}
	return tainted.IsSuperset(request.nodesToTaint) && request.hasUntaintedDestination(tainted, len(st.activeByPod))
}

// keepReason returns a reason not to drain the node if a moving pod's successor has no other node to go to. Otherwise it returns "".
func (st *steerer) keepReason(node string) string {
	for _, podName := range slices.Sorted(maps.Keys(st.activeByPod)) {
		destinationSlots := st.activeByPod[podName].destinationSlots
		if len(destinationSlots) == 1 && destinationSlots[node] > 0 {
			return "the replacement of pod " + podName + " needs it to keep its spread"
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

// run drops the requests that have ended. Then it adds and removes steering taints, so that a node is tainted only while an active request
// needs that.
func (st *steerer) run(s *step) {
	st.ensureInitialized(s)
	for podName, request := range st.activeByPod {
		successorBound := request.observePods(s)
		if successorBound || request.hasTimedOut(s.now) {
			delete(st.activeByPod, podName)
		}
	}
	for _, active := range st.activeByPod {
		st.lastProgressAt = timeutil.Latest(st.lastProgressAt, active.lastActivityAt)
	}
	toTaint := allNodesToTaint(st.activeRequests())
	if toTaint.Len() > 0 {
		s.requeueAt(s.now.Add(shortDelay)) // poll, because Step is not called when a pod is bound to another node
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

// startAction starts an action that adds or removes a node's steering taint. It does nothing if the node has an action in flight, or if it
// is too early for a retry.
func (st *steerer) startAction(s *step, verb Verb, node *corev1.Node) {
	if st.inFlight[node.Name] || !s.reachedOrRequeue(st.retryAt) {
		return
	}
	st.inFlight[node.Name] = true
	s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Node: node, Instruction: &Instruction{}})
}

// handleResult records the result of adding or removing a steering taint. If the API server has rejected the taint, it drops the requests
// for that node, and suspends the use of steering taints for a while. After any other error, it delays the next action.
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
		st.retryAt = s.now.Add(shortDelay)
	case wasRejected && action.Verb == Steer:
		maps.DeleteFunc(st.activeByPod, func(_ string, active *taintRequest) bool { return active.nodesToTaint.Has(action.Node.Name) })
		st.forbiddenUntil = s.now.Add(steeringForbiddenBackoff)
	default:
		st.retryAt = s.now.Add(s.config.EvictionRetry.Duration)
	}
}
