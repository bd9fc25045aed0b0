package engine

import "time"

// earliest returns the earlier time, and ignores zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// latest returns the later time.
func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// notAfter returns t, or now if t is later.
func notAfter(now, t time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t
}
