// Package timeutil compares points in time. It never reads the clock. Start reading at Earliest.
package timeutil

import "time"

// Earliest returns the earlier time, and ignores zero.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Latest returns the later time.
func Latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// NotAfter returns t, or now if t is later.
func NotAfter(now, t time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t
}
