package failures

import (
	"maps"
	"slices"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Silence is no evidence: a machine is terminated only after its drain, or while its cluster reports that it has no working Node.

// NodeHealth says what the cluster's reports show about the Nodes of machines.
type NodeHealth struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *machine.Index
}

// NewNodeHealth returns the evidence in the roll-ups of a cluster.
func NewNodeHealth(s *scope.Scope, d *rollups.Demand, machines *machine.Index) NodeHealth {
	return NodeHealth{Scope: s, demand: d, machines: machines}
}

// DownFor reports whether the cluster has reported for so long since start, and reports now that the machine has no Ready Node.
func (e NodeHealth) DownFor(now time.Time, m *machine.Machine, start time.Time, limit time.Duration) bool {
	if !e.ReportedFor(now, start, limit) {
		return false
	}
	down := e.down(m)
	e.Contact.Awaited = e.Contact.Awaited || !down
	return down
}

// down reports whether the last roll-up shows that the machine has no Ready Node. A cluster that has none of the Nodes may be another one
// with the same ID, so it counts only for the machines that were launched for it, or that its pods wait for.
func (e NodeHealth) down(m *machine.Machine) bool {
	if e.Vanished(m) {
		return slices.ContainsFunc(slices.Collect(maps.Keys(e.demand.Last.Standing)), func(id string) bool { return e.Owner[id] == e.ID })
	}
	unclaimed := m.Found && m.PlannedPods() == 0 && e.demand.Last.Nodes != nil
	own := !unclaimed && m.RequestedAt.After(e.Contact.MovedAt)
	return e.demand.Last.Nodes.ConfirmsDown(m.ID) && (e.managed() > 0 || own)
}

func (e NodeHealth) managed() int { return int(e.demand.Last.Message.GetNodes().GetManaged()) }

// expected reports whether the last roll-up is late enough to have the Node of a machine in service.
func (e NodeHealth) expected(m *machine.Machine) bool {
	return m.Up() && e.demand.Last.Nodes != nil && e.Contact.HeardAt.Sub(m.Since) > machine.ReportPeriod && e.Contact.HeardAt.After(e.Contact.CaughtUpAt())
}

// MissesNodes reports whether the cluster has fewer Nodes than machines in service. A survey shows which ones.
func (e NodeHealth) MissesNodes(now time.Time, machines []*machine.Machine) bool {
	up := 0
	n := 0
	for _, m := range machines {
		if m.Up() {
			up++
		}
		if e.expected(m) {
			n++
		}
	}
	if up > e.managed() && e.demand.Last.Nodes != nil {
		e.RequeueAfter(now, machine.ReportPeriod/2)
	}
	return n > e.managed()
}

// Vanished reports whether a survey of all Nodes lacks that of a machine. No manager reports a Node that was deleted while none ran.
func (e NodeHealth) Vanished(m *machine.Machine) bool {
	_, surveyed := e.demand.PodsOn(m)
	return !surveyed && e.expected(m) && len(e.demand.Last.Standing) == e.managed()
}

// Absent reports whether the cluster has said that the machine has no Node.
func (e NodeHealth) Absent(m *machine.Machine) bool {
	return e.demand.Last.Nodes != nil && e.demand.Last.Nodes.Absent.Has(m.ID)
}

// DiedInService reports whether a Node that is not Ready has pods, so that it is not just starting.
func (e NodeHealth) DiedInService(m *machine.Machine) bool {
	last := e.demand.Last
	return last.Nodes != nil && last.Nodes.NotReady.Has(m.ID) && len(last.Standing[m.ID]) > 0
}

// MayEnd reports whether the provider may be called to terminate a machine. Each call passes here. While one is delayed, the Node may become
// Ready or get pods, so a later roll-up has to confirm the decision.
func (e NodeHealth) MayEnd(m *machine.Machine) bool {
	nodes := e.demand.Last.Nodes
	switch {
	case e.PossibleNode(m).Name != "":
		return false
	case !m.Revocable():
		return true
	case m.Recovered || !e.heardSinceDelay(m) || e.IsKeptAfterAll(m):
		return false
	}
	return e.ready() == nil || nodes.ConfirmsDown(m.ID) || nodes.Drained.Has(m.ID)
}

