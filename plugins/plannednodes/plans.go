package plannednodes

import (
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/capacity"
)

// planTracker tracks the plans of new machines, and the pending pods. It decides on which nodes a pod can be scheduled, and when the pod is
// retried. It does no I/O, has no clock, and is safe for concurrent use.
//
// This file has the methods that the extension points call. machines.go and pods.go apply the events of informers, release.go chooses the
// pods to retry, and expiry.go ends plans.
type planTracker struct {
	// reservationTime is how long a plan is valid after its node became ready.
	reservationTime time.Duration
	// releaseRequests receives a value when release should be called without delay.
	releaseRequests chan struct{}
	// withDevices returns the node with its devices added to its allocatable resources.
	withDevices func(*corev1.Node) *corev1.Node
	// groupCyclesEnabled is true if the scheduler tries all pods of an in-tree PodGroup in one cycle.
	groupCyclesEnabled bool

	mu sync.RWMutex
	// machines maps the name of an UpcomingNode to its machine.
	machines map[string]*machine
	index    index
	// needs holds the needs that have at least one pending pod.
	needs map[needID]*need
	pods  map[types.UID]*trackedPod

	// probeRoundsLeft is how many more times release will probe each need because resources became free.
	probeRoundsLeft int
	// lastProbeAt is the last time that a probe was released, or that release noticed that the scheduler had tried one.
	lastProbeAt time.Time
	// probeAttempted is true if the scheduler has tried a probe since the last call of release.
	probeAttempted bool
}

func newPlanTracker(reservationTime time.Duration) *planTracker {
	return &planTracker{
		reservationTime: reservationTime,
		releaseRequests: make(chan struct{}, 1),
		withDevices:     func(node *corev1.Node) *corev1.Node { return node },
		machines:        map[string]*machine{},
		index:           newIndex(),
		needs:           map[needID]*need{},
		pods:            map[types.UID]*trackedPod{},
	}
}

// countPlaces returns the number of places that pods of the need can take now. moreComing is true if more places will become usable soon.
func (t *planTracker) countPlaces(id needID, now time.Time) (usable int, moreComing bool) {
	for _, places := range t.index.byNeed[id] {
		if places.open() <= 0 {
			continue
		}
		m := places.machine
		switch {
		case !m.ready:
			overdue := now.After(m.estimatedReadyAt.Add(t.reservationTime))
			if !overdue {
				moreComing = true
			}
		case m.readyInSnapshot:
			usable += places.open()
		default:
			// Count only one place for now. The attempt of one pod will show whether the snapshot has the node.
			usable++
			moreComing = true
		}
	}
	return usable, moreComing
}

// tryHold decides whether to keep the pod out of the queue. If so, it records the reason and returns true.
//
// A pod is held while the machine with its place is not ready, or while another pod of its need is being retried. Otherwise each new node
// would cause a retry of thousands of pods that wait for the same nodes, and that would delay other pods.
func (t *planTracker) tryHold(pod *corev1.Pod, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pods[pod.UID]
	isNominated := pod.Status.NominatedNodeName != ""
	if p == nil || isNominated {
		return false
	}
	if !p.canBeHeld() {
		return false
	}
	if _, moreComing := t.countPlaces(p.need.needID, now); moreComing {
		p.setWaitReason(heldForMachine)
		return true
	}
	otherRetriedPods := len(p.need.retriedByQueue)
	if p.waitReason == attemptFailed {
		otherRetriedPods--
	}
	if otherRetriedPods > 0 {
		p.setWaitReason(heldForOtherPod)
		return true
	}
	return false
}

// canBeHeld reports whether PreEnqueue may keep the pod out of the queue.
func (p *trackedPod) canBeHeld() bool {
	switch {
	case !p.hasRequest:
		return false // the pod has to fail first, so that it gets a CapacityRequest
	case p.need.isGroup:
		return false // the members of a group are scheduled together
	case p.waitReason == restrictedToPlaces:
		return false // the pod has to be tried on all nodes next
	}
	return !p.isReleased()
}

// A nodeChecker returns a node from the scheduler's snapshot, and whether a pod with the requests fits on it. The node is nil if the
// snapshot does not have it.
type nodeChecker func(nodeName string, requests capacity.Resources) (node *corev1.Node, fits bool)

// startAttempt records that the scheduler is trying the pod. It returns the nodes that have an open place for the pod, and whether any node
// of the cluster has a valid plan.
func (t *planTracker) startAttempt(uid types.UID, checkNode nodeChecker) (plannedNodes sets.Set[string], anyNodeHasPlan bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	anyNodeHasPlan = len(t.index.byNode) > 0
	p := t.pods[uid]
	if p == nil {
		return nil, anyNodeHasPlan
	}
	if p.isProbe {
		t.probeAttempted = true
	}
	if p.waitReason == restrictedToPlaces {
		t.markRefused(p) // the previous attempt has failed on all nodes with a place for the pod
	}
	p.setWaitReason(attemptFailed) // if the attempt succeeds, assume resets this
	if p.need.inGroupCycle {
		return nil, anyNodeHasPlan
	}
	plannedNodes, foundFullNode := t.findPlannedNodes(p.need, checkNode)
	if len(plannedNodes) > 0 {
		p.setWaitReason(restrictedToPlaces)
	} else if foundFullNode {
		t.markRefused(p)
	}
	return plannedNodes, anyNodeHasPlan
}

