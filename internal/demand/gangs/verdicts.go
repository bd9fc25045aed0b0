package gangs

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/plan"
)

// patience is how long a gang may have all its new nodes and not start, before its static room is doubted. It is more than a scheduler's
// back-off, and less than the autoscaler's settle time, after which that would suspect the new nodes.
const patience = 20 * time.Second

// SetVerdicts takes the autoscaler's answers to earlier roll-ups, for the next Apply. verdict returns "" for an unknown need.
func (t *Tracker) SetVerdicts(now time.Time, verdict func(need string) plan.VerdictState) {
	t.now = now
	t.verdict = verdict
}

// allAre reports whether some of the members were in the last roll-up, and all of these have that verdict.
func (p *pass) allAre(state plan.VerdictState, members []*member) bool {
	if p.tracker.verdict == nil || !slices.ContainsFunc(members, func(m *member) bool { return m.Counted }) {
		return false
	}
	return !slices.ContainsFunc(members, func(m *member) bool {
		need, _ := p.rollup.NeedOf(nameOf(m.pod))
		return m.Counted && p.tracker.verdict(need) != state
	})
}

// doubts reports whether the gang has failed to start with static room for so many members. The scheduler then has a rule that is unknown here.
func (p *pass) doubts(g *gang, seen *seenRoom, room int) bool {
	now := p.tracker.now
	if !seen.metSince.IsZero() && now.Sub(seen.metSince) >= patience {
		seen.doubted = max(seen.doubted, room)
	}
	if !p.allAre(plan.VerdictMet, g.pending) {
		seen.metSince = time.Time{}
	} else if seen.metSince.IsZero() {
		seen.metSince = now
	}
	return room <= seen.doubted
}
