package scope

import (
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

const (
	// MissedRollUps is how many periods without a roll-up make a gap.
	MissedRollUps = 3
	// ShortestGap is the least time without a roll-up that is a gap.
	ShortestGap = 30 * time.Second
	// catchUp is how long after a gap the cluster may take to report what has happened meanwhile.
	catchUp = 10 * time.Second
	// maxGaps bounds the gaps that are told apart.
	maxGaps = 64
)

// Contact is when a cluster has reported. Only MovedAt is stored: all time before the first roll-up of a process is a gap.
type Contact struct {
	// HeardAt is the time of the last roll-up, and LapsesAt when a gap begins without another one.
	HeardAt, LapsesAt time.Time
	// MovedAt is when another cluster last took over the ID.
	MovedAt time.Time
	// gaps has the oldest first.
	gaps []interval
	// Awaited: a rule waits for the next roll-up.
	Awaited bool
}

type interval struct{ from, to time.Time }

// Heard records a roll-up, after which the next one is due within the patience.
func (c *Contact) Heard(now time.Time, patience time.Duration) {
	if !c.Current(now) {
		c.gaps = append(c.gaps, interval{from: c.HeardAt, to: now})
	}
	if len(c.gaps) > maxGaps {
		c.gaps[1].from = c.gaps[0].from
		c.gaps = c.gaps[1:]
	}
	c.HeardAt = timeutil.Latest(c.HeardAt, now)
	c.LapsesAt = c.HeardAt.Add(patience)
}

// Current reports whether the last roll-up is so recent that no gap has begun.
func (c *Contact) Current(now time.Time) bool { return !now.After(c.LapsesAt) }

// CaughtUpAt returns from when the cluster's reports cover the last gap.
func (c *Contact) CaughtUpAt() time.Time {
	if len(c.gaps) == 0 {
		return time.Time{}
	}
	return c.gaps[len(c.gaps)-1].to.Add(catchUp)
}

// Deadline returns when the cluster will have reported for so long since start.
func (c *Contact) Deadline(start time.Time, limit time.Duration) time.Time {
	end := start.Add(limit)
	for _, gap := range c.gaps {
		if gap.to.After(start) && gap.from.Before(end) {
			end = end.Add(gap.to.Sub(timeutil.Latest(gap.from, start)))
		}
		if gap.to.After(start) {
			end = timeutil.Latest(end, gap.to.Add(catchUp))
		}
	}
	return end
}

// ReportedFor reports whether the cluster has reported for so long since start, and still does. Deadlines that end a machine use it in
// place of RequeueIfBefore.
func (s *Scope) ReportedFor(now, start time.Time, limit time.Duration) bool {
	end := s.Contact.Deadline(start, limit)
	return !s.RequeueIfBefore(now, end) && s.ReportedSince(now, end)
}

// ReportedSince reports whether there is a current roll-up from t or later. If not, the cluster is planned again after the next one.
func (s *Scope) ReportedSince(now, t time.Time) bool {
	if s.Contact.Current(now) && !s.Contact.HeardAt.Before(t) {
		return true
	}
	s.Contact.Awaited = true
	if s.Contact.Current(now) { // a runner passes unchanged roll-ups on only when it has something else to do
		s.RequeueAfter(now, catchUp)
	}
	return false
}
