package plannednodes

import "time"

// maxExtension is how long a plan can be extended for pods that still run on other nodes. Such pods can take long to arrive: a
// consolidation only evicts them when all of its new nodes are ready, and it drains only a few nodes at a time.
const maxExtension = 30 * time.Minute

// expirePlans ends the plans that have expired. It keeps an expired machine until its UpcomingNode is deleted, so that an update of the
// UpcomingNode does not start the plan again.
func (t *planTracker) expirePlans(now time.Time) {
	for name, m := range t.machines {
		t.extendPlan(m, now)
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

// extendPlan keeps a plan alive while its pods still have to be evicted from other nodes. It restarts the reservation time if the number
// of open places has changed, or if no pending pod could fill an open place. It extends a plan by at most maxExtension.
func (t *planTracker) extendPlan(m *machine, now time.Time) {
	if m.expiresAt.IsZero() {
		t.recordPendingPods(m) // the Node is not ready yet
		return
	}
	if m.extendableUntil.IsZero() {
		// The reservation time has just started. Decide once whether this plan can be extended.
		t.recordPendingPods(m)
		m.extendableUntil = now
		if m.isForRunningPods() {
			m.extendableUntil = now.Add(maxExtension)
		}
	}
	if m.expired || !now.Before(m.extendableUntil) {
		return
	}
	openPlaces, anyPodPending := t.countOpenPlaces(m)
	placesChanged := openPlaces != m.lastOpenPlaces
	waitsForEvictions := openPlaces > 0 && !anyPodPending
	if placesChanged || waitsForEvictions {
		m.expiresAt = now.Add(t.reservationTime)
	}
	m.lastOpenPlaces = openPlaces
}

// countOpenPlaces returns the number of open places on the machine, and whether a pod is pending for any of them.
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

// recordPendingPods sets hadPendingPod for each need of the plan that has a pending pod, or whose pods have already taken a place.
func (t *planTracker) recordPendingPods(m *machine) {
	for profile, places := range m.places {
		if !places.hadPendingPod {
			places.hadPendingPod = places.taken > 0 || t.hasPendingPod(profile)
		}
	}
}

// hasPendingPod reports whether a pod with the profile is pending. Refused pods count too.
func (t *planTracker) hasPendingPod(profile string) bool {
	return t.needs[needID{profile: profile}] != nil || t.needs[needID{profile: profile, refused: true}] != nil
}

// isForRunningPods reports whether the machine seems to be launched for pods that still run on other nodes. That is the case if most needs
// of its plan had no pending pod during the launch. A majority is enough, because a need can have a pending pod for an unrelated reason.
func (m *machine) isForRunningPods() bool {
	needsWithoutPendingPod := 0
	for _, places := range m.places {
		if !places.hadPendingPod {
			needsWithoutPendingPod++
		}
	}
	return needsWithoutPendingPod > len(m.places)/2
}
