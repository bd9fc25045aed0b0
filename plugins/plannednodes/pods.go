package plannednodes

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand/newnode"
)

// needID identifies a need.
type needID struct {
	// profile is the ID of the pods' podneeds.Profile.
	profile string
	// didNotFit is true for pods that did not fit on their planned nodes. Plans never refer to such a need, so its pods are treated like
	// pods without a plan. Their room only stays reserved if need.dependsOnOtherPods is true.
	didNotFit bool
}

// need holds the pending pods that have the same profile.
type need struct {
	needID
	priority int32
	// requests are the resource requests of one pod.
	requests capacity.Resources
	// dependsOnOtherPods is true if a node that rejects the pods now may accept them after other pods are scheduled.
	dependsOnOtherPods bool

	// isGroup is true if the pods are members of one group.
	isGroup bool
	// inGroupCycle is true if the pods form an in-tree PodGroup, which the scheduler tries in a single cycle. The cycle tries one domain
	// after another: it assumes the members there, and rolls back if too few of them fit.
	//
	// The plugin reserves room for these pods on their planned nodes, but does not restrict the pods to those nodes. Nor does it activate
	// pods as each node becomes ready, because the group would then be retried nonstop until its last node is ready.
	inGroupCycle bool
	// allMachinesReady records whether all of the group's planned machines were ready at the last check. It is only used if inGroupCycle is
	// true.
	allMachinesReady bool

	// pending holds all pending pods of the need.
	pending map[types.UID]*trackedPod
	// awaitingRelease holds the pending pods that this plugin has to activate.
	awaitingRelease map[types.UID]*trackedPod
	// retriedByQueue holds the pending pods that the scheduler's queue retries by itself.
	retriedByQueue map[types.UID]*trackedPod
	// retriedCounts counts the pods in retriedByQueue by their keys.
	retriedCounts map[equivalenceKey]int
	// extraPodKeys asks the plugin to activate one pod with each of these keys, even if no planned node has room for it. A key is added when
	// such a pod is scheduled outside its plan or starts to preempt, and when the pods are allowed onto retiring nodes again.
	extraPodKeys sets.Set[equivalenceKey]

	// deferralStarted is true once Filter has kept a pod of the need off a large retiring node. deferredAt is when that first happened.
	deferralStarted bool
	deferredAt      time.Time
	// deferralEnded is true once the pods have waited long enough for a better node, and may use retiring nodes.
	deferralEnded bool
}

// trackedPod is a pod that is pending, or that is assumed on a node and not yet bound.
type trackedPod struct {
	pod  *corev1.Pod
	need *need
	key  equivalenceKey
	// hasCapacityRequest is true if the pod has a CapacityRequest.
	hasCapacityRequest bool
	// newNodeWait says whether the pod waits for a new node instead of preempting other pods. It is a part of the key.
	newNodeWait newnode.Phase
	waitReason  waitReason
	// heldSince is since when the plugin has been responsible for retrying the pod. It is reset to zero when the scheduler tries the pod.
	heldSince time.Time
	// releasedAt is when the plugin activated the pod. It is reset to zero when the scheduler tries the pod.
	releasedAt time.Time
	// isProbe is true if the pod was activated because resources became free.
	isProbe bool
	// assumed is true if the scheduler has chosen a node for the pod.
	assumed bool
	// takenFrom is the plan entry that the assumed pod is counted against. It is nil if the pod is not counted against any plan.
	takenFrom *needPlaces
}

// isReleased reports whether the plugin has activated the pod, and is waiting for the scheduler to try it.
func (p *trackedPod) isReleased() bool { return !p.releasedAt.IsZero() }

// waitReason says why a pending pod is waiting.
type waitReason int

const (
	// notWaiting means that the pod has not been tried yet, or that its last attempt has found a node.
	notWaiting waitReason = iota
	// attemptFailed means that the pod did not fit on any node. The scheduler's queue retries such a pod by itself. For all the reasons
	// below, this plugin has to activate the pod.
	attemptFailed
	// heldForMachine means that PreEnqueue keeps the pod out of the queue until its planned node is ready.
	heldForMachine
	// heldForOtherPod means that PreEnqueue keeps the pod out of the queue while an equivalent pod is retried.
	heldForOtherPod
	// restrictedToPlannedNodes means that the pod's last attempt only tried its planned nodes.
	restrictedToPlannedNodes
	// rejectedByFilter means that this plugin's Filter has rejected a node for the pod.
	rejectedByFilter
	// rejectedWithGang means that the pod had a node, and lost it because its gang was incomplete. That can happen to all members in turn,
	// and Coscheduling has no event that retries them.
	rejectedWithGang
)

