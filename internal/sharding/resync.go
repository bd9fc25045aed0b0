package sharding

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"
)

// A Resync enqueues every key once per Period. Each Period has slices of a minute, or of length Slice, and each tick
// enqueues only the keys of the slices that are due. The slice of a key is a hash of the key and the start of the
// period. So there is no state, every process computes the same, and a key has another slice in each period.
type Resync struct {
	// Period is a multiple of Slice. Periods are counted from the Unix epoch in UTC.
	Period time.Duration
	// Slice is the length of a slice, in whole seconds. Zero means a minute.
	Slice time.Duration
}

// Validate checks both fields. field is the name of the Resync in the error.
func (r Resync) Validate(field string) error {
	if r.Slice < 0 || r.Slice%time.Second != 0 {
		return fmt.Errorf("%s.slice: %s is not a whole number of seconds", field, r.Slice)
	}
	slice := cmp.Or(r.Slice, time.Minute)
	if r.Period < slice || r.Period%slice != 0 {
		return fmt.Errorf("%s.period: %s is not a whole number of slices of %s, at least 1", field, r.Period, slice)
	}
	return nil
}

// slice is the length of a slice in seconds, and slices is their number in a period.
func (r Resync) slice() int64  { return int64(cmp.Or(r.Slice, time.Minute) / time.Second) }
func (r Resync) slices() int64 { return int64(r.Period/time.Second) / r.slice() }

// Due has the slices that a tick has to enqueue. Has reports whether a key is in one of them.
type Due struct {
	// From and To are the first slice that is due, and the first one that is not, counted since the Unix epoch.
	From, To int64
	resync   Resync
}

// Tick returns the slices that are due at time now. last is the result of Done of the previous tick. The caller keeps
// it, if possible also over restarts. A slice is due when it has ended, so:
//
//   - a tick that comes early returns fewer slices, or none, and the next one the rest;
//   - a tick that comes late, or after others were missed, returns all slices since the last one done;
//   - a clock that is set back returns nothing until it has caught up.
//
// If last is zero, after a start without the state of earlier ticks, Tick starts with the present slice, as all keys
// are reconciled after a start anyway.
func (r Resync) Tick(last, now time.Time) Due {
	to := floorDiv(now.Unix(), r.slice())
	from := to
	if !last.IsZero() {
		from = min(floorDiv(last.Unix(), r.slice()), to)
	}
	return Due{From: from, To: to, resync: r}
}

// Done returns the time up to which all slices are done after the due keys were enqueued. It is the argument last of
// the next Tick. It never decreases: if the clock was set back, it is last.
func (d Due) Done(last time.Time) time.Time {
	done := time.Unix(d.To*d.resync.slice(), 0).UTC()
	if done.Before(last) {
		return last
	}
	return done
}

// Has reports whether key is due. If several periods were missed, it is still enqueued only once.
func (d Due) Has(key string) bool {
	_, due := d.At(key)
	return due
}

// At returns the start of the first due slice of the key, and false if it is not due.
func (d Due) At(key string) (time.Time, bool) {
	period := d.resync.slices()
	for start := floorDiv(d.From, period) * period; start < d.To; start += period {
		if at := start + d.resync.offset(key, start); d.From <= at && at < d.To {
			return time.Unix(at*d.resync.slice(), 0).UTC(), true
		}
	}
	return time.Time{}, false
}

// offset is the key's slice within the period that starts at slice start. The hash is salted with start. The salt has
// a fixed length of eight bytes, so different pairs of salt and key have different hash inputs.
func (r Resync) offset(key string, start int64) int64 {
	var buf [128]byte
	salted := binary.BigEndian.AppendUint64(buf[:0], uint64(start))
	sum := sha256.Sum256(append(salted, key...))
	return int64(binary.BigEndian.Uint64(sum[:8]) % uint64(r.slices()))
}

// floorDiv rounds toward minus infinity, so that times before 1970 are correct.
func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}
