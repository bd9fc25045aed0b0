package plannednodes

import (
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// maxExtension limits how long a plan can be extended while its pods are still running on other nodes. Such pods can take a long time to
// arrive: a consolidation only evicts them when all of its new nodes are ready, and it drains only a few nodes at a time.
const maxExtension = 30 * time.Minute

const (
	// stallAfter is how long without any attempt the scheduler counts as stalled. While an activated pod goes untried, a working
	// scheduler tries the other waiting pods once in each releaseTimeout.
	stallAfter = 2 * releaseTimeout
	// maxStall limits how long a plan waits for a stalled scheduler.
	maxStall = 10 * time.Minute
)

// noteAttempt records that the scheduler is working.
func (t *planTracker) noteAttempt(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resumedAt = t.stallEnd(now)
	t.lastAttemptAt = now
}

// stallEnd returns when the last stall has ended, or now if it lasts.
func (t *planTracker) stallEnd(now time.Time) time.Time {
	if now.Sub(t.lastAttemptAt) > stallAfter {
		return now
	}
	return t.resumedAt
}

// expirePlans ends the plans that have expired. It keeps an expired machine until its UpcomingNode is deleted, so that an update of the
// UpcomingNode does not start the plan again.
func (t *planTracker) expirePlans(now time.Time) {
	for name, m := range t.machines {
		t.extendPlan(m, now)
		t.awaitAttempts(m, now)
		if m.expiresAt.IsZero() || now.Before(m.expiresAt) {
			continue
		}
		if !m.expired {
			m.expired = true
			t.index.remove(m)
			t.planChanged()
		}
		if !m.upcomingExists {
			delete(t.machines, name)
		}
	}
}

// extendPlan keeps a plan alive while its pods still have to be evicted from other nodes. It restarts the plan's timeout whenever the number
// of missing pods changes, and for as long as pods are missing but none of them is pending. It extends a plan by at most maxExtension.
func (t *planTracker) extendPlan(m *machine, now time.Time) {
	if m.expiresAt.IsZero() {
		t.recordPendingPods(m) // the Node is not ready yet
		return
	}
	if m.extendableUntil.IsZero() {
		// The plan's timeout has just started. Decide once whether the plan can be extended.
		t.recordPendingPods(m)
		m.extendableUntil = now
		if m.isForMovingPods() {
			m.extendableUntil = now.Add(maxExtension)
		}
	}
	if m.expired || !now.Before(m.extendableUntil) {
		return
	}
	openPlaces, anyPodPending := t.countOpenPlaces(m)
	placesChanged := openPlaces != m.lastOpenPlaces
	isWaitingForEvictions := openPlaces > 0 && !anyPodPending
	if placesChanged || isWaitingForEvictions {
		m.expiresAt = now.Add(t.reservationTime)
	}
	m.lastOpenPlaces = openPlaces
}

// awaitAttempts restarts the plan's timeout after a stall, if the scheduler has yet to try the planned pods on their node. So the time in which
// it is paused or not the leader does not count.
func (t *planTracker) awaitAttempts(m *machine, now time.Time) {
	if m.expired || !m.ready || !now.Before(m.firstReadyAt.Add(maxStall)) {
		return
	}
	for profile, places := range m.places {
		// A pod that fails on its planned nodes moves to another need. The members of a group stay, so their first attempt counts.
		n := t.needs[needID{profile: profile}]
		awaitsRetry := n != nil && len(n.awaitingRelease)+len(n.retriedByQueue) > 0
		if awaitsRetry && places.open() > 0 && (!n.isGroup || !places.attempted) {
			m.expiresAt = timeutil.Latest(m.expiresAt, t.stallEnd(now).Add(t.reservationTime))
			return
		}
	}
}

// awaitBinding restarts the plan's timeout after the binding of a planned pod has failed.
func (t *planTracker) awaitBinding(m *machine, now time.Time) {
	if !m.expired && now.Before(m.firstReadyAt.Add(maxStall)) {
		m.expiresAt = timeutil.Latest(m.expiresAt, now.Add(t.reservationTime))
	}
}

// countOpenPlaces returns how many planned pods the machine is still missing, and whether any pending pod could be one of them.
func (t *planTracker) countOpenPlaces(m *machine) (openPlaces int, anyPodPending bool) {
	for profile, places := range m.places {
		if places.open() <= 0 {
			continue
		}
		openPlaces += places.open()
		anyPodPending = anyPodPending || t.hasPendingPod(profile)
	}
	return openPlaces, anyPodPending
}

// recordPendingPods notes which of the machine's planned profiles have had a pending pod. A pod that is already scheduled on the machine
// counts too.
func (t *planTracker) recordPendingPods(m *machine) {
	for profile, places := range m.places {
		if !places.hadPendingPod {
			places.hadPendingPod = places.taken > 0 || t.hasPendingPod(profile)
		}
	}
}

// hasPendingPod reports whether any pod with the profile is pending. This includes pods that did not fit on their planned nodes.
func (t *planTracker) hasPendingPod(profile string) bool {
	return t.needs[needID{profile: profile}] != nil || t.needs[needID{profile: profile, didNotFit: true}] != nil
}

// isForMovingPods guesses whether the machine was launched for pods that will be moved from other nodes. Such pods are not pending during
// the launch, so it returns true if more than half of the planned profiles had no pending pod then. It does not require this of all
// profiles, because a pod can be pending for an unrelated reason.
func (m *machine) isForMovingPods() bool {
	profilesWithoutPendingPod := 0
	for _, places := range m.places {
		if !places.hadPendingPod {
			profilesWithoutPendingPod++
		}
	}
	return profilesWithoutPendingPod > len(m.places)/2
}
