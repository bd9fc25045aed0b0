package autoscaler

import (
	"maps"
	"time"

	"go.opentelemetry.io/otel/trace"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// MachineState is the state in a machine's life cycle:
//
//	Requested -> Launched -> Registered -> Active -> Reclaiming -> Terminating -> gone
//
// Machines may fail in any state before Active, and be lost by the provider in any state.
type MachineState string

// States of a machine.
const (
	// Requested: recorded, and requested from the provider or about to be.
	Requested MachineState = "Requested"
	// Launched: the provider reports that it exists.
	Launched MachineState = "Launched"
	// Registered: the cluster has a Node for it.
	Registered MachineState = "Registered"
	// Active: its Node is Ready.
	Active MachineState = "Active"
	// Reclaiming: the cluster drains it.
	Reclaiming MachineState = "Reclaiming"
	// Terminating: the provider has to terminate it.
	Terminating MachineState = "Terminating"
	// Failed: it was not launched, or never became Ready. It is terminated, and remains visible for a while.
	Failed MachineState = "Failed"
)

// machine is the state of a machine. The fields before keptUntil are stored.
type machine struct {
	provider.Request

	Cost  float64
	State MachineState
	// Since is when State was entered.
	Since time.Time
	// LaunchedAt starts the registration deadline.
	LaunchedAt time.Time
	ProviderID string
	NodeName   string
	// Message is why it failed or is late.
	Message string
	// Allotment as in plan.Machine.
	Allotment plan.Allotment
	// Reclaim is the ID of the instruction for which it is drained.
	Reclaim string
	// Drained: the cluster has reported the end of the drain.
	Drained bool
	// Learned are the allocatable resources that its Node has reported, or before that, earlier nodes of the cluster.
	Learned capacity.Resources
	// Leaving: it will be terminated whatever the demand, so no pods are planned there. Its provider ends it, or another
	// cluster gets its place.
	Leaving bool
	// Interrupted: the provider has announced that it will end the machine.
	Interrupted bool
	// interruptedAt is when that was announced, or the last restart of the autoscaler.
	interruptedAt time.Time
	// Replaced is the reason for replacing a machine that is still needed, or empty.
	Replaced string
	// Released: it has failed, and the provider has confirmed that it does not exist.
	Released bool

	// keptUntil is until when it is no candidate, as the cluster could not give it back. This is lost at a restart, after
	// which it is requested once more.
	keptUntil time.Time
	// refusals is how often the cluster could not give it back. No plan moves its pods before doNotMoveUntil. As each
	// attempt may have launched another machine in vain, this pause is doubled each time.
	refusals       int
	doNotMoveUntil time.Time
	// replacedAt is when Replaced was set, or the last restart.
	replacedAt time.Time
	// offered: the last plan allows the cluster to give it back.
	offered bool
	// unreadySince is when its Node was first reported not Ready, and unreadyAt when it was last reported. Both are lost at a restart.
	unreadySince, unreadyAt time.Time
	// acceptedAt is when the provider accepted the call for the current state; zero: not since the start of the process.
	acceptedAt time.Time
	// trace is that of the roll-up for which it was requested, if there is one.
	trace trace.SpanContext
	// grownAt is when the plan last added pods to it, or the last restart.
	grownAt time.Time
}

// place identifies a stock: an offering in a domain.
type place struct{ offering, domain string }

func (m *machine) place() place { return place{m.Offering, m.Domain} }

// inFlight reports whether it is on its way.
func (m *machine) inFlight() bool {
	return m.State == Requested || m.State == Launched || m.State == Registered
}

// usesStock reports whether it uses the stock of its place.
func (m *machine) usesStock() bool { return m.State != Failed || !m.Released }

// allocatable returns the resources that the node has reported. Those that it has not reported are taken from the offering,
// as a device plugin may report its devices some time after the node is Ready.
func (m *machine) allocatable() capacity.Resources {
	if len(m.Learned) == 0 {
		return m.Allocatable
	}
	out := maps.Clone(m.Allocatable)
	maps.Copy(out, m.Learned)
	return out
}

// settlesAt returns when the scheduler has had enough time to place the planned pods.
func (m *machine) settlesAt(settle time.Duration) time.Time {
	if m.grownAt.After(m.Since) {
		return m.grownAt.Add(settle)
	}
	return m.Since.Add(settle)
}

// planned returns the machine for the planner. It returns false if the machine is not capacity.
func (m *machine) planned(now time.Time, settle time.Duration) (out plan.Machine, ok bool) {
	out = plan.Machine{
		ID: m.ID, Offering: m.Offering, Domain: m.Domain, Labels: m.Labels, Allocatable: m.allocatable(), Taints: m.Taints,
		Cost: m.Cost, Allotment: m.Allotment,
	}
	if m.Leaving {
		return out, false
	}
	switch m.State {
	case Requested, Launched, Registered:
		out.State = plan.MachineInFlight
	case Active:
		out.State = plan.MachineActive
		out.Settled = !now.Before(m.settlesAt(settle))
		out.ReclaimRefused = m.doNotMoveUntil.After(now)
	case Reclaiming:
		out.State = plan.MachineReclaiming
		out.Settled = true
	default:
		return out, false
	}
	return out, true
}

func cloneTaints(taints []corev1.Taint) []corev1.Taint { return append([]corev1.Taint(nil), taints...) }

// pods returns how many pods are planned on the machine.
func (m *machine) pods() (n int64) {
	for _, count := range m.Allotment.Pods {
		n += int64(count)
	}
	return n
}
