package engine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
)

// The cluster refuses to drain a machine with protected pods. If an outdated one has a grace period, it is terminated instead: the
// provider drains it, and ends these pods after that period.

// protectionLag is how much later than the roll-up the provider may learn that a user has protected a whole node.
const protectionLag = 5 * time.Second

// grace is what the provider's last list, which was requested at listedAt, says about Instance.HasGracePeriod.
type grace struct {
	granted  bool
	listedAt time.Time
	// dueSince is since when the machine's pods have a place on Ready nodes; zero if they do not.
	dueSince time.Time
	// protectedSince is since when the survey has shown protected pods on a machine that is due; zero if it does not.
	protectedSince time.Time
}

// confirmed reports whether granted is newer than the protection. A node that the user has protected as a whole has no grace period.
func (g *grace) confirmed(now time.Time, protected bool) bool {
	if !protected {
		g.protectedSince = time.Time{}
		return true
	}
	g.protectedSince = earliest(g.protectedSince, now)
	return g.listedAt.Sub(g.protectedSince) >= protectionLag
}

func (g *grace) awaitsList() bool {
	return !g.dueSince.IsZero() || g.listedAt.Before(g.protectedSince.Add(protectionLag)) && g.granted
}

func (m *machine) replacedAsOutdated() bool { return m.Replaced.Kind == replacedOutdated }

// inGracePeriod reports whether the machine was terminated without a drain. Its protected pods may run for days.
func (m *machine) inGracePeriod() bool {
	return m.State == Terminating && m.replacedAsOutdated() && !m.Drained
}

// blocksReplacement reports whether the survey shows protected pods on an outdated machine that waits for its drain.
func (d *demand) blocksReplacement(m *machine) bool {
	return m.awaitsReplacement() && m.replacedAsOutdated() && d.last.Standing[m.ID] != nil && !d.unprotected(m)
}

// force terminates a machine that blocks its replacement, once its pods have another place and a later list has confirmed the grace period.
// Protected pods need that place, too: the provider may not know their protection, and evict them at once.
func (s replacer) force(now time.Time, m *machine) {
	runsThere := func(n *capacity.Need) bool { return s.demand.last.Standing[m.ID][n.ID] > 0 }
	starting := func(other *machine) bool { // later launches are for other pods of the same needs
		return other.inFlight() && other.RequestedAt.Sub(m.causedAt) < s.policy.RegistrationDeadline && s.demand.needOf(other.Allotment.Pods, runsThere) != nil
	}
	if s.demand.blocksReplacement(m) && m.group != nil && s.brakes.groups.size(now, m.group, replacement.Cause) == 0 {
		s.keep(m, "the budgets of "+m.group.Name+" allow no replacement")
		s.wake(now)
	}
	switch g := &m.grace; {
	case !g.granted || !s.demand.blocksReplacement(m) || s.brakes.stop(replacement) || s.machines.count(starting) > 0:
		g.dueSince = time.Time{}
	case g.dueSince.IsZero():
		g.dueSince = now
	case g.listedAt.Sub(g.dueSince) >= protectionLag:
		s.machines.terminate(now, m, m.replacedText()+"; the provider ends its protected pods after the grace period")
	}
}
