// Package lifecycle moves the machines of a cluster from state to state. It follows the cluster's reports, the provider's events and lists,
// and time limits. It never chooses a machine to launch or to reclaim, and only schedules the calls to the provider. Start reading at
// Machines, then events.go.
package lifecycle

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/plan"
)

// Machines are the machines of a cluster. Only its methods change their states.
type Machines struct {
	*scope.Scope
	machine.Index
	demand               *rollups.Demand
	flapping             *failures.Flapping
	Backoffs             failures.Backoffs
	Interruptions        failures.Interruptions
	RegistrationTimeouts failures.RegistrationTimeouts
	UnhealthyPools       failures.UnhealthyPools
	NodeHealth           failures.NodeHealth
	Handover             Handover
	Corrections          *nodetemplate.Corrections
	// listIncomplete: most machines were missing in the provider's last list.
	listIncomplete bool
	ended          ended
	foreign        foreign
	errors         providerErrors
}

// New returns the state of a cluster without machines.
func New(s *scope.Scope, d *rollups.Demand, flapping *failures.Flapping) *Machines {
	machines := &Machines{Scope: s, demand: d, flapping: flapping, Backoffs: failures.NewBackoffs(s), RegistrationTimeouts: failures.RegistrationTimeouts{},
		Interruptions: failures.NewInterruptions(s), Corrections: &nodetemplate.Corrections{Scope: s}, UnhealthyPools: failures.NewUnhealthyPools(s)}
	machines.foreign = foreign{onTrial: map[string]bool{}, leftAlone: map[string]*machine.Machine{}, gotNode: map[string]bool{}}
	machines.Source = s.Stock.Source
	machines.NodeHealth = failures.NewNodeHealth(s, d, &machines.Index)
	return machines
}

// Add adds a machine to the cluster, and takes its stock.
func (s *Machines) Add(m *machine.Machine) {
	m.Cluster = s.ID
	s.Insert(m)
	s.Owner[m.ID] = s.ID
	if m.UsesStock() {
		s.Stock.Use(m.Pool(), 1)
	}
}

// Drop is the reverse of Add.
func (s *Machines) Drop(now time.Time, m *machine.Machine) {
	if m.UsesStock() {
		s.freeStock(now, m)
	}
	s.Delete(m)
	delete(s.Owner, m.ID)
	delete(s.foreign.onTrial, m.ID)
	delete(s.errors.terminations, m.ID)
}

func (s *Machines) freeStock(now time.Time, m *machine.Machine) {
	s.Stock.Use(m.Pool(), -1)
	s.PlanQueue.StockFreed(now.Add(s.Policy.PassDebounce))
}

// Updated schedules storing, publishing and planning after a change of a machine.
func (s *Machines) Updated(now time.Time) {
	s.ScheduleSaveAndPublish()
	s.Wake(now)
}

// Enter changes the state of a machine, and notes why.
func (s *Machines) Enter(now time.Time, m *machine.Machine, to machine.State, why string) {
	s.enterWithin(now, m, to, why, 0)
}

// enterWithin is Enter with a plan that may wait for the delay.
func (s *Machines) enterWithin(now time.Time, m *machine.Machine, to machine.State, why string, delay time.Duration) {
	s.NoteState(m, m.State, to, why)
	if note := &s.Notes[len(s.Notes)-1]; m.InFlight() && !m.Unplanned && (to == machine.Active || to == machine.Failed) {
		note.Took = now.Sub(m.RequestedAt)
		if m.Trace != nil {
			note.Trace = *m.Trace
		}
	}
	m.State = to
	m.Since = now
	s.ScheduleSaveAndPublish()
	s.WakeWithin(now, delay)
}

// Call schedules the provider call that the machine's state requires, after the state is stored.
func (s *Machines) Call(m *machine.Machine) {
	m.AcceptedAt = time.Time{}
	s.Pending.Calls[m.ID] = true
	s.Touched[s.ID] = true
}

