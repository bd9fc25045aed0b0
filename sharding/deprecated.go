package sharding

import "time"

// AfterBarrier means that a read has to wait until the cache is complete.
//
// Deprecated: Use AfterWait.
const AfterBarrier = AfterWait

// PhaseQuitting members stop even if no other member can own their Virtual Nodes.
//
// Deprecated: Use PhaseLeaving. Members that stay in that case have PhaseUnready.
const PhaseQuitting = PhaseLeaving

// Awaiting returns the Virtual Nodes for which reads of r wait.
//
// Deprecated: Use Missing.
func (m *Member) Awaiting(r Resource) Set { return m.Missing(r) }

// Cached returns the Virtual Nodes for which the cache of r is complete.
//
// Deprecated: Use Read, which tells where to read one Virtual Node from.
func (m *Member) Cached(r Resource) Set {
	if c := m.caches[r]; c != nil {
		return c.watched()
	}
	return nil
}

// QuietAt returns the time from which no pending write of this process can succeed any more.
//
// Deprecated: Use Quiet.
func (m *Member) QuietAt() (at Instant) {
	for _, until := range m.inFlight {
		at = max(at, until)
	}
	return at
}

// WroteBlindly reports a write without a response, which may succeed before until.
//
// Deprecated: Use WroteUnknown.
func (m *Member) WroteBlindly(t Ticket, until Instant) { m.WroteUnknown(t, until) }

// SliceOf returns the slice, counted since the Unix epoch, in which key is due in the period that contains t.
//
// Deprecated: Use Tick and Due.At.
func (r Resync) SliceOf(key string, t time.Time) int64 {
	start := floorDiv(floorDiv(t.Unix(), r.slice()), r.slices()) * r.slices()
	return start + r.offset(key, start)
}
