package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/times"
)

const (
	// missedRollUps is how many periods without a roll-up make a gap, but at least shortestGap.
	missedRollUps = 3
	shortestGap   = 30 * time.Second
	// catchUp is how long after a gap the cluster may take to report what has happened meanwhile.
	catchUp = 10 * time.Second
	// maxGaps bounds the gaps that are told apart.
	maxGaps = 64
)

// contact is when a cluster has reported. Only movedAt is stored: all time before the first roll-up of a process is a gap.
type contact struct {
	// heardAt is the time of the last roll-up, and lapsesAt when a gap begins without another one.
	heardAt, lapsesAt time.Time
	// movedAt is when another cluster last took over the ID.
	movedAt time.Time
	// gaps has the oldest first.
	gaps []interval
	// awaited: a rule waits for the next roll-up.
	awaited bool
}

type interval struct{ from, to time.Time }

// heard records a roll-up, after which the next one is due within the patience.
func (c *contact) heard(now time.Time, patience time.Duration) {
	if !c.current(now) {
		c.gaps = append(c.gaps, interval{c.heardAt, now})
	}
	if len(c.gaps) > maxGaps {
		c.gaps[1].from = c.gaps[0].from
		c.gaps = c.gaps[1:]
	}
	c.heardAt = times.Latest(c.heardAt, now)
	c.lapsesAt = c.heardAt.Add(patience)
}

func (c *contact) current(now time.Time) bool { return !now.After(c.lapsesAt) }

// caughtUpAt returns from when the cluster's reports cover the last gap.
func (c *contact) caughtUpAt() time.Time {
	if len(c.gaps) == 0 {
		return time.Time{}
	}
	return c.gaps[len(c.gaps)-1].to.Add(catchUp)
}

// deadline returns when the cluster will have reported for so long since start.
func (c *contact) deadline(start time.Time, limit time.Duration) time.Time {
	end := start.Add(limit)
	for _, gap := range c.gaps {
		if gap.to.After(start) && gap.from.Before(end) {
			end = end.Add(gap.to.Sub(times.Latest(gap.from, start)))
		}
		if gap.to.After(start) {
			end = times.Latest(end, gap.to.Add(catchUp))
		}
	}
	return end
}

// reportedFor reports whether the cluster has reported for so long since start, and still does. Deadlines that end a machine use it in
// place of before.
func (s *scope) reportedFor(now, start time.Time, limit time.Duration) bool {
	end := s.contact.deadline(start, limit)
	return !s.before(now, end) && s.reportedSince(now, end)
}

// reportedSince reports whether there is a current roll-up from t or later. If not, the cluster is planned again after the next one.
func (s *scope) reportedSince(now, t time.Time) bool {
	if s.contact.current(now) && !s.contact.heardAt.Before(t) {
		return true
	}
	s.contact.awaited = true
	if s.contact.current(now) { // a runner passes unchanged roll-ups on only when it has something else to do
		s.after(now, catchUp)
	}
	return false
}
