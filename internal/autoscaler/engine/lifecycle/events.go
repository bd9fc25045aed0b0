package lifecycle

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// Observe processes what the cluster reports about a machine's Node.
func (s *Machines) Observe(now time.Time, m *machine.Machine, o rollups.Observation) {
	m.Recovered = o.State == rollups.ObservedReady && m.Ending()
	if m.Recovered && m.AcceptedAt.IsZero() { // the call waits for the store, or in the queue
		m.Delay(now)
	}
	if m.Recovered && m.Revocable() {
		s.revoke(now, m, "its Node is Ready")
	}
	if o.NodeName != "" && m.NodeName != o.NodeName && m.State != machine.Terminating {
		m.NodeName = o.NodeName
		s.ScheduleSaveAndPublish()
	}
	switch {
	case o.State == rollups.ObservedRegistered && m.State == machine.Active:
		if !m.Unready(now) { // the last report is too old
			m.Downtime.Edit().UnreadySince = now
			s.Remark(m, "its Node is no longer Ready")
		}
		m.Downtime.Edit().UnreadyAt = now
		s.Wake(now)
	case o.State == rollups.ObservedRegistered:
		s.Registered(now, m)
	case o.State == rollups.ObservedReady:
		if s.startedLate(now, m) {
			m.Unproven = true
		} else if m.InFlight() || (m.Up() && !m.Downtime.Get().UnreadySince.IsZero()) {
			s.UnhealthyPools.RecordReady(now, m)
			s.Wake(now)
		}
		if !m.Downtime.Get().UnreadySince.IsZero() {
			m.Downtime.Edit().UnreadySince = time.Time{}
		}
		s.EndOutage(m)
		if m.State == machine.Reclaiming && m.Drained { // the Node has lost the taint of its drain, and may get pods
			m.Drained = false
			s.Updated(now)
		}
		labels := len(m.NodeLabels)
		if (m.InFlight() || m.Up()) && s.Corrections.Report(m, o) {
			m.Relabelled = m.Relabelled || (m.Up() && len(m.NodeLabels) > labels && now.Sub(m.Since) >= nodetemplate.LabelTime)
			s.Updated(now)
		}
		if m.InFlight() {
			m.Message = ""
			m.ReadyAt = now
			m.Unmatched = nil
			if now.Sub(m.RequestedAt) < s.Policy.RegistrationDeadline {
				s.RegistrationTimeouts.RecordOnTime(m)
			}
			s.advance(now, m, machine.Active, "its Node is Ready")
		}
	case o.State == rollups.ObservedGone && (m.State == machine.Registered || m.Up()):
		s.nodeGone(now, m)
	}
}

// nodeGone terminates a machine whose Node was deleted, unless it has a local volume. The kubelet may register again.
func (s *Machines) nodeGone(now time.Time, m *machine.Machine) {
	if s.NodeHealth.KeptByVolume(m) {
		s.Wake(now) // the plan asks for a survey, which shows that the Node has vanished
		return
	}
	m.NodeGone = true
	s.Terminate(now, m, "its Node is gone from the cluster")
	if !s.Contact.Current(now) { // only a current roll-up shows the machine's volumes
		m.Delay(now)
	}
}

// Registered records that the cluster has a Node for a machine.
func (s *Machines) Registered(now time.Time, m *machine.Machine) {
	if m.State == machine.Requested || m.State == machine.Launched {
		s.advance(now, m, machine.Registered, "its Node exists")
	}
}

// advance moves a machine on its way to a state in which it exists.
func (s *Machines) advance(now time.Time, m *machine.Machine, to machine.State, why string) {
	delay := s.progressDelay(m, to)
	if m.LaunchedAt.IsZero() {
		m.LaunchedAt = now
		s.Backoffs.Launched(m)
	}
	// Only a whole launch after the failure ends the pause. Otherwise a gang would hold the part that the provider has, and ask for the rest
	// every few seconds.
	if s.Backoffs.Has(m.Pool()) && !s.Backoffs.FailedBeside(m) && (m.Awaits == "" ||
		!slices.ContainsFunc(s.In(m.Pool()), func(other *machine.Machine) bool { return other != m && other.State == machine.Requested })) {
		s.Backoffs.End(m.Pool())
	}
	s.enterWithin(now, m, to, why, delay)
}

