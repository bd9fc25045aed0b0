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
	// outageHold is how long repairs wait if too many Nodes are not Ready.
	outageHold = 90 * time.Minute
	// outagePause is the minimum time between two repairs after the outageHold.
	outagePause = 5 * time.Minute
)

// repairs terminates the machines whose Nodes have not been Ready for too long. It does not drain them first, because they have no Ready pods.
//
// If more Nodes are not Ready than may be replaced at a time, there is an outage. The cause is then probably the network or the control plane,
// and the Nodes may come back. So the Nodes of an outage are repaired late, one at a time, and only while another Node is Ready.
type repairs struct {
	*scope.Scope
	machines *lifecycle.Machines
	brakes   *brakes
	// outage is true if too many Nodes were not Ready in the last pass.
	outage bool
	// held is true during an outage, and while Nodes of an earlier outage are still repaired one at a time.
	held bool
	// lastAt is the time of the last repair.
	lastAt time.Time
}

// run starts the repairs that are due and allowed.
func (s *repairs) run(now time.Time) {
	unready := slices.DeleteFunc(slices.Clone(s.machines.Sorted()), func(m *machine.Machine) bool { return !m.Unready(now) })
	anyReady := s.machines.Count((*machine.Machine).Up) > len(unready)
	// Nodes that must not be repaired do not count. Otherwise they would turn each later failure into an outage.
	unready = slices.DeleteFunc(unready, func(m *machine.Machine) bool { return m.NoRepair != "" })
	limit, _ := s.brakes.maxReplacements()
	s.updateOutage(len(unready), limit)
	running := s.machines.Count(func(m *machine.Machine) bool { return isBeingRepaired(now, s.Scope, m) })
	for _, m := range unready {
		allowed := !s.outage
		if s.outageHoldIsOver(now, m) {
			s.held = true
			allowed = anyReady && running == 0 && s.mayRepairAfterOutage(now, m)
		}
		if !allowed || !s.brakes.groups.allowsRepair(now, m.NodeGroup) {
			continue
		}
		if running >= limit || s.brakes.stops(repair) {
			continue
		}
		if s.machines.NodeHealth.DownFor(now, m, m.Downtime.Get().UnreadySince, s.Policy.UnreadyAfter) {
			running++
			s.start(now, m)
		}
	}
}

// updateOutage records whether more Nodes are not Ready than the limit allows, and logs the start of an outage.
func (s *repairs) updateOutage(unready, limit int) {
	outage := unready > limit
	if outage && !s.outage {
		s.Note("", fmt.Sprintf("repairs are held back: %d nodes are not Ready, and replacement.maxNodes allows %d", unready, limit))
	}
	s.outage = outage
	s.held = outage
}

// mayRepairAfterOutage reports whether the outagePause is over, and the machine has no pods with a local volume. Such pods can run nowhere else,
// so a repair would only destroy their data.
func (s *repairs) mayRepairAfterOutage(now time.Time, m *machine.Machine) bool {
	if s.RequeueIfBefore(now, s.lastAt.Add(outagePause)) {
		return false
	}
	return s.brakes.demand.Last.Local()[m.ID] == 0
}

// outageHoldIsOver records since when a Node has been part of an outage, and reports whether that was at least outageHold ago. While removals
// are disabled, it clears that time instead, so that an earlier release can read the record.
func (s *repairs) outageHoldIsOver(now time.Time, m *machine.Machine) bool {
	switch {
	case s.brakes.disabledReason() != "":
		s.machines.EndOutage(m)
	case s.outage && m.Downtime.Get().OutageSince.IsZero():
		m.Downtime.Edit().OutageSince = m.Downtime.Get().UnreadySince
		s.ScheduleSave()
	}
	since := m.Downtime.Get().OutageSince
	return !since.IsZero() && !s.RequeueIfBefore(now, since.Add(outageHold))
}

// start terminates a machine for its repair.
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