// setWaitReason records why the pod is waiting, and clears the record of any earlier activation.
func (p *trackedPod) setWaitReason(reason waitReason) {
	p.waitReason = reason
	p.releasedAt = time.Time{}
	p.isProbe = false
	if !p.assumed {
		p.need.indexByWaitReason(p)
	}
}

// indexByWaitReason puts the pod into n.retriedByQueue or n.awaitingRelease, depending on its waitReason. A pod that is not waiting is in
// neither map.
func (n *need) indexByWaitReason(p *trackedPod) {
	n.removeFromIndex(p)
	if p.waitReason == attemptFailed {
		n.retriedByQueue[p.pod.UID] = p
		n.retriedCounts[p.key]++
	} else if p.waitReason != notWaiting {
		n.awaitingRelease[p.pod.UID] = p
	}
}

// removeFromIndex undoes indexByWaitReason.
func (n *need) removeFromIndex(p *trackedPod) {
	delete(n.awaitingRelease, p.pod.UID)
	if n.retriedByQueue[p.pod.UID] == nil {
		return
	}
	delete(n.retriedByQueue, p.pod.UID)
	n.retriedCounts[p.key]--
	if n.retriedCounts[p.key] == 0 {
		delete(n.retriedCounts, p.key)
	}
}

// clusterChanged handles an event after which pending pods may fit, such as the deletion of a bound pod.
func (t *planTracker) clusterChanged() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scheduleProbes()
}

// setPod handles a new or changed pod.
func (t *planTracker) setPod(pod *corev1.Pod) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.equivalence.learnSelectors(pod) {
		for _, p := range t.pods {
			t.updateKey(p)
		}
	}
	tracked := t.pods[pod.UID]
	switch {
	case pod.Spec.NodeName != "" && tracked == nil:
		t.scheduleProbes() // the affinity of a pending pod may select this one
	case pod.Spec.NodeName != "":
		t.assignToNode(tracked, pod.Spec.NodeName)
		t.untrack(tracked)
	case !canUsePlace(pod):
		t.forgetPod(tracked)
	case tracked == nil:
		tracked = &trackedPod{key: t.equivalence.keyOf(pod)}
		t.pods[pod.UID] = tracked
		t.setPodSpec(tracked, pod)
	case tracked.assumed:
		// Ignore the change. If binding fails, Unreserve makes the pod pending again.
	case tracked.pod.Generation != pod.Generation:
		t.setPodSpec(tracked, pod) // for example, the pod was resized
		t.updateKey(tracked)
	default:
		mayHaveNewKey := keyInputsDiffer(tracked.pod, pod)
		tracked.pod = pod
		if mayHaveNewKey {
			t.updateKey(tracked)
		}
	}
}

// keyInputsDiffer reports whether two versions of a pod with the same spec may have different equivalenceKeys.
func keyInputsDiffer(a, b *corev1.Pod) bool {
	return a.Status.NominatedNodeName != b.Status.NominatedNodeName ||
		preemption.IsRoomTaken(a) != preemption.IsRoomTaken(b) ||
		!maps.Equal(a.Labels, b.Labels) ||
		!maps.Equal(a.Annotations, b.Annotations)
}

// updateKey computes the pod's equivalenceKey again. If the key changes, the pod may have been held for others, or others for this pod. So
// one pod with the old key and one with the new key are retried.
func (t *planTracker) updateKey(p *trackedPod) {
	key := t.equivalence.keyOf(p.pod).inPhase(p.newNodeWait)
	if key == p.key {
		return
	}
	if p.assumed {
		p.key = key
		return
	}
	p.need.extraPodKeys.Insert(p.key, key)
	p.need.removeFromIndex(p)
	p.key = key
	p.need.indexByWaitReason(p)
	if len(p.need.awaitingRelease) > 0 {
		t.requestRelease()
	}
}

// canUsePlace reports whether an unbound pod is eligible for the room that plans reserve.
func canUsePlace(pod *corev1.Pod) bool {
	if pod.DeletionTimestamp != nil || podneeds.IsTerminal(pod) {
		return false
	}
	return !podneeds.IsDaemonPod(pod) && len(pod.Spec.SchedulingGates) == 0
}

// setPodSpec handles a pod whose spec is new or has changed. It puts the pod into the need for that spec. An earlier CapacityRequest no
// longer counts.
func (t *planTracker) setPodSpec(tracked *trackedPod, pod *corev1.Pod) {
	tracked.pod = pod
	tracked.hasCapacityRequest = false
	profile := podneeds.ProfileOfPod(pod)
	t.setNeed(tracked, needID{profile: profile.ID()}, profile.Group != nil)
}

// deletePod handles the deletion of a pod.
func (t *planTracker) deletePod(uid types.UID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forgetPod(t.pods[uid])
}

