package plannednodes

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	// releasePeriod is how often the plugin checks its deadlines. When a planned node becomes ready, its pods are activated immediately.
	releasePeriod = 250 * time.Millisecond
	// releaseTimeout is how long the plugin waits for the scheduler to try an activated pod. After that, it may activate another pod
	// instead.
	releaseTimeout = 10 * time.Second

	// probePeriod is the minimum pause after the scheduler has tried a probe pod, before the next probe round starts. Without this pause, a
	// slow scheduler would never reach the end of its queue, which is where Coscheduling puts failed gangs.
	probePeriod = time.Second
	// maxProbePause is the longest pause between two probe rounds. The plugin does not watch everything that can make a pod fit, such as
	// volumes and the labels of namespaces.
	maxProbePause = time.Minute
	// maxHold is how long a pod waits at most for the plugin to retry it, whatever has happened to equivalent pods. kube-scheduler retries
	// all unschedulable pods after the same time.
	maxHold = 5 * time.Minute
	// probeRounds is how many probe rounds run after resources become free. One is not enough, because the scheduler's cache may lag behind
	// this plugin.
	probeRounds = 2

	// maxDeferral is how long pods are kept off a retiring node if no machine is launched for them. It is shorter than the autoscaler's
	// policy.settleTime, after which the autoscaler would assume that an unknown scheduling rule keeps the pods pending.
	maxDeferral = 10 * time.Second
)

// runReleaseLoop calls Release periodically, and whenever the planTracker asks for it, until ctx ends.
func (p *PlannedNodes) runReleaseLoop(ctx context.Context) {
	ticker := p.clock.NewTicker(releasePeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C():
		case <-p.plans.releaseRequests:
		}
		p.Release()
	}
}

// Release activates the pods that may fit now.
func (p *PlannedNodes) Release() { p.activate(p.plans.release(p.clock.Now())...) }

// activate moves the pods to the scheduler's active queue.
func (p *PlannedNodes) activate(pods ...*corev1.Pod) {
	if len(pods) == 0 {
		return // Activate would panic while the scheduler is still being built
	}
	podsByUID := make(map[string]*corev1.Pod, len(pods))
	for _, pod := range pods {
		podsByUID[string(pod.UID)] = pod
	}
	p.handle.Activate(p.logger, podsByUID)
}

// requestRelease wakes up runReleaseLoop. It never blocks.
func (t *planTracker) requestRelease() {
	select {
	case t.releaseRequests <- struct{}{}:
	default:
	}
}

// scheduleProbes records that resources may have become free. The plugin will then retry one pod with each equivalenceKey.
func (t *planTracker) scheduleProbes() { t.probeRoundsLeft = probeRounds }

// release removes expired plans and returns the pods to activate:
//
//   - For each need, it returns as many pods as the ready planned nodes still have room for. This includes pods in back-off.
//   - It returns the pods that were held for a planned node, if no such node is expected any more.
//   - After resources become free, it returns one pod with each equivalenceKey as a probe. If the scheduler finds a node for that pod,
//     the next call returns an equivalent pod.
//   - In a probe round, it returns the members of a rejected gang whose planned nodes are ready.
//   - It returns the pods that have waited for maxHold.
func (t *planTracker) release(now time.Time) []*corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expirePlans(now)
	isProbeRound := t.tryStartProbeRound(now)
	var released []*corev1.Pod
	for _, n := range t.needs {
		released = t.releasePodsOfNeed(released, n, isProbeRound, now)
	}
	return released
}

// tryStartProbeRound reports whether to run a probe round now, and if so, counts the round as started. That requires a pause of
// probePeriod since the last probe if a round is scheduled, and of maxProbePause otherwise.
func (t *planTracker) tryStartProbeRound(now time.Time) bool {
	if t.probeAttempted {
		t.lastProbeAt = now
		t.probeAttempted = false
	}
	pause := maxProbePause
	if t.probeRoundsLeft > 0 {
		pause = probePeriod
	}
	if now.Sub(t.lastProbeAt) < pause {
		return false
	}
	t.probeRoundsLeft = max(0, t.probeRoundsLeft-1)
	t.lastProbeAt = now
	return true
}