// progressDelay returns how long the plan may wait after a machine has advanced. Until its Node is Ready, the plan would be the same,
// unless other launches wait for the result of this one.
func (s *Machines) progressDelay(m *machine.Machine, to machine.State) time.Duration {
	tried := len(s.Backoffs.Covering(m.Pool())) > 0 || len(s.UnhealthyPools.Among(failures.AreasOfMachine(m))) > 0
	// A limit no longer counts the machine's alternatives.
	mayBeShort := s.PlanQueue.Short[s.ID] != nil || s.QueueEntry.Phase == scope.Planning
	if to == machine.Active || tried || mayBeShort || m.BeingAdopted() {
		return 0
	}
	return rollups.RoutineDelay(len(s.ByID))
}

// Event processes a provider's event.
func (s *Machines) Event(now time.Time, m *machine.Machine, e provider.Event) {
	switch {
	case e.Type == provider.Named && m.State == machine.Requested && m.NodeName == "":
		m.NodeName = e.NodeName
		s.ScheduleSaveAndPublish()
	case e.Type == provider.Launched:
		s.launched(now, m, e.ProviderID, e.NodeName)
		s.become(now, m, inventory.Pool{Offering: cmp.Or(e.Offering, m.Offering), Domain: cmp.Or(e.Domain, m.Domain)})
	case e.Type == provider.LaunchFailed && m.State == machine.Requested:
		s.refused(now, m, e)
	case e.Type == provider.LaunchFailed && m.State == machine.Terminating:
		s.RemoveDeleted(now, m, "it never existed: "+e.Message)
	case e.Type == provider.Interrupted:
		s.interrupted(now, m, e.Draining)
	case e.Type == provider.Released:
		s.remove(now, m, "somebody else manages it now")
		s.Handover.movedAt = now
		s.Handover.releasedAt = now
		s.Handover.ListFirst(now, s.Scope) // the event may be late
	case e.Type == provider.Terminated && m.State == machine.Failed:
		s.release(now, m)
	case e.Type == provider.Terminated && m.OnlyStored():
		s.remove(now, m, "it has ended since its launch was stored")
	case e.Type == provider.Terminated && m.State != machine.Requested: // otherwise the event is about an earlier attempt
		s.RemoveDeleted(now, m, "the provider says that it is gone")
	}
}

// refused processes the event LaunchFailed.
func (s *Machines) refused(now time.Time, m *machine.Machine, e provider.Event) {
	s.Backoffs.Fail(now, m, providerevent.Withheld)
	if e.Quota != nil {
		s.Backoffs.Exceed(now, m, *e.Quota, providerevent.Withheld)
	} else {
		s.Backoffs.FailAlternatives(now, m, providerevent.Withheld)
	}
	s.fail(now, m, machine.LaunchFailed+e.Message)
	s.release(now, m)
	for _, other := range s.Sorted() {
		switch inGroup := m.Group != "" && other.Group == m.Group; {
		case inGroup && other.State == machine.Requested: // the group must not be launched without it
			s.fail(now, other, machine.LaunchFailed+e.Message)
		case inGroup && (other.InFlight() || other.State == machine.Active) && !other.Leaving():
			s.abandon(now, other)
		case other.State == machine.Requested && other.Pool() == m.Pool(): // its event may take minutes, or it may be starting
			s.Unlisted[s.ID] = true
		}
	}
}

// abandon starts to remove a launched member of a group that has failed. Pods may run there, so it is drained like an outdated machine.
func (s *Machines) abandon(now time.Time, m *machine.Machine) {
	m.Outdated = providerevent.GroupFailed
	m.OutdatedAt = now
	m.Assignment = plan.Assignment{}
	m.Replaced = machine.ReplacementReason{Kind: machine.ReplacedOutdated, Detail: m.Outdated}
	s.Leave(now, m, capacity.RemovalReplaced, "it is replaced: "+m.ReplacedText())
}

