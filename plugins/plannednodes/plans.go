package plannednodes

import (
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// planTracker tracks the pending pods and the plans of new machines. It decides which nodes a pod may use, and when the pod is retried. It
// does no I/O, has no clock, and is safe for concurrent use.
//
// This file has the methods that the extension points call. machines.go and pods.go apply the events of informers, release.go chooses the
// pods to retry, and expiry.go ends plans.
type planTracker struct {
	// reservationTime is how long a plan stays valid after its node becomes ready, or after a stall of the scheduler.
	reservationTime time.Duration
	// releaseRequests wakes up runReleaseLoop, so that pods are activated without waiting for the next tick.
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
	// equivalence says for which pods the failure of another pod counts.
	equivalence equivalence

	// probeRoundsLeft is the number of probe rounds still to run. A round retries one pod with each equivalenceKey, to see
	// whether it fits into resources that have become free.
	probeRoundsLeft int
	// lastProbeAt is when the last probe round started or, if later, when the tracker last noticed that the scheduler had tried a probe pod.
	// The pause between rounds is measured from it.
	lastProbeAt time.Time
	// probeAttempted is true if the scheduler has tried a probe pod since lastProbeAt was last checked.
	probeAttempted bool
	// lastAttemptAt is when the scheduler last tried a pod, and resumedAt when it first did so after a stall.
	lastAttemptAt, resumedAt time.Time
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

// countPlaces returns how many pods of the need can be scheduled on their planned nodes now. morePlacesSoon is true if more planned nodes
// are about to become usable.
func (t *planTracker) countPlaces(id needID, now time.Time) (usable int, morePlacesSoon bool) {
	for _, places := range t.index.byNeed[id] {
		if places.open() <= 0 {
			continue
		}
		m := places.machine
		switch {
		case !m.ready:
			overdue := now.After(m.estimatedReadyAt.Add(t.reservationTime))
			if !overdue {
				morePlacesSoon = true
			}
		case m.readyInSnapshot:
			usable += places.open()
		default:
			// The scheduler's snapshot may not have the ready node yet. Count room for just one pod, whose attempt will find that out.
			usable++
			morePlacesSoon = true
		}
	}
	return usable, morePlacesSoon
}

// tryHold decides whether to keep the pod out of the queue. If so, it records the reason and returns true.
//
// A pod is held while its planned node is not ready, or while an equivalent pod is being retried. Otherwise every new node would
// trigger retries of thousands of waiting pods, which would delay all other pods.
func (t *planTracker) tryHold(pod *corev1.Pod, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pods[pod.UID]
	if p == nil || t.equivalence.isUnique(pod) || !p.canBeHeld() {
		return false
	}
	if _, morePlacesSoon := t.countPlaces(p.need.needID, now); morePlacesSoon {
		p.setWaitReason(heldForMachine)
		return true
	}
	otherRetriedPods := p.need.retriedCounts[p.key]
	if p.waitReason == attemptFailed {
		otherRetriedPods-- // do not count the pod itself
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
	case !p.hasCapacityRequest:
		return false // the pod has to fail first, so that it gets a CapacityRequest
	case p.need.isGroup:
		return false // the members of a group are scheduled together
	case p.waitReason == restrictedToPlannedNodes:
		return false // the pod has to be tried on all nodes next
	}
	return !p.isReleased()
}

// A nodeChecker returns a node from the scheduler's snapshot, and whether a pod with the requests fits on it. The node is nil if the
// snapshot does not have it.
type nodeChecker func(nodeName string, requests capacity.Resources) (node *corev1.Node, fits bool)

// startAttempt records that the scheduler is trying the pod. It returns the nodes whose plans still have room for the pod, and whether any
// node in the cluster has a valid plan.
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
	p.heldSince = time.Time{}
	if p.waitReason == restrictedToPlannedNodes {
		t.markDidNotFit(p) // the previous attempt failed on all of the pod's planned nodes
	}
	p.setWaitReason(attemptFailed) // Reserve resets this if the attempt succeeds
	if p.need.isGroup {
		for _, places := range t.index.byNeed[p.need.needID] {
			places.attempted = places.attempted || places.machine.ready
		}
	}
	if p.need.inGroupCycle {
		return nil, anyNodeHasPlan
	}
	plannedNodes, foundFullNode := t.findPlannedNodes(p.need, checkNode)
	if len(plannedNodes) > 0 {
		p.setWaitReason(restrictedToPlannedNodes)
	} else if foundFullNode {
		t.markDidNotFit(p)
	}
	return plannedNodes, anyNodeHasPlan
}

// findPlannedNodes returns the ready nodes that have room for a pod of the need, both in their plan and in their free resources.
// foundFullNode is true if some node has room in its plan, but not enough free resources.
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

// markDidNotFit records that the pod did not fit on its planned nodes. From then on it is treated like a pod without a plan.
func (t *planTracker) markDidNotFit(p *trackedPod) {
	t.setNeed(p, needID{profile: p.need.profile, didNotFit: true}, p.need.isGroup)
}

// reservedForOthers returns the resources that the pod must leave free on the node, and the number of pods that they are reserved for. The
// pod only has to leave room for pending pods that have a different profile and the same or a higher priority.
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
		requests = podneeds.RequestsOf(&pod.Spec)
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

// needWaitingForPlaces counts the pending pods with the given profile that are still entitled to their planned room. It also returns their
// need, or nil if there are no such pods.
func (t *planTracker) needWaitingForPlaces(profile string) (n *need, podCount int) {
	n = t.needs[needID{profile: profile}]
	if n != nil {
		podCount = len(n.pending)
	}
	// Some pods did not fit on their planned nodes, but have a required pod affinity or a hard spread constraint. Keep their room reserved,
	// because they may fit once other pods are scheduled.
	unfitNeed := t.needs[needID{profile: profile, didNotFit: true}]
	if unfitNeed != nil && unfitNeed.dependsOnOtherPods {
		n = unfitNeed
		podCount += len(unfitNeed.pending)
	}
	return n, podCount
}

// markRejected records that Filter rejected a node for the pod, so that the plugin retries the pod when resources become free.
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

// tryDefer decides whether the pod can wait for a better node instead of using a retiring one. If so, it records the wait and returns true.
// The plugin then retries the pod when a node changes, or after maxDeferral.
func (t *planTracker) tryDefer(uid types.UID, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pods[uid]
	if p == nil {
		return false
	}
	if p.need.deferralEnded || p.need.didNotFit {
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

// assignToNode marks the pod as assumed. If the node's plan still has room for the pod, it counts the pod against that plan.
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
	// The pod fit on a node that was not planned for it, so an equivalent pod may fit too.
	if len(p.need.awaitingRelease) > 0 && !p.need.inGroupCycle {
		p.need.extraPodKeys.Insert(p.key)
		t.requestRelease()
	}
}

// unassignFromNode marks the pod as no longer assumed. If the pod was counted against a plan, that room becomes available again.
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

// unassume makes an assumed pod pending again.
func (t *planTracker) unassume(uid types.UID, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.pods[uid]; p != nil && p.assumed {
		if p.takenFrom != nil && !p.need.isGroup { // a gang is also unreserved while it is incomplete
			t.awaitBinding(p.takenFrom.machine, now)
		}
		t.unassignFromNode(p)
		t.addPending(p)
		if p.need.isGroup && !p.need.inGroupCycle {
			p.setWaitReason(rejectedWithGang)
		}
		t.requestRelease()
	}
}
