package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/offering"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// compare implements Engine.Survey. It returns how many machines had no record.
func (s *machines) compare(now, started time.Time, instances []provider.Instance) (found int64) {
	s.handover.listed(now, started, s.scope)
	listed := make(map[string]bool, len(instances))
	for _, instance := range instances {
		listed[instance.ID] = true
		m, unrecorded := s.byID[instance.ID], machine{Request: instance.Request, ProviderID: instance.ProviderID, NodeName: instance.NodeName}
		switch {
		case m == nil && !s.tombstones[instance.ID].IsZero():
			// It was terminated. Either the list is old, or the machine exists again.
			m = new(unrecorded)
			m.nodeGone = true
			s.add(m)
			s.terminate(now, m, "it was terminated before and is listed again")
		case m == nil && started.Before(s.handover.releasedAt): // it may be released since, and another list follows
		case m == nil && s.owner[instance.ID] == "":
			m = new(unrecorded)
			s.adopt(now, m, instance.Launched)
			s.follow(now, started, m, instance)
			found++
		case m == nil: // the provider's list is wrong
			s.note(instance.ID, "listed here, but it belongs to cluster "+s.owner[instance.ID])
		case m.ending():
			if instance.Launched {
				s.launched(now, m, instance.ProviderID, instance.NodeName)
			}
			if m.ending() {
				s.call(m)
			}
		default:
			s.follow(now, started, m, instance)
		}
	}
	// If most machines are missing, the provider may have lost its state temporarily. Replacing all machines would launch them twice.
	expected := func(m *machine) bool { return m.up() && m.Since.Before(started) }
	lost := s.count(func(m *machine) bool { return expected(m) && !listed[m.ID] })
	if s.listIncomplete = !s.listIncomplete && lost > 1 && 2*lost > s.count(expected); s.listIncomplete {
		s.note("", "most machines are missing in the provider's list: they count as lost if they are missing in the next one too")
		return found
	}
	for _, m := range s.sorted() {
		if !listed[m.ID] {
			s.missing(now, started, m)
		}
	}
	return found
}

// follow takes what the list says about a machine.
func (s *machines) follow(now, started time.Time, m *machine, instance provider.Instance) {
	if !instance.Launched {
		return
	}
	s.launched(now, m, instance.ProviderID, instance.NodeName)
	s.become(now, m, instance.Offering)
	if instance.Interrupted {
		s.interrupted(now, m, instance.Draining)
	}
	if m.outdated != instance.Outdated || m.grace.granted != instance.HasGracePeriod || m.grace.awaitsList() {
		s.wake(now)
	}
	if m.outdated == "" {
		m.outdatedAt = now
	}
	m.outdated, m.grace.granted, m.grace.listedAt = instance.Outdated, instance.HasGracePeriod, started
}

// missing handles a machine that is not in the list. Unless it is up, the list counts only if the provider had accepted the machine's call
// before. So after a restart the call is repeated once.
func (s *machines) missing(now, started time.Time, m *machine) {
	accepted := !m.acceptedAt.IsZero() && m.acceptedAt.Before(started)
	switch {
	case m.State == Terminating && accepted:
		s.removeDeleted(now, m, "the provider no longer lists it")
	case m.State == Failed && accepted:
		s.release(now, m)
	case m.State == Requested && m.Retried:
	case m.State == Requested && !m.acceptedAt.IsZero() && !m.acceptedAt.After(started) && s.backoffs.failedBeside(m):
		s.terminate(now, m, "another launch there has failed, and the provider does not list this one")
	case m.Since.Before(started) && (m.up() || m.adopted() || accepted && m.State != Requested):
		s.remove(now, m, "the provider has lost it")
	case m.inFlight() && !m.adopted() || m.ending():
		s.call(m)
	}
}

// adopt adds a machine that the provider lists.
func (s *machines) adopt(now time.Time, m *machine, launched bool) {
	m.State, m.Since, m.acceptedAt = Requested, now, now
	m.Found = true
	if m.RequestedAt.IsZero() { // unknown to the provider
		m.RequestedAt = now
	}
	if launched {
		m.State, m.LaunchedAt = Launched, now
	}
	if launched && m.NodeName != "" {
		m.Adopted, m.unplanned = true, true
		m.Message = adoptedMessage
		s.handover.movedAt = now
	}
	if o := s.offering(m.Offering); o != nil {
		m.Cost = offering.CostIn(&o.Offering, m.Domain)
	}
	s.add(m)
	s.noteState(m, "", m.State, "the provider lists it and there was no record of it")
	s.updated(now)
}
