package engine

import (
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
)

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
	*scope.Scope
	machines *lifecycle.Machines
	brakes   *brakes
	// outage: too many Nodes were not Ready in the last pass.
	outage bool
	// held: that is so, or some Nodes of an outage are left.
	held bool
	// lastAt is the time of the last repair.
	lastAt time.Time
}

func (s *repairs) run(now time.Time) {
	unready := slices.DeleteFunc(slices.Clone(s.machines.Sorted()), func(m *machine.Machine) bool { return !m.Unready(now) })
	anyReady := s.machines.Count((*machine.Machine).Up) > len(unready)
	// A Node that is kept on purpose would turn each later failure into an outage.
	unready = slices.DeleteFunc(unready, func(m *machine.Machine) bool { return m.NoRepair != "" })
	limit, _ := s.brakes.maxReplacements()
	if len(unready) > limit && !s.outage {
		s.Note("", fmt.Sprintf("repairs are held back: %d nodes are not Ready, and replacement.maxNodes allows %d", len(unready), limit))
	}
	s.outage = len(unready) > limit
	s.held = s.outage
	running := s.machines.Count(func(m *machine.Machine) bool { return isBeingRepaired(now, s.Scope, m) })
	for _, m := range unready {
		allowed := !s.outage
		if s.outageHoldIsOver(now, m) {
			s.held = true
			// The pods of a local volume can run nowhere else, so a repair would only destroy their data.
			allowed = anyReady && running == 0 && !s.RequeueIfBefore(now, s.lastAt.Add(outagePause)) && s.brakes.demand.Last.Local()[m.ID] == 0
		}
		allowed = allowed && s.brakes.groups.allowsRepair(now, m.NodeGroup)
		if allowed && running < limit && !s.brakes.stops(repair) && s.machines.NodeHealth.DownFor(now, m, m.Downtime.Get().UnreadySince, s.Policy.UnreadyAfter) {
			running++
			s.start(now, m)
		}
	}
}

// outageHoldIsOver records since when a Node is part of an outage, and reports whether the hold is over. With reclaims disabled it records nothing,
// so that an earlier release can read the record.
func (s *repairs) outageHoldIsOver(now time.Time, m *machine.Machine) bool {
	switch {
	case s.brakes.disabledReason() != "":
		s.machines.EndOutage(m)
	case s.outage && m.Downtime.Get().OutageSince.IsZero():
		m.Downtime.Edit().OutageSince = m.Downtime.Get().UnreadySince
		s.ScheduleSave()
	}
	return !m.Downtime.Get().OutageSince.IsZero() && !s.RequeueIfBefore(now, m.Downtime.Get().OutageSince.Add(outageHold))
}

func (s *repairs) start(now time.Time, m *machine.Machine) {
	waited := s.Policy.UnreadyAfter
	if !m.Downtime.Get().OutageSince.IsZero() {
		waited = now.Sub(m.Downtime.Get().OutageSince).Round(time.Second)
	}
	s.lastAt = now
	m.Cause = repair.Cause
	m.Renewed = false
	m.Replaced = machine.ReplacementReason{Kind: machine.ReplacedUnready, Detail: fmt.Sprintf("its Node has not been Ready for %s", waited)}
	s.machines.Terminate(now, m, m.ReplacedText())
}
