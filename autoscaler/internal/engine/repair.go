package engine

import (
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

// repair is the replacement of a machine whose Node is not Ready.
var repair = removal.Removal{Cause: capacity.RemovalReplaced, Forced: true}

const (
	// outageHold is how long repairs wait if too many Nodes are not Ready. outagePause is then the least time between two of them.
	outageHold  = 90 * time.Minute
	outagePause = 5 * time.Minute
)

// repairs terminates the machines whose Nodes have not been Ready for too long. They wait for no drain, as they end no Ready pod.
//
// If more Nodes are not Ready than may be replaced, the cause is probably the network or the control plane, and they may come back. In such an
// outage, they are repaired late, one at a time, and only while another Node is Ready.
type repairs struct {
	*scope
	machines *machines
	brakes   *brakes
	// outage: too many Nodes were not Ready in the last pass.
	outage bool
	// slow: the repairs of an outage have begun, and some Node is still not Ready.
	slow bool
	// lastAt is the time of the last repair.
	lastAt time.Time
}

func (s *repairs) run(now time.Time) {
	unready := slices.DeleteFunc(slices.Clone(s.machines.sorted()), func(m *machine) bool { return !m.unready(now) })
	limit, _ := s.brakes.maxReplacements()
	if len(unready) > limit && !s.outage {
		s.note("", fmt.Sprintf("repairs are held back: %d nodes are not Ready, and replacement.maxNodes allows %d", len(unready), limit))
	}
	s.outage = len(unready) > limit
	s.slow = s.slow && len(unready) > 0
	if len(unready) == 0 || s.brakes.stop(repair) || s.slow && s.before(now, s.lastAt.Add(outagePause)) {
		return
	}
	wait := s.policy.UnreadyAfter
	if s.outage {
		if s.machines.count((*machine).up) == len(unready) {
			return
		}
		wait = max(wait, outageHold)
	}
	if s.outage || s.slow {
		limit = min(limit, 1)
	}
	running := s.machines.count(func(m *machine) bool {
		return m.Replaced.Kind == replacedUnready && s.before(now, m.Since.Add(outageHold)) // the provider may never finish one
	})
	for _, m := range unready {
		if running < limit && s.machines.evidence.downFor(now, m, m.unreadySince, wait) {
			running++
			s.start(now, m, wait)
		}
	}
}

func (s *repairs) start(now time.Time, m *machine, waited time.Duration) {
	s.slow = s.slow || s.outage
	s.lastAt = now
	m.cause, m.Renewed = repair.Cause, false
	m.Replaced = replacementReason{replacedUnready, fmt.Sprintf("its Node has not been Ready for %s", waited)}
	s.machines.terminate(now, m, m.replacedText())
}