// findPlannedNodes returns the ready nodes that have an open place and enough free resources for a pod of the need. foundFullNode is true
// if some node has an open place, but lacks the resources.
func (t *planTracker) findPlannedNodes(n *need, checkNode nodeChecker) (nodeNames sets.Set[string], foundFullNode bool) {
	nodeNames = sets.New[string]()
	for _, places := range t.index.byNeed[n.needID] {
		m := places.machine
		if !m.ready || places.open() <= 0 {
			continue
		}
		node, fits := checkNode(m.nodeName, n.requests)
		if node == nil {
			continue // the snapshot does not have the node yet
		}
		if !m.readyInSnapshot {
			if !isReadyForPods(t.withDevices(node), m.upcoming) {
				continue // the snapshot has an old version of the node
			}
			m.readyInSnapshot = true
			t.requestRelease()
		}
		if fits {
			nodeNames.Insert(m.nodeName)
		} else {
			foundFullNode = true
		}
	}
	return nodeNames, foundFullNode
}

// markRefused records that the pod did not fit on the nodes with a place for it. From then on it is treated like a pod without a plan.
func (t *planTracker) markRefused(p *trackedPod) {
	t.setNeed(p, needID{profile: p.need.profile, refused: true}, p.need.isGroup)
}

// reservedForOthers returns the resources that the pod must leave free on the node, and the number of pods that they are reserved for. Only
// pending pods with another profile and at least the same priority count.
//
// It also returns the pod's own requests, which the tracker usually has cached. All results are zero if the node has no plan.
func (t *planTracker) reservedForOthers(nodeName string, pod *corev1.Pod) (requests, reserved capacity.Resources, reservedPods int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	m := t.index.machineOfNode(nodeName)
	if m == nil {
		return nil, nil, 0
	}
	podProfile := ""
	if p := t.pods[pod.UID]; p != nil {
		podProfile = p.need.profile
		requests = p.need.requests
	} else {
		requests = capacity.RequestsOf(&pod.Spec)
	}
	podPriority := corev1helpers.PodPriority(pod)
	for profile, places := range m.places {
		if places.open() <= 0 || profile == podProfile {
			continue
		}
		otherNeed, waitingPods := t.needWaitingForPlaces(profile)
		if otherNeed == nil || otherNeed.priority < podPriority {
			continue
		}
		count := min(places.open(), waitingPods)
		if reserved == nil {
			reserved = capacity.Resources{}
		}
		for name, amount := range otherNeed.requests {
			reserved[name] += amount * int64(count)
		}
		reservedPods += count
	}
	return requests, reserved, reservedPods
}

// needWaitingForPlaces returns a need with the profile, and the number of pending pods that may still take the profile's places. It returns
// nil if there are no such pods.
func (t *planTracker) needWaitingForPlaces(profile string) (n *need, podCount int) {
	n = t.needs[needID{profile: profile}]
	if n != nil {
		podCount = len(n.pending)
	}
	// Refused pods keep their places if they depend on other pods, because they may fit once those pods are scheduled.
	refused := t.needs[needID{profile: profile, refused: true}]
	if refused != nil && refused.dependsOnOtherPods {
		n = refused
		podCount += len(refused.pending)
	}
	return n, podCount
}

// markRejected records that Filter rejected a node for the pod, so that release retries the pod when resources become free.
func (t *planTracker) markRejected(uid types.UID) {
	// Filter calls this for many nodes in parallel. Only the first call needs the write lock.
	t.mu.RLock()
	p := t.pods[uid]
	needsUpdate := p != nil && p.waitReason != rejectedByFilter
	t.mu.RUnlock()
	if !needsUpdate {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.pods[uid]; p != nil {
		p.setWaitReason(rejectedByFilter)
	}
}

// tryDefer decides whether the pod can wait for a better node than a retiring one. If so, it records that and returns true. release then
// retries the pod when a node changes, or after maxDeferral.
func (t *planTracker) tryDefer(uid types.UID, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pods[uid]
	if p == nil {
		return false
	}
	if p.need.deferralEnded || p.need.refused {
		return false
	}
	if !p.need.deferralStarted {
		p.need.deferralStarted = true
		p.need.deferredAt = now
	}
	p.setWaitReason(rejectedByFilter)
	return true
}

// assume records that the pod is assumed on the node.
func (t *planTracker) assume(uid types.UID, nodeName string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.pods[uid]; p != nil {
		t.assignToNode(p, nodeName)
	}
}

// assignToNode marks the pod as assumed. If the node has an open place for the pod's need, the pod takes it.
func (t *planTracker) assignToNode(p *trackedPod, nodeName string) {
	if p.assumed {
		return
	}
	t.removePending(p)
	p.setWaitReason(notWaiting)
	p.assumed = true

	var places *needPlaces
	if m := t.index.machineOfNode(nodeName); m != nil {
		places = m.places[p.need.profile]
	}
	if places != nil && places.open() > 0 {
		p.takenFrom = places
		places.taken++
		return
	}
	// The pod has found room without a place, so another pod of its need may fit too.
	if len(p.need.awaitingRelease) > 0 && !p.need.inGroupCycle {
		p.need.probeRequested = true
		t.requestRelease()
	}
}

// unassignFromNode marks the pod as not assumed, and frees its place if it has one.
func (t *planTracker) unassignFromNode(p *trackedPod) {
	if p.assumed && !p.need.inGroupCycle {
		t.scheduleProbes()
	}
	if p.takenFrom != nil {
		p.takenFrom.taken--
	}
	p.assumed = false
	p.takenFrom = nil
}

// unassume reverts assume.
func (t *planTracker) unassume(uid types.UID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.pods[uid]; p != nil && p.assumed {
		t.unassignFromNode(p)
		t.addPending(p)
		t.requestRelease()
	}
}
