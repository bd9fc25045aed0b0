package plannednodes

import "time"

// maxWait is how long a plan waits for pods that still run elsewhere. The pods of a consolidation are evicted only when all of its new nodes
// are ready, and a few nodes at a time.
const maxWait = 30 * time.Minute

// expire ends the plans whose time is over.
func (c *plans) expire(now time.Time) {
	for id, m := range c.machines {
		c.await(m, now)
		if m.expires.IsZero() || now.Before(m.expires) {
			continue
		}
		if !m.expired {
			m.expired = true
			c.index.remove(m)
			c.planChanged()
		}
		if !m.announced {
			delete(c.machines, id)
		}
	}
}

// await postpones the end of a plan for pods that still run elsewhere. Its time runs only while a pod is pending and takes no place.
func (c *plans) await(m *machine, now time.Time) {
	if m.expires.IsZero() {
		c.notePending(m)
		return
	}
	if m.waitsUntil.IsZero() {
		c.notePending(m)
		m.waitsUntil = now
		if m.isForRunningPods() {
			m.waitsUntil = now.Add(maxWait)
		}
	}
	if m.expired || !now.Before(m.waitsUntil) {
		return
	}
	open := 0
	pending := false
	for id, p := range m.places {
		open += max(0, p.open())
		pending = pending || (p.open() > 0 && c.hasPending(id))
	}
	if open != m.open || (open > 0 && !pending) {
		m.expires = now.Add(c.reservation)
	}
	m.open = open
}

// notePending marks the places of a machine whose pods are pending, or have come.
func (c *plans) notePending(m *machine) {
	for id, p := range m.places {
		p.wasPending = p.wasPending || p.placed > 0 || c.hasPending(id)
	}
}

func (c *plans) hasPending(profile string) bool {
	return c.needs[needID{profile: profile}] != nil || c.needs[needID{profile: profile, refused: true}] != nil
}

// isForRunningPods reports whether most needs of the plan had no pending pod while the node was launched. Some may have had one for another reason.
func (m *machine) isForRunningPods() bool {
	running := 0
	for _, p := range m.places {
		if !p.wasPending {
			running++
		}
	}
	return 2*running > len(m.places)
}
