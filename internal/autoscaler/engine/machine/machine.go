// Package machine has what the engine knows about one machine, and the index of a cluster's machines. It never changes the State of a
// machine: package lifecycle does. Start reading at State, then Machine and Departure.
package machine

import (
	"maps"
	"math"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan"
)

// State is the state in a machine's life cycle:
//
//	Requested -> Launched -> Registered -> Active -> Reclaiming -> Terminating -> gone
//
// Machines may fail in any state before Active, and be lost by the provider in any state.
type State string

// States of a machine.
const (
	// Requested: recorded, and requested from the provider or about to be.
	Requested State = "Requested"
	// Launched: the provider reports that it exists.
	Launched State = "Launched"
	// Registered: the cluster has a Node for it.
	Registered State = "Registered"
	// Active: its Node is Ready.
	Active State = "Active"
	// Reclaiming: the cluster drains it.
	Reclaiming State = "Reclaiming"
	// Terminating: the provider has to terminate it.
	Terminating State = "Terminating"
	// Failed: it was not launched, or never became Ready. It is terminated, and remains visible for a while.
	Failed State = "Failed"
)

// States are all states of a machine.
var States = []State{Requested, Launched, Registered, Active, Reclaiming, Terminating, Failed}

// Interned returns the constant that is equal to a decoded state. Comparing that reads no further memory, which matters in loops over all machines.
func (s State) Interned() State {
	if i := slices.Index(States, s); i >= 0 {
		return States[i]
	}
	return s
}

// Machine is the state of a machine. Package checkpoint says which fields are stored.
//
// Machines are a quarter of the autoscaler's memory, and each pass reads all of them many times. So the state and the flags come first, where
// they share a cache line and need no padding.
type Machine struct {
	State State
	// Relabelled: its Node has got a label long after its start, so probably from a person.
	Relabelled bool
	// Released: it has failed, and the provider has confirmed that it does not exist.
	Released bool
	// Adopted: it had a Node before it had a record.
	Adopted bool
	// Found: the provider has listed it without a record.
	Found bool
	// Retried: the provider has not accepted its last launch call, which the queue repeats.
	Retried bool
	// NodeGone: it is terminated because its Node was deleted.
	NodeGone    bool
	LaunchCheck LaunchCheck
	// Loaded: it is from the stored state. Listed: a list of the provider has had it since the load.
	Loaded, Listed bool
	// Recovered: its Node was reported as Ready while it was being terminated.
	Recovered bool
	// Probe: it was launched into a failing area.
	Probe bool
	// Unproven: its Node has taken so long to start that it may have kept a startup taint. Only a pod shows that it works.
	Unproven bool
	// Unplanned: it was adopted, and its assignment is not taken from a survey yet.
	Unplanned bool
	// Offered: the last plan allows the cluster to select it for a reclaim.
	Offered bool
	// Closed: the feed lists the machine as closed, so that it gets no new pods.
	Closed bool
	// ProviderDrains is Draining of provider.Instance.
	ProviderDrains bool
	// Partial: the need in Awaits is withdrawn, or the rest of its launch has failed. Such a machine is never kept for longer than
	// Policy.ConsolidationDelay.
	Partial bool
	// Stalled: it would be settled if the pending pods that are planned there had failed on it.
	Stalled bool

	DueState Lazy[DueState]
	Closure  Lazy[Closure]
	Pauses   Lazy[Pauses]
	Downtime Lazy[Downtime]
	Wanted   Lazy[Wanted]
	Departure
	provider.Request

	Cost float64
	// Since is when State was entered, and LaunchedAt when the machine was first known to exist.
	Since, LaunchedAt    time.Time
	ProviderID, NodeName string
	// Message is why it failed or is late.
	Message string
	// Assignment is replaced, never modified: records and plans share its map.
	Assignment plan.Assignment
	planned    plannedSum
	// Surveyed caches the result of Demand.PodsOn.
	Surveyed Surveyed
	// Retiring is its entry in the last plan; nil if it does not retire. It is never modified.
	Retiring *plan.Retiring
	// Learned are the allocatable resources that its Node has reported, or before that, earlier nodes of the cluster.
	Learned capacity.Resources
	known   knownResources
	// NodeLabels are the same for labels, without those that follow from the request. allLabels caches the result of KnownLabels.
	NodeLabels, allLabels map[string]string
	// Unmatched is the last Ready Node that has kept it beyond its deadline; nil if there is none.
	Unmatched *LastSeenNode
	// OutdatedAt is when the provider's list first had it as outdated.
	OutdatedAt time.Time

	// NodeGroup is its node group; nil if it has none. Since QuietSince, the survey has shown QuietPods on a member.
	NodeGroup  *provider.NodeGroup
	QuietSince time.Time
	QuietPods  map[string]int32
	// Outdated is that of provider.Instance.
	Outdated string
	Grace    Grace
	// Awaits is the need for which it was launched, until it has pods of a need that is served.
	Awaits string
	// Reservation is the one from which it was launched, if any.
	Reservation interface{ Ended() bool }
	// AcceptedAt is when the provider accepted the call for the current state; zero: not since the start of the process.
	AcceptedAt time.Time
	// GrownAt is when the plan last added pods to it, or the last restart. GrownFrom are the pods that ran there then.
	GrownAt   time.Time
	GrownFrom map[string]int32
	// ResumedAt is when Stalled ended.
	ResumedAt time.Time
	Steady    Steadiness
	// Trial is plan.Machine.Trial.
	Trial []string
	// ReadyAt is when its Node first became Ready; zero if that was before the last restart.
	ReadyAt time.Time
	// Trace is that of the roll-up for which it was requested; nil if there is none.
	Trace *trace.SpanContext
}