// Terminate starts to terminate a machine, whatever its state.
func (s *Machines) Terminate(now time.Time, m *machine.Machine, why string) {
	s.Enter(now, m, machine.Terminating, why)
	m.Reclaim = ""
	s.Call(m)
}

// fail terminates a machine that never became Ready. It remains visible for a while.
func (s *Machines) fail(now time.Time, m *machine.Machine, why string) {
	m.Message = why
	m.Assignment = plan.Assignment{}
	s.flapping.ExpectLaunch()
	s.Enter(now, m, machine.Failed, why)
	s.Call(m)
}

// Leave records that a machine has to be replaced.
func (s *Machines) Leave(now time.Time, m *machine.Machine, cause capacity.RemovalCause, why string) {
	m.Cause = cause
	m.CausedAt = now
	s.flapping.ExpectLaunch()
	s.Remark(m, why)
	s.ScheduleSaveAndPublish()
}

// remove removes a machine that the provider does not list. It was not terminated: if it is listed again, it is added, as pods may run there.
func (s *Machines) remove(now time.Time, m *machine.Machine, why string) {
	s.NoteState(m, m.State, "", why)
	s.Drop(now, m)
	s.Updated(now)
}

// RemoveDeleted removes a machine that no longer exists. If the provider lists it again, it is terminated.
func (s *Machines) RemoveDeleted(now time.Time, m *machine.Machine, why string) {
	if !s.IsForeign(m.ID) {
		s.Tombstones[m.ID] = now
	}
	s.remove(now, m, why)
	if o := s.Offering(m.Offering); o != nil && o.Prepaid && m.State != machine.Failed && !m.LaunchedAt.IsZero() {
		s.Backoffs.End(m.Pool()) // its stock is free
	}
}

// Expire ends the states that have a time limit.
func (s *Machines) Expire(now time.Time) {
	s.Backoffs.Expire(now, s.Trials())
	slowest := failures.SlowestStarts(s.Sorted())
	for _, m := range s.Sorted() {
		s.NodeHealth.Follow(now, m)
		s.expireOffering(now, m)
		if m.InFlight() {
			s.expireStart(now, m, slowest)
		}
		if m.Unproven {
			s.prove(now, m)
		}
		switch {
		case m.State != machine.Failed || s.RequeueIfBefore(now, m.Since.Add(s.Policy.FailedRetention)):
		case m.Released:
			s.RemoveDeleted(now, m, "failed long enough ago")
		default:
			s.Terminate(now, m, "failed long enough ago")
		}
	}
	s.UnhealthyPools.Update(now, s.Sorted(), s.NodeHealth)
}

// expireOffering interrupts a machine whose offering is about to end. The end may have been postponed while the cluster is unreachable.
func (s *Machines) expireOffering(now time.Time, m *machine.Machine) {
	o := s.Stock.Offering(m.Offering)
	if inventory.Ending(now, o) && !s.Unreachable && !s.RequeueIfBefore(now, o.EndsAt.Add(-inventory.DrainAhead)) {
		s.interrupted(now, m, false)
	}
}

// expireStart applies the time limit of a machine on its way. Each state has its own.
func (s *Machines) expireStart(now time.Time, m *machine.Machine, slowest map[string]time.Duration) {
	switch limit := s.RegistrationTimeouts.Limit(s.Scope, m, slowest); {
	case m.BeingAdopted() && !s.NodeHealth.Absent(m):
		old := !s.RequeueIfBefore(now, timeutil.Latest(m.RequestedAt.Add(2*limit), m.LaunchedAt.Add(s.Policy.SettleTime)))
		if m.State == machine.Registered && (old || s.NodeHealth.DiedInService(m)) {
			m.Message = ""
			s.Enter(now, m, machine.Active, "its Node is too old to be starting, and counts as one that is no longer Ready")
		}
	case m.State == machine.Requested:
		limit = s.Policy.RegistrationDeadline
		if s.NodeHealth.DownFor(now, m, m.RequestedAt, limit) && !s.servesUnmatched(now, m) {
			s.fail(now, m, fmt.Sprintf("the provider has not launched it within %s", limit))
		}
	case m.State == machine.Launched && s.NodeHealth.DownFor(now, m, m.LaunchedAt, limit) && !s.servesUnmatched(now, m):
		s.failLate(now, m, fmt.Sprintf("no Ready node within %s of its launch%s", limit, refusedLabels(m)))
	case m.State == machine.Registered && s.NodeHealth.DownFor(now, m, m.Since, 2*limit):
		s.failLate(now, m, fmt.Sprintf("no Ready node within %s of its registration", 2*limit))
	}
}