// releasePodsOfNeed chooses which pods of one need to activate. It records the time on each chosen pod, and appends the pod to the given
// slice.
func (t *planTracker) releasePodsOfNeed(released []*corev1.Pod, n *need, isProbeRound bool, now time.Time) []*corev1.Pod {
	usablePlaces, morePlacesSoon := t.countPlaces(n.needID, now)
	if n.inGroupCycle {
		usablePlaces = t.groupActivations(n)
	}
	if !morePlacesSoon {
		n.endDeferralIfExpired(now)
	}
	candidates := slices.Collect(maps.Values(n.awaitingRelease))
	if usablePlaces > 0 {
		candidates = slices.AppendSeq(candidates, maps.Values(n.retriedByQueue))
	}
	t.timeOutReleasedPods(candidates, now)

	if isProbeRound {
		n.requestOnePodOfEachKey()
	}
	defer clear(n.extraPodKeys)
	budget := releaseBudget{
		places:         usablePlaces - countReleased(candidates),
		morePlacesSoon: morePlacesSoon,
		isProbeRound:   isProbeRound,
		extraPodKeys:   n.extraPodKeys,
	}
	if isProbeRound && n.isGroup {
		plannedPlaces, _ := t.countPlaces(needID{profile: n.profile}, now) // also for members that did not fit at first
		budget.retriesGang = plannedPlaces > 0
	}
	if budget.places > 0 || budget.extraPodKeys.Len() > 0 {
		// Activate the oldest pods first. Random map order would make simulations unrepeatable.
		slices.SortFunc(candidates, compareByAge)
	}
	for _, p := range candidates {
		if p.isReleased() {
			continue
		}
		if budget.tryRelease(p) || p.isOverdue(now) {
			p.releasedAt = now
			released = append(released, p.pod)
		}
	}
	return released
}

// requestOnePodOfEachKey asks for the activation of one among each set of equivalent pods.
func (n *need) requestOnePodOfEachKey() {
	for _, p := range n.awaitingRelease {
		n.extraPodKeys.Insert(p.key)
	}
}

// isOverdue reports whether the pod has waited for maxHold. The first call after an attempt starts that time.
func (p *trackedPod) isOverdue(now time.Time) bool {
	if p.waitReason == attemptFailed {
		return false
	}
	if p.heldSince.IsZero() {
		p.heldSince = now
	}
	return now.Sub(p.heldSince) >= maxHold
}

// releaseBudget limits how many pods of one need are activated at a time.
type releaseBudget struct {
	// places is how many more pods can be activated before the need's ready planned nodes are full.
	places int
	// morePlacesSoon is true if more planned nodes are about to become usable for the need.
	morePlacesSoon bool
	// isProbeRound is true if the extra pods are probes.
	isProbeRound bool
	// retriesGang is true if the members of a rejected gang are activated. They wait for a probe round, because each rejected member
	// also rejects the members that have found a node in the meantime.
	retriesGang bool
	// extraPodKeys has the keys for which one more pod may be activated even though no planned node has room for it.
	extraPodKeys sets.Set[equivalenceKey]
}

// tryRelease reports whether to activate the pod, and charges the budget if the pod counts against it.
func (b *releaseBudget) tryRelease(p *trackedPod) bool {
	if p.waitReason == heldForMachine && !b.morePlacesSoon {
		return true // there is no machine left to wait for
	}
	if p.waitReason == rejectedWithGang {
		p.isProbe = b.retriesGang
		return b.retriesGang
	}
	if b.places > 0 {
		b.places--
		return true
	}
	if p.waitReason == attemptFailed {
		return false // the scheduler's queue retries this pod
	}
	if b.extraPodKeys.Has(p.key) {
		b.extraPodKeys.Delete(p.key)
		p.isProbe = b.isProbeRound
		return true
	}
	return false
}

// groupActivations returns how many members of an in-tree PodGroup to activate. That is 1 if the last of the group's planned machines has
// become ready since the previous call, and 0 otherwise.
func (t *planTracker) groupActivations(n *need) int {
	wasReady := n.allMachinesReady
	n.allMachinesReady = t.areAllMachinesReady(n.needID)
	if n.allMachinesReady && !wasReady {
		return 1
	}
	return 0
}

// areAllMachinesReady reports whether all machines that are planned for the need are ready. It returns false if there are none.
func (t *planTracker) areAllMachinesReady(id needID) bool {
	for _, places := range t.index.byNeed[id] {
		if !places.machine.ready {
			return false
		}
	}
	return len(t.index.byNeed[id]) > 0
}

// endDeferralIfExpired lets the need's pods use retiring nodes once they have been kept off them for maxDeferral.
func (n *need) endDeferralIfExpired(now time.Time) {
	isDeferred := n.deferralStarted && !n.deferralEnded
	if isDeferred && now.Sub(n.deferredAt) >= maxDeferral {
		n.deferralEnded = true
		n.requestOnePodOfEachKey()
	}
}

// timeOutReleasedPods stops waiting for activated pods that the scheduler has not tried within releaseTimeout. A pod can go untried if
// another plugin keeps it out of the queue.
func (t *planTracker) timeOutReleasedPods(pods []*trackedPod, now time.Time) {
	for _, p := range pods {
		if p.isReleased() && now.Sub(p.releasedAt) >= releaseTimeout {
			p.releasedAt = time.Time{}
			t.scheduleProbes()
		}
	}
}

// countReleased counts the pods that the plugin has activated but the scheduler has not tried yet.
func countReleased(pods []*trackedPod) int {
	count := 0
	for _, p := range pods {
		if p.isReleased() {
			count++
		}
	}
	return count
}

// compareByAge sorts older pods first. The UID breaks ties.
func compareByAge(a, b *trackedPod) int {
	byCreation := a.pod.CreationTimestamp.Compare(b.pod.CreationTimestamp.Time)
	return cmp.Or(byCreation, cmp.Compare(a.pod.UID, b.pod.UID))
}