// Wanted has the devices that planned pods have requested while the machine was on its way. They stay awaited if these pods end: the next
// such pod would otherwise be expected on a node whose driver is still starting, and get a second node. It is not stored.
type Wanted struct{ Devices []corev1.ResourceName }

// LastSeenNode is the name of a Node, and when a roll-up had it.
type LastSeenNode struct {
	Name string
	At   time.Time
}

// LaunchCheck says whether the provider may be called to launch a machine that was stored, or whose call has failed.
type LaunchCheck int8

// Results of the check.
const (
	LaunchNeeded LaunchCheck = iota
	// LaunchUnchecked: there was no plan for a current roll-up yet.
	LaunchUnchecked
	// LaunchUnneeded: such a plan has no use for it.
	LaunchUnneeded
)

// Surveyed is a machine's entry in the survey of a roll-up, which has a number.
type Surveyed struct {
	RollUp uint64
	Pods   map[string]int32
	Listed bool
}

// knownResources caches the result of KnownAllocatable, with the fields from which it was made.
type knownResources struct{ allocatable, learned, all capacity.Resources }

// Pool returns the pool whose stock it uses.
func (m *Machine) Pool() inventory.Pool {
	return inventory.Pool{Offering: m.Offering, Domain: m.Domain}
}

// OfferedPools returns the pools from which the provider may choose, the planned one first.
func (m *Machine) OfferedPools() (pools []inventory.Pool) {
	for _, offering := range slices.Concat([]string{m.Offering}, m.Alternatives) {
		for _, domain := range slices.Concat([]string{m.Domain}, m.OtherDomains) {
			pools = append(pools, inventory.Pool{Offering: offering, Domain: domain})
		}
	}
	return pools
}

// GroupName is empty for a machine without a node group.
func (m *Machine) GroupName() string {
	if m.NodeGroup == nil {
		return ""
	}
	return m.NodeGroup.Name
}

// Reserved reports whether it was launched from a reservation that has not ended. No other cluster may get it then.
func (m *Machine) Reserved() bool { return m.Reservation != nil && !m.Reservation.Ended() }

// InFlight reports whether it is on its way.
func (m *Machine) InFlight() bool {
	return m.State == Requested || m.State == Launched || m.State == Registered
}

// BeingAdopted reports whether it is on its way only because the cluster has not reported its Node yet. Pods may have run there for long.
func (m *Machine) BeingAdopted() bool { return m.InFlight() && m.Adopted }

// Up reports whether its Node has become Ready, and it is not terminated yet.
func (m *Machine) Up() bool { return m.State == Active || m.State == Reclaiming }

// Ending reports whether the provider has to terminate it.
func (m *Machine) Ending() bool { return m.State == Terminating || (m.State == Failed && !m.Released) }

// Delay records that a call for the machine has not reached the provider.
func (m *Machine) Delay(now time.Time) {
	if m.Ending() || m.Drained {
		m.DelayedAt = now
	}
}