// become moves a machine to the pool that the provider has launched. It keeps the labels that were chosen for its pods. The next plan finds
// other places for the pods that do not suit that pool.
func (s *Machines) become(now time.Time, m *machine.Machine, at inventory.Pool) {
	o := s.Offering(at.Offering)
	if o == nil || at == m.Pool() || (!m.InFlight() && m.State != machine.Active) {
		return
	}
	if at.Domain != m.Domain && inventory.DomainOf(&o.Offering, at.Domain).Name == "" {
		return // its labels there are unknown
	}
	labels := inventory.LabelsIn(&o.Offering, at.Domain)
	planned := map[string]string{}
	if last := s.Offering(m.Offering); last != nil {
		planned = inventory.LabelsIn(&last.Offering, m.Domain)
		if m.Template == last.TemplateFor(s.ID) {
			m.Template = o.TemplateFor(s.ID)
		}
	}
	own := maps.Clone(m.Labels)
	maps.DeleteFunc(own, func(key, _ string) bool {
		return (labels[key] != "" || planned[key] != "") && !slices.ContainsFunc(o.Choices, func(r capacity.Requirement) bool { return r.Key == key })
	})
	maps.Copy(labels, own)
	s.Remark(m, "the provider has made it a machine of "+at.Offering+" in "+at.Domain)
	s.Drop(now, m)
	sameOffering := m.Offering == at.Offering
	m.Offering = at.Offering
	m.Domain = at.Domain
	m.Labels = labels
	m.Cost = inventory.CostIn(&o.Offering, m.Domain)
	if !sameOffering {
		m.Allocatable = inventory.WithoutUnrequested(o.Allocatable, o, func(r corev1.ResourceName) bool { return m.Allocatable[r] > 0 })
	}
	if m.InFlight() && !sameOffering {
		m.Learned = nil // it is from nodes of the other offering
	}
	if m.InFlight() {
		m.NodeLabels = s.Corrections.LabelsIn(m.Pool())
	}
	m.SetNodeLabels(m.NodeLabels) // they are merged with the new Labels
	s.Add(m)
	s.Updated(now)
}

func (s *Machines) launched(now time.Time, m *machine.Machine, providerID, nodeName string) {
	if m.Revocable() && (m.Recovered || m.LaunchedAt.IsZero()) {
		s.revoke(now, m, "it runs")
	}
	if !m.InFlight() && !m.Up() {
		return
	}
	if providerID != "" && m.ProviderID != providerID {
		m.ProviderID = providerID
		s.ScheduleSaveAndPublish()
	}
	if nodeName != "" && m.NodeName == "" {
		m.NodeName = nodeName
		s.ScheduleSaveAndPublish()
	}
	if m.State == machine.Requested {
		m.Message = ""
		m.Alternatives = nil
		m.OtherDomains = nil
		s.advance(now, m, machine.Launched, "the provider has launched it")
	}
}

// InterruptedReason is why an interrupted machine leaves.
const InterruptedReason = "the provider will end it"

func (s *Machines) interrupted(now time.Time, m *machine.Machine, providerDrains bool) {
	if providerDrains && !m.ProviderDrains {
		m.ProviderDrains = true
		s.Wake(now)
	}
	if m.Cause != capacity.RemovalInterrupted && (m.InFlight() || m.Up()) {
		s.Leave(now, m, capacity.RemovalInterrupted, InterruptedReason)
		m.Pauses.Edit().KeptUntil = time.Time{} // that refusal was for another cause
		if o := s.Offering(m.Offering); o != nil && o.Spot {
			s.Interruptions.Record(now, m.Pool())
		}
		s.Wake(now)
	}
}

// release records that a failed machine does not exist.
func (s *Machines) release(now time.Time, m *machine.Machine) {
	if !m.Released {
		s.freeStock(now, m)
		m.Released = true
		s.Updated(now)
	}
}

// EndOutage records that a machine is no longer part of an outage.
func (s *Machines) EndOutage(m *machine.Machine) {
	if !m.Downtime.Get().OutageSince.IsZero() {
		m.Downtime.Edit().OutageSince = time.Time{}
		s.ScheduleSave()
	}
}
