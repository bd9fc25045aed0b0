package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// observe processes what the cluster reports about a machine's Node.
func (s *machines) observe(now time.Time, m *machine, o Observation) {
	if o.NodeName != "" && m.NodeName != o.NodeName && m.State != Terminating {
		m.NodeName = o.NodeName
		s.changed()
	}
	switch {
	case o.State == ObservedRegistered && m.State == Active:
		if !m.unready(now) { // the last report is too old
			m.unreadySince = now
			s.remark(m, "its Node is no longer Ready")
		}
		m.unreadyAt = now
		s.wake(now)
	case o.State == ObservedRegistered:
		s.registered(now, m)
	case o.State == ObservedReady:
		m.unreadySince = time.Time{}
		s.learn(now, m, o.Allocatable)
		if m.inFlight() {
			m.Message, m.readyAt = "", now
			s.advance(now, m, Active, "its Node is Ready")
		}
	case o.State == ObservedGone && (m.State == Registered || m.up()):
		s.terminate(now, m, "its Node is gone from the cluster")
	}
}

func (s *machines) registered(now time.Time, m *machine) {
	if m.State == Requested || m.State == Launched {
		s.advance(now, m, Registered, "its Node exists")
	}
}

// advance moves a machine on its way to a state in which it exists.
func (s *machines) advance(now time.Time, m *machine, to MachineState, why string) {
	if m.LaunchedAt.IsZero() {
		m.LaunchedAt = now
	}
	// Only a whole launch ends the pause. Otherwise a gang would hold the part that the provider has, and ask for the rest every few seconds.
	if b := s.backoffs.of[m.pool()]; b != nil && (m.awaits == "" || m.RequestedAt.After(b.failedAt) &&
		!slices.ContainsFunc(s.in(m.pool()), func(other *machine) bool { return other != m && other.State == Requested })) {
		delete(s.backoffs.of, m.pool())
	}
	s.enter(now, m, to, why)
}

func (s *machines) learn(now time.Time, m *machine, allocatable capacity.Resources) {
	known := m.allocatable()
	for name, amount := range allocatable {
		if known[name] != amount && (m.inFlight() || m.up()) {
			m.Learned = allocatable
			s.updated(now)
			return
		}
	}
}

// failedPrefix is the prefix of the message of a failed launch.
const failedPrefix = "launch failed: "

// event processes a provider's event.
func (s *machines) event(now time.Time, m *machine, e provider.Event) {
	switch {
	case e.Type == provider.Named && m.State == Requested && m.NodeName == "":
		m.NodeName = e.NodeName
		s.changed()
	case e.Type == provider.Launched:
		s.launched(now, m, e.ProviderID, e.NodeName)
	case e.Type == provider.LaunchFailed && m.State == Requested:
		s.backoffs.fail(now, m, e.Message)
		s.fail(now, m, failedPrefix+e.Message)
		s.release(now, m)
		for _, other := range s.in(m.pool()) { // the group must not be launched without it, and the others' events may be lost
			if m.Group != "" && other.Group == m.Group && other.inFlight() {
				s.fail(now, other, failedPrefix+e.Message)
			}
		}
	case e.Type == provider.LaunchFailed && m.State == Terminating:
		s.removeDeleted(now, m, "it never existed: "+e.Message)
	case e.Type == provider.Interrupted:
		s.interrupted(now, m)
	case e.Type == provider.Terminated && m.State == Failed:
		s.release(now, m)
	case e.Type == provider.Terminated && m.State != Requested: // otherwise the event is about an earlier attempt
		s.removeDeleted(now, m, "the provider says that it is gone")
	}
}

func (s *machines) launched(now time.Time, m *machine, providerID, nodeName string) {
	if !m.inFlight() && !m.up() {
		return
	}
	if providerID != "" && m.ProviderID != providerID {
		m.ProviderID = providerID
		s.changed()
	}
	if nodeName != "" && m.NodeName == "" {
		m.NodeName = nodeName
		s.changed()
	}
	if m.State == Requested {
		m.Message = ""
		s.advance(now, m, Launched, "the provider has launched it")
	}
}

func (s *machines) interrupted(now time.Time, m *machine) {
	if m.cause != capacity.RemovalInterrupted && (m.inFlight() || m.up()) {
		s.leave(now, m, capacity.RemovalInterrupted, interruptedReason)
		m.keptUntil = time.Time{} // that refusal was for another cause
		s.wake(now)
	}
}

// release records that a failed machine does not exist.
func (s *machines) release(now time.Time, m *machine) {
	if !m.Released {
		s.freeStock(now, m)
		m.Released = true
		s.updated(now)
	}
}