// OnlyStored reports whether nothing but the stored state knows of the machine's launch. If that is from a backup, the machine may have
// ended since, and no provider launches its ID again.
func (m *Machine) OnlyStored() bool { return m.State == Requested && m.Loaded && !m.Listed }

// UsesStock reports whether it uses the stock of its pool.
func (m *Machine) UsesStock() bool { return m.State != Failed || !m.Released }

// ReportPeriod is how long a report of an unready Node is valid. The cluster repeats it every 30 seconds.
const ReportPeriod = 2 * time.Minute

// Unready reports whether the machine's Node is not Ready, according to a recent report.
func (m *Machine) Unready(now time.Time) bool {
	return m.Up() && !m.Downtime.Get().UnreadySince.IsZero() && now.Before(m.Downtime.Get().UnreadyAt.Add(ReportPeriod))
}

// KnownAllocatable returns the resources that the node has reported. Those that it has not reported are taken from the offering,
// as a device plugin may report its devices some time after the node is Ready. The caller must not modify the result.
func (m *Machine) KnownAllocatable() capacity.Resources {
	if len(m.Learned) == 0 {
		return m.Allocatable
	}
	if !maputil.Same(m.known.allocatable, m.Allocatable) || !maputil.Same(m.known.learned, m.Learned) {
		all := make(capacity.Resources, len(m.Learned))
		maps.Copy(all, m.Allocatable)
		maps.Copy(all, m.Learned)
		m.known = knownResources{allocatable: m.Allocatable, learned: m.Learned, all: all}
	}
	return m.known.all
}

// KnownLabels returns the labels of its Node, as far as they are known.
func (m *Machine) KnownLabels() map[string]string {
	switch {
	case len(m.NodeLabels) == 0:
		return m.Labels
	case m.allLabels == nil:
		m.allLabels = labels.Merge(m.Labels, m.NodeLabels)
	}
	return m.allLabels
}

// SetNodeLabels sets NodeLabels, and clears the cache of KnownLabels.
func (m *Machine) SetNodeLabels(own map[string]string) {
	m.NodeLabels = own
	m.allLabels = nil
}

// NeedIDs returns the needs that are planned on the machine, and those for which it is a trial, in any order.
func (m *Machine) NeedIDs() []string {
	return slices.AppendSeq(slices.Clone(m.Trial), maps.Keys(m.Assignment.Pods))
}

// PlannedPods returns how many pods are planned on the machine.
func (m *Machine) PlannedPods() int64 {
	if !maputil.Same(m.planned.pods, m.Assignment.Pods) {
		m.planned = plannedSum{pods: m.Assignment.Pods}
		for _, count := range m.Assignment.Pods {
			m.planned.sum += int64(count)
		}
	}
	return m.planned.sum
}

// plannedSum caches the result of PlannedPods, with the map from which it was made.
type plannedSum struct {
	pods map[string]int32
	sum  int64
}

// Revocable reports whether its termination is delayed, and can still be taken back. That does not apply to the user's deadline.
func (m *Machine) Revocable() bool {
	return m.Ending() && !m.InGracePeriod() && !m.Final && !m.DelayedAt.IsZero()
}

// Steadiness is since when a machine has had about these pods, and has retired or not.
type Steadiness struct {
	Since    time.Time
	Pods     int64
	Retiring bool
	// MovedPodsSince is when a plan began to move pods to the machine (Assignment.TargetUsage).
	MovedPodsSince time.Time
	// ClusterPodsAtMove is how many pods the cluster had at MovedPodsSince.
	ClusterPodsAtMove int64
	// PodsBeforeMove is how many pods it had before MovedPodsSince. It is 0 if that is not known.
	PodsBeforeMove int64
	// Most is the highest number of pods that it has had.
	Most int64
}

// Priorities of machines that are below those of all pods.
const (
	// PriorityEnding is the priority of a machine that will end even without preemption.
	PriorityEnding = int32(math.MinInt32)
	// PriorityNoPods is the priority of a machine without pods.
	PriorityNoPods = PriorityEnding + 1
)

// PriorityProtected is above the priorities of all pods. Replicas report a machine with it if its cluster has refused to give it up.
const PriorityProtected = int32(math.MaxInt32)

// PriorityIdle is above the priorities of all pods, too. Replicas report a machine with it that needs no preemption: it has no pods, and its cluster
// gives it up when another one wants it.
const PriorityIdle = PriorityProtected - 1