// refusedLabels names a likely reason why a machine has no Node. Karpenter, which launches the members of node groups, sets such labels later.
func refusedLabels(m *machine.Machine) string {
	keys := wellknown.RefusedByKubelet(m.Labels)
	if len(keys) == 0 || m.NodeGroup != nil {
		return ""
	}
	return "; a kubelet does not start if it is given the label " + strings.Join(keys, " or ")
}

// startedLate reports whether a machine has been Registered for so long that the manager may have stopped to wait for its startup taints and devices.
func (s *Machines) startedLate(now time.Time, m *machine.Machine) bool {
	return m.State == machine.Registered && !m.BeingAdopted() && !now.Before(s.Contact.Deadline(m.Since, s.Policy.RegistrationDeadline))
}

// prove counts such a machine as a failure if it gets no pod. Its taint may also be a permanent one that its pods tolerate.
func (s *Machines) prove(now time.Time, m *machine.Machine) {
	switch pods, surveyed := s.demand.PodsOn(m); {
	case len(pods) > 0:
		m.Unproven = false
		s.UnhealthyPools.RecordReady(now, m)
	case surveyed && s.ReportedFor(now, m.ReadyAt, s.Policy.SettleTime):
		m.Unproven = false
		s.UnhealthyPools.Fail(now, m)
		s.Remark(m, "it counts as a failed launch: its Node was late, and has got no pod")
	}
}

func (s *Machines) failLate(now time.Time, m *machine.Machine, why string) {
	// After a lost state, a machine that has long been in service looks like a launch.
	if s.NodeHealth.KeptByVolume(m) || (m.Found && s.demand.ProtectsFromRepair(m)) {
		s.keepInService(now, m)
		return
	}
	s.Backoffs.FailLate(now, m, why, s.RegistrationTimeouts.Missed(now, m))
	s.UnhealthyPools.Fail(now, m)
	s.fail(now, m, why)
}

// keepInService makes a machine Active that must not be terminated. If it has no Ready Node, it is repaired when nothing keeps it any more.
func (s *Machines) keepInService(now time.Time, m *machine.Machine) {
	m.Message = ""
	s.Enter(now, m, machine.Active, "it must not be terminated, and counts as in service")
}

// Reprice gives the current price to spot machines, to those that are or were prepaid, and to those whose offering was unknown.
func (s *Machines) Reprice() {
	for _, m := range s.Sorted() {
		if o := s.Offering(m.Offering); o != nil && (o.Spot || o.Prepaid || m.Cost == 0 || pricing.IsToken(m.Cost, o.Allocatable)) {
			m.Cost = inventory.CostIn(&o.Offering, m.Domain)
		}
	}
}

// FollowSurvey makes the next plan start from where the pods run.
func (s *Machines) FollowSurvey(standing map[string]map[string]int32) {
	for _, m := range s.Sorted() {
		if pods, surveyed := standing[m.ID]; surveyed && m.State == machine.Active && !m.Assignment.Leaving {
			m.Assignment.Pods = maps.Clone(pods)
			m.Unplanned = false
			delete(m.Assignment.Pods, "")
			s.ScheduleSave()
		}
	}
}

// Trials returns the pauses after which a launch is being tried again.
func (s *Machines) Trials() map[*failures.Backoff]bool {
	out := map[*failures.Backoff]bool{}
	for _, m := range s.Sorted() {
		if m.State == machine.Requested {
			for _, b := range s.Backoffs.Covering(m.Pool()) {
				out[b] = true
			}
		}
	}
	return out
}
