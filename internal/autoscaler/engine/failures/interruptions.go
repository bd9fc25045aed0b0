package failures

import (
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
)

// A spot pool is avoided until it has been calm for calmTime. If it is interrupted again soon after that, the time is doubled, up to maxCalmTime.
const (
	calmTime    = 30 * time.Minute
	maxCalmTime = 2 * time.Hour
)

// Interruptions has the spot pools that were interrupted lately. It is not stored.
type Interruptions struct {
	*scope.Scope
	of map[inventory.Pool]interruptionBackoff
}

// NewInterruptions returns the state in which all pools are calm.
func NewInterruptions(s *scope.Scope) Interruptions {
	return Interruptions{Scope: s, of: map[inventory.Pool]interruptionBackoff{}}
}

type interruptionBackoff struct {
	// at is when the pool was last interrupted, or was sold out after that.
	at   time.Time
	calm time.Duration
}

func (u interruptionBackoff) until() time.Time { return u.at.Add(u.calm) }

func (u interruptionBackoff) forgotten(now time.Time) bool { return now.Sub(u.until()) >= calmTime }

// Record records an interruption.
func (s Interruptions) Record(now time.Time, at inventory.Pool) {
	switch last := s.of[at]; {
	case last.forgotten(now):
		s.of[at] = interruptionBackoff{at: now, calm: calmTime}
	case now.Before(last.until()):
		s.of[at] = interruptionBackoff{at: now, calm: last.calm}
	default:
		s.of[at] = interruptionBackoff{at: now, calm: backoff.Next(last.calm, calmTime, maxCalmTime)}
	}
}

// Avoided returns the domains that have not been calm for long enough, by offering.
func (s Interruptions) Avoided(now time.Time) map[string][]string {
	out := map[string][]string{}
	for _, at := range inventory.SortedPools(s.of) {
		if s.Offering(at.Offering) != nil && s.Stock.Total(at) == 0 {
			s.of[at] = interruptionBackoff{at: now, calm: s.of[at].calm}
		}
		if s.RequeueIfBefore(now, s.of[at].until()) {
			out[at.Offering] = append(out[at.Offering], at.Domain)
		} else if s.of[at].forgotten(now) {
			delete(s.of, at)
		}
	}
	return out
}