// forgetPod removes a pod that will not be scheduled, and frees any planned room that it was using. It does nothing if p is nil.
func (t *planTracker) forgetPod(p *trackedPod) {
	if p == nil {
		return
	}
	t.removePending(p)
	t.unassignFromNode(p)
	t.untrack(p)
}

// untrack removes a bound or deleted pod from t.pods.
func (t *planTracker) untrack(p *trackedPod) {
	delete(t.pods, p.pod.UID)
	// The scheduler assumes the members of a PodGroup only tentatively. So retry other pods only now, when this member's outcome is final.
	if p.need.inGroupCycle {
		t.scheduleProbes()
	}
}

// removePending removes the pod from its need's pending pods, so that resources are no longer reserved for it.
func (t *planTracker) removePending(p *trackedPod) {
	n := p.need
	if n == nil || n.pending[p.pod.UID] == nil {
		return // the pod is new, or it is assumed
	}
	delete(n.pending, p.pod.UID)
	n.removeFromIndex(p)
	if len(n.pending) == 0 {
		delete(t.needs, n.needID)
	}
	if !n.inGroupCycle {
		t.scheduleProbes()
	}
}

// addPending adds the pod to the pending pods of its need.
func (t *planTracker) addPending(p *trackedPod) {
	// While the pod was assumed, its need may have been removed and created again.
	if current := t.needs[p.need.needID]; current != nil {
		p.need = current
	}
	t.needs[p.need.needID] = p.need
	p.need.pending[p.pod.UID] = p
	p.need.indexByWaitReason(p)
}

// setNeed moves the pod to the need with the given ID, and creates that need if necessary.
func (t *planTracker) setNeed(p *trackedPod, id needID, isGroup bool) {
	if p.need != nil && p.need.needID == id {
		return
	}
	t.removePending(p)
	p.need = t.needs[id]
	if p.need == nil {
		p.need = t.newNeed(id, p.pod, isGroup)
	}
	if !p.assumed {
		t.addPending(p)
	}
}

// newNeed returns an empty need for pods that are like the given pod.
func (t *planTracker) newNeed(id needID, pod *corev1.Pod, isGroup bool) *need {
	return &need{
		needID:             id,
		priority:           corev1helpers.PodPriority(pod),
		requests:           podneeds.RequestsOf(&pod.Spec),
		dependsOnOtherPods: hasRequiredPodAffinity(pod) || hasHardSpreadConstraint(pod),
		isGroup:            isGroup,
		inGroupCycle:       t.groupCyclesEnabled && pod.Spec.SchedulingGroup != nil,
		pending:            map[types.UID]*trackedPod{},
		awaitingRelease:    map[types.UID]*trackedPod{},
		retriedByQueue:     map[types.UID]*trackedPod{},
		retriedCounts:      map[equivalenceKey]int{},
		extraPodKeys:       sets.New[equivalenceKey](),
	}
}

func hasRequiredPodAffinity(pod *corev1.Pod) bool {
	affinity := pod.Spec.Affinity
	if affinity == nil || affinity.PodAffinity == nil {
		return false
	}
	return len(affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
}

func hasHardSpreadConstraint(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(constraint corev1.TopologySpreadConstraint) bool {
		return constraint.WhenUnsatisfiable == corev1.DoNotSchedule
	})
}

// recordCapacityRequest records that the pod has a CapacityRequest with this profile, and moves the pod to the need for that profile.
//
// The request's profile can differ from the profile that setPod has computed from the pod alone. It also depends on volumes, PodGroups,
// other pods and the scheduler's filters.
func (t *planTracker) recordCapacityRequest(uid types.UID, profile podneeds.Profile) {
	id := needID{profile: profile.ID()}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pods[uid]
	if p == nil {
		return
	}
	// An assumed pod already has its node, unless it was only assumed tentatively as a member of a PodGroup.
	if p.assumed && !p.need.inGroupCycle {
		return
	}
	if id.profile == p.need.profile {
		id.didNotFit = p.need.didNotFit
	} else if p.waitReason == restrictedToPlannedNodes {
		// The pod has only been tried on the planned nodes of its old profile. Change the reason, so that the next attempt does not conclude
		// that the pod failed on those of its new profile.
		p.setWaitReason(rejectedByFilter)
	}
	t.setNeed(p, id, profile.Group != nil)
	p.hasCapacityRequest = true
}

// recordNewNodeWait records how far the pod is in its wait for a new node. At the end of that wait, the plugin CapacityRequest activates the
// pod. It has to be tried then, even if its planned node is still being launched.
func (t *planTracker) recordNewNodeWait(uid types.UID, wait newnode.Wait, now time.Time) {
	phase := wait.PhaseAt(now)
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pods[uid]
	if p == nil || phase <= p.newNodeWait {
		return
	}
	p.newNodeWait = phase
	t.updateKey(p)
	if phase == newnode.Over && !p.assumed {
		p.releasedAt = now
	}
}
