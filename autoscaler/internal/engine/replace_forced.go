package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
)

// The cluster refuses to drain a machine with protected pods. If an outdated one has a grace period, it is terminated instead: the
// provider drains it, and ends these pods after that period.

// terminateIfBlocked terminates a machine that blocks its replacement, once its pods have another place and a later list has confirmed the grace period.
// Protected pods need that place, too: the provider may not know their protection, and evict them at once.
func (s replacer) terminateIfBlocked(now time.Time, m *machine.Machine) {
	runsThere := func(n *capacity.Need) bool { return s.demand.Last.Standing[m.ID][n.ID] > 0 }
	starting := func(other *machine.Machine) bool { // later launches are for other pods of the same needs
		return other.InFlight() && other.RequestedAt.Sub(m.CausedAt) < s.Policy.RegistrationDeadline && s.demand.NeedOf(other.Allotment.Pods, runsThere) != nil
	}
	if s.demand.BlocksReplacement(m) && m.NodeGroup != nil && s.brakes.groups.budgetSize(now, m.NodeGroup, replacement.Cause) == 0 {
		s.cancel(m, "the budgets of "+m.NodeGroup.Name+" allow no replacement")
		s.Wake(now)
	}
	switch g := &m.Grace; {
	case !g.Granted || !s.demand.BlocksReplacement(m) || s.brakes.stops(replacement) || s.machines.Count(starting) > 0:
		g.DueSince = time.Time{}
	case g.DueSince.IsZero():
		g.DueSince = now
	case g.ListedAt.Sub(g.DueSince) >= machine.ProtectionLag:
		s.machines.Terminate(now, m, m.ReplacedText()+"; the provider ends its protected pods after the grace period")
	}
}
