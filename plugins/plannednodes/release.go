package plannednodes

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// releasePeriod is how often the plugin checks its deadlines. New places are handled immediately.
	releasePeriod = 250 * time.Millisecond
	// releaseTimeout is how long the plugin waits for the scheduler to try a released pod. After that, it may release another pod instead.
	releaseTimeout = 10 * time.Second

	// probePeriod is the minimum pause between the attempt of a probe and the next round of probes. Without this pause, a slow scheduler
	// would never reach the end of its queue, where Coscheduling puts a gang that has failed.
	probePeriod = time.Second
	// probeRounds is how many rounds of probes follow after resources became free. One round is not enough, because the scheduler's cache
	// may be behind this plugin.
	probeRounds = 2

	// maxDeferral is how long pods are kept off a retiring node if no machine is launched for them. It is shorter than the autoscaler's
	// settle time. After that time, the autoscaler would assume that an unknown scheduling rule keeps the pods pending.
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

// requestRelease wakes up the loop that calls release. It never blocks.
func (t *planTracker) requestRelease() {
	select {
	case t.releaseRequests <- struct{}{}:
	default:
	}
}

// scheduleProbes records that resources may have become free, so that release retries one pod of each need.
func (t *planTracker) scheduleProbes() { t.probeRoundsLeft = probeRounds }

// release removes expired plans and returns the pods to activate:
//
//   - For each need, it returns as many pods as the need has usable places. This includes pods in back-off.
//   - It returns the pods that were held for places that will not exist.
//   - After resources became free, it returns all nominated pods, and one pod of each need as a probe. If the scheduler finds a node for
//     that pod, the next call returns another pod of the need.
func (t *planTracker) release(now time.Time) []*corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expirePlans(now)
	isProbeRound := t.tryStartProbeRound(now)
	var released []*corev1.Pod
	for _, n := range t.needs {
		released = t.releaseNeed(released, n, isProbeRound, now)
	}
	return released
}

// tryStartProbeRound starts a round of probes if one is scheduled and probePeriod has passed. It reports whether it has started one.
func (t *planTracker) tryStartProbeRound(now time.Time) bool {
	if t.probeAttempted {
		t.lastProbeAt = now
		t.probeAttempted = false
	}
	if t.probeRoundsLeft <= 0 || now.Sub(t.lastProbeAt) < probePeriod {
		return false
	}
	t.probeRoundsLeft--
	t.lastProbeAt = now
	return true
}

// releaseNeed chooses the pods of one need to activate. It marks them as released, and appends them to released.
func (t *planTracker) releaseNeed(released []*corev1.Pod, n *need, isProbeRound bool, now time.Time) []*corev1.Pod {
	usablePlaces, moreComing := t.countPlaces(n.needID, now)
	if n.inGroupCycle {
		usablePlaces = t.groupActivations(n)
	}
	if !moreComing {
		n.endDeferralIfExpired(now)
	}
	candidates := slices.Collect(maps.Values(n.awaitingRelease))
	if usablePlaces > 0 {
		candidates = slices.AppendSeq(candidates, maps.Values(n.retriedByQueue))
	}
	t.expireReleases(candidates, now)

	budget := releaseBudget{
		places:       usablePlaces - countReleased(candidates),
		moreComing:   moreComing,
		isProbeRound: isProbeRound,
		wantsProbe:   isProbeRound || n.probeRequested,
	}
	n.probeRequested = false
	if budget.places > 0 || budget.wantsProbe {
		// The oldest pods get the places. The random order of a map would make simulations unrepeatable.
		slices.SortFunc(candidates, compareByAge)
	}
	for _, p := range candidates {
		if !p.isReleased() && budget.tryAdmit(p) {
			p.releasedAt = now
			released = append(released, p.pod)
		}
	}
	return released
}

// releaseBudget limits how many pods of one need a call of release activates.
type releaseBudget struct {
	// places is the number of usable places for which no pod has been released yet.
	places int
	// moreComing is true if the need will get more usable places soon.
	moreComing bool
	// isProbeRound is true if this call of release probes all needs, because resources became free.
	isProbeRound bool
	// wantsProbe is true if one more pod may be released without a place.
	wantsProbe bool
}

// tryAdmit reports whether to release the pod. If the pod uses up a place or the probe, tryAdmit deducts that from the budget.
func (b *releaseBudget) tryAdmit(p *trackedPod) bool {
	if p.waitReason == heldForMachine && !b.moreComing {
		return true // there is no machine left to wait for
	}
	if b.places > 0 {
		b.places--
		return true
	}
	if p.waitReason == attemptFailed {
		return false // the scheduler's queue retries this pod
	}
	if b.isProbeRound && p.pod.Status.NominatedNodeName != "" {
		return true // the freed resources may be on its nominated node
	}
	if b.wantsProbe {
		b.wantsProbe = false
		p.isProbe = b.isProbeRound
		return true
	}
	return false
}

// groupActivations returns how many members of an in-tree PodGroup to activate. It returns 1 once, when all machines with places for the
// group have become ready. Otherwise it returns 0.
func (t *planTracker) groupActivations(n *need) int {
	wasReady := n.allMachinesReady
	n.allMachinesReady = t.areAllMachinesReady(n.needID)
	if n.allMachinesReady && !wasReady {
		return 1
	}
	return 0
}

// areAllMachinesReady reports whether the need has places, and all machines with these places are ready.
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
		n.probeRequested = true
	}
}

// expireReleases stops waiting for released pods that the scheduler has not tried within releaseTimeout. This happens if another plugin
// keeps a pod out of the queue.
func (t *planTracker) expireReleases(pods []*trackedPod, now time.Time) {
	for _, p := range pods {
		if p.isReleased() && now.Sub(p.releasedAt) >= releaseTimeout {
			p.releasedAt = time.Time{}
			t.scheduleProbes()
		}
	}
}

// countReleased counts the pods that were released, and that the scheduler has not tried yet.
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
