package lifecycle

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// Compare implements Engine.Survey. It returns how many machines had no record.
func (s *Machines) Compare(now, started time.Time, instances []provider.Instance) (found int64) {
	if !s.Handover.everListed {
		s.repeatRefusedLaunches()
	}
	s.Handover.Listed(now, started, s.Scope)
	s.Handover.reached(now, started, s.Scope)
	s.listSucceeded()
	s.countUnlisted(instances)
	s.forgetUnlistedForeign(instances)
	defer s.UpdateEnded()
	listed := make(map[*machine.Machine]bool, len(instances))
	for i := range instances {
		instance := &instances[i]
		m := s.ByID[instance.ID]
		switch {
		case m == nil && s.foreign.leftAlone[instance.ID] != nil:
		case m == nil && !s.Tombstones[instance.ID].IsZero():
			// It was terminated. Either the list is old, or the machine exists again.
			m = unrecorded(instance)
			m.NodeGone = true
			m.LaunchedAt = now
			s.Add(m)
			s.Terminate(now, m, "it was terminated before and is listed again")
			m.Delay(now)
		case m == nil && started.Before(s.Handover.releasedAt): // it may be released since, and another list follows
		case m == nil && s.Owner[instance.ID] == "":
			m = unrecorded(instance)
			s.adopt(now, m, instance.Launched)
			s.follow(now, started, m, instance)
			found++
		case m == nil: // the provider's list is wrong
			s.Note(instance.ID, "listed here, but it belongs to cluster "+s.Owner[instance.ID])
		case m.Ending():
			s.terminationListed(m, instance.TerminateError)
			if instance.Launched {
				s.launched(now, m, instance.ProviderID, instance.NodeName)
			}
			if m.Ending() {
				s.recheckTermination(now, m)
			}
			if m.Ending() {
				s.Call(m)
			}
		default:
			s.follow(now, started, m, instance)
		}
		listed[m] = true
	}
	// If most machines are missing, the provider may have lost its state temporarily. Replacing all machines would launch them twice.
	expected := func(m *machine.Machine) bool { return m.Up() && m.Since.Before(started) }
	lost := s.Count(func(m *machine.Machine) bool { return expected(m) && !listed[m] })
	s.listIncomplete = !s.listIncomplete && lost > 1 && 2*lost > s.Count(expected)
	if s.listIncomplete {
		s.Note("", "most machines are missing in the provider's list: they count as lost if they are missing in the next one too")
		return found
	}
	for _, m := range s.Sorted() {
		if !listed[m] {
			s.missing(now, started, m)
		}
	}
	return found
}

func unrecorded(instance *provider.Instance) *machine.Machine {
	return &machine.Machine{Request: instance.Request, ProviderID: instance.ProviderID, NodeName: instance.NodeName}
}

// repeatRefusedLaunches repeats the launch calls that the provider has refused an earlier process. That one's queue may be lost.
func (s *Machines) repeatRefusedLaunches() {
	for _, m := range s.Sorted() {
		if m.State == machine.Requested && m.Retried {
			s.Call(m)
		}
	}
}

// follow takes what the list says about a machine.
func (s *Machines) follow(now, started time.Time, m *machine.Machine, instance *provider.Instance) {
	if !m.Listed {
		s.noteForeign(m, instance)
	}
	m.Listed = true
	if !instance.Launched {
		return
	}
	s.launched(now, m, instance.ProviderID, instance.NodeName)
	s.become(now, m, inventory.Pool{Offering: instance.Offering, Domain: instance.Domain})
	if instance.Interrupted {
		s.interrupted(now, m, instance.Draining)
	}
	outdated := instance.Outdated
	if o := s.Stock.Offering(m.Offering); outdated == "" && inventory.Ending(now, o) {
		outdated = "the provider will end it at " + o.EndsAt.UTC().Format(time.RFC3339)
	}
	if m.Outdated != outdated || m.Grace.Granted != instance.HasGracePeriod || m.Grace.AwaitsList() {
		s.Wake(now)
	}
	if m.Downtime.Get().NoRepair != instance.NoRepair {
		m.Downtime.Edit().NoRepair = instance.NoRepair
		s.Wake(now)
	}
	if m.Outdated == "" {
		m.OutdatedAt = now
	}
	m.Outdated = outdated
	m.Grace.Granted = instance.HasGracePeriod
	m.Grace.ListedAt = started
}

// missing handles a machine that is not in the list. Unless it is up, the list counts only if the provider had accepted the machine's call
// before. So after a restart the call is repeated once.
func (s *Machines) missing(now, started time.Time, m *machine.Machine) {
	accepted := !m.AcceptedAt.IsZero() && m.AcceptedAt.Before(started)
	wouldBeListed := !m.LaunchedAt.IsZero() || started.Sub(m.Since) > s.Policy.RegistrationDeadline
	switch {
	case m.State == machine.Terminating && accepted:
		s.RemoveDeleted(now, m, "the provider no longer lists it")
	case m.State == machine.Failed && accepted:
		s.release(now, m)
	case m.State == machine.Terminating && wouldBeListed && m.Since.Before(started) && !s.NodeHealth.MayEnd(m):
		s.remove(now, m, "the provider no longer lists it")
	case m.InFlight() && m.LaunchCheck == machine.LaunchUnneeded && m.Since.Before(started):
		s.remove(now, m, "it is not needed any more, and the provider does not list it")
	case m.State == machine.Requested && m.Retried:
	case m.OnlyStored() && wouldBeListed && m.AcceptedAt.IsZero():
		s.remove(now, m, "its stored launch is old, and the provider does not list it")
	case m.State == machine.Requested && !m.AcceptedAt.IsZero() && !m.AcceptedAt.After(started) && s.Backoffs.FailedBeside(m):
		s.Terminate(now, m, "another launch there has failed, and the provider does not list this one")
	case m.Since.Before(started) && (m.Up() || m.BeingAdopted() || (accepted && m.State != machine.Requested)):
		s.remove(now, m, "the provider has lost it")
	case (m.InFlight() && !m.BeingAdopted()) || m.Ending():
		s.Call(m)
	}
}

// adopt adds a machine that the provider lists.
func (s *Machines) adopt(now time.Time, m *machine.Machine, launched bool) {
	m.State = machine.Requested
	m.Since = now
	m.AcceptedAt = now
	m.Found = true
	if m.RequestedAt.IsZero() { // unknown to the provider
		m.RequestedAt = now
	}
	if launched {
		m.State = machine.Launched
		m.LaunchedAt = now
	}
	if launched && m.NodeName != "" {
		m.Adopted = true
		m.Unplanned = true
		m.Message = adoptedMessage
		s.Handover.movedAt = now
	}
	if o := s.Offering(m.Offering); o != nil {
		m.Cost = inventory.CostIn(&o.Offering, m.Domain)
	}
	s.Add(m)
	s.NoteState(m, "", m.State, "the provider lists it and there was no record of it")
	s.Updated(now)
}
