package engine

import (
	"maps"
	"math"
	"time"

	"go.opentelemetry.io/otel/trace"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/internal/engine/stock"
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

// States are all states of a machine.
var States = []MachineState{Requested, Launched, Registered, Active, Reclaiming, Terminating, Failed}

// machine is the state of a machine. The package record says which fields are stored.
type machine struct {
	provider.Request
	departure
	dueState
	closure

	Cost  float64
	State MachineState
	// Since is when State was entered, and LaunchedAt when the machine was first known to exist.
	Since, LaunchedAt    time.Time
	ProviderID, NodeName string
	// Message is why it failed or is late.
	Message   string
	Allotment plan.Allotment
	// Learned are the allocatable resources that its Node has reported, or before that, earlier nodes of the cluster.
	Learned capacity.Resources
	// NodeLabels are the same for labels, without those that follow from the request. allLabels caches the result of labels.
	NodeLabels, allLabels map[string]string
	// Released: it has failed, and the provider has confirmed that it does not exist.
	Released bool
	// Adopted: it had a Node before it had a record.
	Adopted bool
	// Found: the provider has listed it without a record.
	Found bool
	// Retried: the provider has not accepted its last launch call, which the queue repeats.
	Retried bool
	// nodeGone: it is terminated because its Node was deleted.
	nodeGone bool
	// delayedAt is when its termination last failed to reach the provider; zero if it has reached it since.
	delayedAt time.Time
	// recovered: its Node was reported as Ready while it was being terminated.
	recovered bool
	// probe: it was launched into a failing area.
	probe bool
	// outdatedAt is when the provider's list first had it as outdated.
	outdatedAt time.Time
	// spreadsUntil is until when it gets no taint, because a spread has needed it.
	spreadsUntil time.Time

	// group is its node group; nil if it has none. Since quietSince, the survey has shown quietPods on a member.
	group      *provider.NodeGroup
	quietSince time.Time
	quietPods  map[string]int32
	// outdated and providerDrains are Outdated and Draining of provider.Instance.
	outdated       string
	providerDrains bool
	grace          grace
	// unproven: its Node has taken so long to start that it may have kept a startup taint. Only a pod shows that it works.
	unproven bool
	// unplanned: it was adopted, and its allotment is not taken from a survey yet.
	unplanned bool
	// offered: the last plan allows the cluster to select it for a reclaim.
	offered bool
	// awaits is the need for which it was launched, until it has pods of a need that is served. partial: that need is withdrawn, or
	// the rest of its launch has failed. Such a machine is never kept for longer than Policy.ConsolidationDelay.
	awaits  string
	partial bool
	// reservation is the one from which it was launched, if any.
	reservation interface{ Ended() bool }
	// keptUntil is until when it is no candidate, as the cluster has refused to drain it.
	keptUntil time.Time
	// refusals is how often the cluster has refused. No plan moves its pods before doNotMoveUntil. As each
	// attempt may have launched another machine in vain, this pause is doubled each time.
	refusals       int
	doNotMoveUntil time.Time
	// postponedAt is when its replacement was last cancelled because its pods had no other place.
	postponedAt time.Time
	// unreadySince is when its Node was first reported not Ready, and unreadyAt when it was last reported.
	unreadySince, unreadyAt time.Time
	// OutageSince is unreadySince if too many Nodes were not Ready at once. It is zero again when the Node is Ready.
	OutageSince time.Time
	// acceptedAt is when the provider accepted the call for the current state; zero: not since the start of the process.
	acceptedAt time.Time
	// grownAt is when the plan last added pods to it, or the last restart. grownFrom are the pods that ran there then.
	grownAt   time.Time
	grownFrom map[string]int32
	// stalled: it would be settled if the scheduler had tried a pod. resumedAt is when that ended.
	stalled   bool
	resumedAt time.Time
	steady    steadiness
	// trial is plan.Machine.Trial.
	trial []string
	// readyAt is when its Node first became Ready; zero if that was before the last restart.
	readyAt time.Time
	// trace is that of the roll-up for which it was requested, if there is one.
	trace trace.SpanContext
}

func (m *machine) pool() stock.Pool { return stock.Pool{Offering: m.Offering, Domain: m.Domain} }

// groupName is empty for a machine without a node group.
func (m *machine) groupName() string {
	if m.group == nil {
		return ""
	}
	return m.group.Name
}

// reserved reports whether it was launched from a reservation that has not ended. No other cluster may get it then.
func (m *machine) reserved() bool { return m.reservation != nil && !m.reservation.Ended() }

// inFlight reports whether it is on its way.
func (m *machine) inFlight() bool {
	return m.State == Requested || m.State == Launched || m.State == Registered
}

// adopted reports whether it is on its way only because the cluster has not reported its Node yet. Pods may have run there for long.
func (m *machine) adopted() bool { return m.inFlight() && m.Adopted }

// up reports whether its Node has become Ready, and it is not terminated yet.
func (m *machine) up() bool { return m.State == Active || m.State == Reclaiming }

// ending reports whether the provider has to terminate it.
func (m *machine) ending() bool { return m.State == Terminating || m.State == Failed && !m.Released }

// delay records that a call for the machine has not reached the provider.
func (m *machine) delay(now time.Time) {
	if m.ending() {
		m.delayedAt = now
	}
}

// usesStock reports whether it uses the stock of its pool.
func (m *machine) usesStock() bool { return m.State != Failed || !m.Released }

// reportPeriod is how long a report of an unready Node is valid. The cluster repeats it every 30 seconds.
const reportPeriod = 2 * time.Minute

// unready reports whether the machine's Node is not Ready, according to a recent report.
func (m *machine) unready(now time.Time) bool {
	return m.up() && !m.unreadySince.IsZero() && now.Before(m.unreadyAt.Add(reportPeriod))
}

// allocatable returns the resources that the node has reported. Those that it has not reported are taken from the offering,
// as a device plugin may report its devices some time after the node is Ready.
func (m *machine) allocatable() capacity.Resources {
	if len(m.Learned) == 0 {
		return m.Allocatable
	}
	out := make(capacity.Resources, len(m.Learned))
	maps.Copy(out, m.Allocatable)
	maps.Copy(out, m.Learned)
	return out
}

// labels returns the labels of its Node, as far as they are known.
func (m *machine) labels() map[string]string {
	switch {
	case len(m.NodeLabels) == 0:
		return m.Labels
	case m.allLabels == nil:
		m.allLabels = labels.Merge(m.Labels, m.NodeLabels)
	}
	return m.allLabels
}

func (m *machine) setNodeLabels(own map[string]string) { m.NodeLabels, m.allLabels = own, nil }

// pods returns how many pods are planned on the machine.
func (m *machine) pods() (n int64) {
	for _, count := range m.Allotment.Pods {
		n += int64(count)
	}
	return n
}

// endsUndrained reports whether the machine is terminated on the assumption that no pod runs there.
func (m *machine) endsUndrained() bool {
	return m.ending() && !m.Drained && !m.inGracePeriod() && !m.nodeGone
}

// revocable reports whether such a termination is delayed, and can still be taken back.
func (m *machine) revocable() bool { return m.endsUndrained() && !m.delayedAt.IsZero() }

// steadiness is since when a machine has had about these pods, and has retired or not.
type steadiness struct {
	since    time.Time
	pods     int64
	retiring bool
	// keepsSince is since when its allotment has Keeps.
	keepsSince time.Time
}

// Priorities of machines that are below those of all pods.
const (
	// priorityEnding is the priority of a machine that will end even without preemption.
	priorityEnding = int32(math.MinInt32)
	// priorityNoPods is the priority of a machine without pods.
	priorityNoPods = priorityEnding + 1
)