// KeptByVolume reports whether the machine has a local volume, and the provider is not about to end it.
func (e NodeHealth) KeptByVolume(m *machine.Machine) bool {
	return m.Cause != capacity.RemovalInterrupted && e.demand.HasLocalVolume(m)
}

// IsKeptAfterAll reports whether a local volume keeps the machine, or an annotation forbids its repair, while its termination is delayed.
func (e NodeHealth) IsKeptAfterAll(m *machine.Machine) bool {
	repairIsForbidden := m.Replaced.Kind == machine.ReplacedUnready && e.demand.ProtectsFromRepair(m)
	return m.Revocable() && e.heardSinceDelay(m) && (e.KeptByVolume(m) || repairIsForbidden)
}

func (e NodeHealth) heardSinceDelay(m *machine.Machine) bool {
	return e.Contact.HeardAt.After(m.DelayedAt) && !e.Contact.HeardAt.Before(e.Contact.CaughtUpAt())
}

// ready returns nil for a stored roll-up, and for a client that does not describe its Ready Nodes.
func (e NodeHealth) ready() *fleetpb.ReadyNodes { return e.demand.Last.Message.GetNodes().GetReady() }

// HasPodsAgain reports whether pods are on a Ready Node with the taint of its drain, while its termination is delayed.
func (e NodeHealth) HasPodsAgain(m *machine.Machine) bool {
	return m.Revocable() && e.heardSinceDelay(m) && e.ready() != nil && e.demand.Last.Nodes.Draining.Has(m.ID)
}

// InService reports whether a machine has a Ready Node without the taint of a drain, while its termination is delayed.
func (e NodeHealth) InService(m *machine.Machine) bool {
	return m.Revocable() && e.heardSinceDelay(m) && e.NotDraining(m)
}

// NotDraining reports whether the last roll-up shows that a machine's Node is neither down nor has the taint of a drain.
func (e NodeHealth) NotDraining(m *machine.Machine) bool { return e.ready() != nil && e.inService(m) }

func (e NodeHealth) inService(m *machine.Machine) bool {
	nodes := e.demand.Last.Nodes
	return !nodes.ConfirmsDown(m.ID) && !nodes.Drained.Has(m.ID) && !nodes.Draining.Has(m.ID)
}

// Dead reports whether the Node of a machine in service is not Ready. Observations and roll-ups can overtake each other, so both have to say that.
func (e NodeHealth) Dead(now time.Time, m *machine.Machine) bool {
	return m.Unready(now) && e.demand.Last.Nodes.ConfirmsDown(m.ID)
}

// foundDead reports whether a machine that is being adopted has a Node that is not Ready, although most machines would have started by now.
// After a lost state, such machines are the only sign of a dead zone.
func (e NodeHealth) foundDead(now time.Time, m *machine.Machine) bool {
	nodes := e.demand.Last.Nodes
	return m.BeingAdopted() && nodes != nil && nodes.NotReady.Has(m.ID) && now.Sub(m.RequestedAt) >= e.Policy.RegistrationDeadline
}

// Unschedulable reports whether the machine's free room is of no use. If nodes are cordoned from their start, more launches would not help:
// scheduling back-offs deal with that. A machine that is no longer closed is about to lose its taint.
func (e NodeHealth) Unschedulable(now time.Time, m *machine.Machine) bool {
	nodes := e.demand.Last.Nodes
	cordoned := nodes != nil && m.State == machine.Active && nodes.Cordoned.Has(m.ID)
	return e.Dead(now, m) || (cordoned && !e.RequeueIfBefore(now, timeutil.Latest(m.ReadyAt, m.Closure.Get().OpenedAt).Add(e.Policy.SettleTime)))
}

// Follow takes from the roll-up what no observation says: that a Node has vanished, or is not Ready while it is being drained.
func (e NodeHealth) Follow(now time.Time, m *machine.Machine) {
	nodes := e.demand.Last.Nodes
	switch drained := m.State == machine.Reclaiming && nodes != nil; {
	case drained && nodes.NotReady.Has(m.ID), e.Vanished(m):
		if !m.Unready(now) {
			m.Downtime.Edit().UnreadySince = now
		}
		m.Downtime.Edit().UnreadyAt = now
		e.RequeueAfter(now, machine.ReportPeriod/2)
	case drained:
		m.Downtime.Edit().UnreadySince = time.Time{}
	}
}
