package shares

import (
	"cmp"
	"maps"
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/inflight"
)

// StableSupply follows the supply, but only in changes that last. A count, UpcomingNodes and Nodes are separate objects, so for a moment a machine
// may be in none of them, or in two. Kueue would preempt for the first, and give quota for the second.
type StableSupply map[Cell]*level

type level struct {
	// Supply is in effect.
	Supply
	// changes are the latest totals, the oldest first. All are above it, or all below it.
	changes []change
}

type change struct {
	Supply
	since time.Time
}

// Update takes a measurement. It returns the supply that is in effect, and when that may change next; zero: not by itself. A cell that
// is no longer known has no supply, at once.
func (s StableSupply) Update(measured map[Cell]Supply, now time.Time) (supply Amounts, next time.Time) {
	maps.DeleteFunc(s, func(cell Cell, _ *level) bool {
		_, known := measured[cell]
		return !known
	})
	supply = Amounts{}
	for cell, m := range measured {
		s[cell] = cmp.Or(s[cell], &level{Supply: m})
		next = timeutil.Earliest(next, s[cell].update(m, now))
		supply[cell] = s[cell].Total
	}
	return supply, next
}

func (l *level) update(m Supply, now time.Time) (due time.Time) {
	side := cmp.Compare(m.Total, l.Total)
	if side == 0 {
		*l = level{Supply: m}
		return time.Time{}
	}
	if len(l.changes) > 0 && cmp.Compare(l.changes[0].Total, l.Total) != side {
		l.changes = nil
	}
	if len(l.changes) == 0 || l.changes[len(l.changes)-1].Total != m.Total {
		l.changes = append(l.changes, change{Supply: m, since: now})
	}
	for len(l.changes) > 0 {
		due = l.changes[0].since.Add(inflight.Settle)
		if side < 0 && m.OnNodes < l.OnNodes {
			due = inflight.ReturnsBy(l.changes[0].since, m.Accounted)
		}
		if now.Before(due) {
			return due
		}
		// Only the change to the nearest total has lasted all that time.
		nearest := 0
		for i, c := range l.changes {
			if cmp.Compare(c.Total, l.changes[nearest].Total) != side {
				nearest = i
			}
		}
		l.Supply = l.changes[nearest].Supply
		l.changes = l.changes[nearest+1:]
	}
	l.Supply = m
	return time.Time{}
}
