package plan

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// MachineState is the state of a machine, as far as the planner needs it.
type MachineState string

// States of a Machine.
const (
	// MachineInFlight is requested, launched or registered, but not Ready yet. It counts as capacity.
	MachineInFlight MachineState = "InFlight"
	// MachineActive is a Ready node. It counts as capacity.
	MachineActive MachineState = "Active"
	// MachineReclaiming is being drained. It does not count as capacity, but a plan may ask to keep it.
	MachineReclaiming MachineState = "Reclaiming"
)

// Machine is a node of the cluster that the autoscaler owns, or one that is starting.
type Machine struct {
	ID       string
	Offering string // capacity.Offering.Name
	Domain   string // capacity.Domain.Name
	State    MachineState
	// Labels, Allocatable and Taints of the node, or of the offering if the node is not known yet.
	Labels      map[string]string
	Allocatable capacity.Resources
	Taints      []corev1.Taint
	Cost        float64
	// Assignment is the machine's assignment in the last plan. It keeps plans stable: if the needs do not change, a plan repeats the last one.
	Assignment Assignment
	// Settled is true if the machine has been Active for long enough that the scheduler has placed pods on it.
	Settled bool
	// Reused is true if pods were planned here long after the machine became Active. If they stay pending, the cause may be the machine's state, such
	// as a cordon. So that shows nothing about its pool.
	Reused bool
	// Trial is Launch.Trial at first, and then the machine's entry in the last plan's Trials. It need not be stored.
	Trial []string
	// ReclaimRefused is true if the cluster has recently refused to reclaim the machine.
	ReclaimRefused bool
	// Unschedulable is true if its node is cordoned or not Ready. It keeps its pods, and gets no others.
	Unschedulable bool
	// Group is its key in Cluster.GroupMoves, if it has one.
	Group string
	// NoMerge leaves it out of merges, as its budget would soon stop their drains.
	NoMerge bool
	// NoStaticRoom keeps a consolidation from moving the machine's pods to Cluster.StaticRoom.
	NoStaticRoom bool
	// Retiring is its entry in the last plan's Retiring, if it had one. It need not be stored.
	Retiring *Retiring
	// SavingsHorizon is how long the savings from moving the machine's pods are likely to last. It is used only with Cluster.Search.
	SavingsHorizon time.Duration
}

// Assignment has the pods that are planned on a machine. The caller stores it between plans.
type Assignment struct {
	// Pods is how many pods of each need are planned on the machine, by ID.
	Pods map[string]int32 `json:"pods,omitempty"`
	// Full are the IDs of needs of which the scheduler has placed fewer pods here than planned. It is cleared when pods leave the machine.
	Full []string `json:"full,omitempty"`
	// Leaving is true if the pods will move, and the machine will be reclaimed.
	Leaving bool `json:"leaving,omitempty"`
	// TargetUsage is positive while the machine is the target of a consolidation, so that its pods must not move again. It is the highest minimum
	// cost that the machine's pods have had since then, in thousandths of the machine's cost. For a machine that was launched as a target, it starts
	// at 1.
	TargetUsage int32 `json:"keeps,omitempty"`
}

// Cluster is the input for the plan of a cluster besides the offerings.
type Cluster struct {
	ID       string
	Needs    []podneeds.Need
	Daemons  []podneeds.Daemon
	Machines []Machine
	// Held forbids reclaims: there was no roll-up since the restart, the roll-up has collapsed, or reclaims are switched off.
	Held bool
	// HeldReason is the reason for Held.
	HeldReason string
	// Allocatable overrides Offering.Allocatable, by offering.
	Allocatable map[string]capacity.Resources
	// Labels are added to those of the offerings, by offering and domain.
	Labels map[string]map[string]map[string]string
	// UnconfirmedLabels are keys of Labels that are expected only of new nodes. A machine does not get them from its offering.
	UnconfirmedLabels []string
	// Closed lists the domains in which no machines may be launched now, by offering.
	Closed map[string][]string
	// Avoided lists the domains in which machines were interrupted lately, by offering. Others are launched if they cost less than twice as much.
	// A consolidation launches no spot machines there.
	Avoided map[string][]string
	// Failing counts the recent failures that apply to each pool, by offering and domain. Such a pool is only for pods that have no other, and
	// the one with the fewest failures comes first.
	Failing map[string]map[string]int
	// Replaced are machines that are not among Machines, but whose pods still run. Only their ID and Labels are read. The new places of
	// these pods keep their spreads.
	Replaced []Machine
	// Barred lists the offerings that the cluster may not use. The plan is made as if they did not exist.
	Barred []string
	// SameStock has the offerings that are launched from the stock of another one, with the name of that one. Reserved, Occupied and Competitors
	// name only that one. It has to be equal for all clusters in a call of Fleet.
	SameStock map[string]string
	// Reserved are machines that only this cluster may launch, by offering and domain. They are not part of Domain.Available.
	Reserved map[string]map[string]int32
	// PodsByNode is how many pods run on each machine, by machine and need, or nil if unknown. Pods that must not move also count under the need "".
	PodsByNode map[string]map[string]int32
	// Replicas has, by machine, the services without a rule that run there and on another machine. A consolidation leaves each on two nodes.
	Replicas map[string]podneeds.Replicas
	// StaticRoom is free room on nodes that the autoscaler does not own. A consolidation may move running pods there, if PodsByNode is known.
	StaticRoom []podneeds.StaticNode
	// EvictionWeights is what the eviction of all pods of a machine counts, by machine. Without an entry, each pod counts 1.
	EvictionWeights map[string]float64
	// FollowRunningPods adjusts the plan to pods that run elsewhere than planned. The caller sets it if the pods' scheduler does not read plans, or
	// has bound no pod for a while. Otherwise pending pods are still expected at their planned places.
	FollowRunningPods bool
	// IgnoresPlans is true if most pending pods have a scheduler that does not read plans.
	IgnoresPlans bool
	// Consolidate allows moving pods to save cost, off at most MaxMoves machines at a time; 0: any number.
	Consolidate bool
	MaxMoves    int32
	// GroupMoves is such a limit for the machines of each Machine.Group. Here 0 allows none, and a group without an entry has no limit.
	GroupMoves map[string]int32
	// Search controls the search for consolidations. Without it, every plan searches, evictions are free, no machines are merged, and only those
	// without planned pods retire.
	Search *SearchOptions
	// Limits for launches.
	Limits []Limit
	// SchedulingBackoffs are those that earlier plans have returned. The caller sets Closed, for a pause that becomes longer each time.
	SchedulingBackoffs []SchedulingBackoff
	// Paused has, by need, for how many of its pending pods nothing is launched.
	Paused map[string]int32
	// Unpaused lists the domains to which Paused does not apply unless the need has a back-off there, by offering.
	Unpaused map[string][]string
	// Weight is the cluster's weight when scarce stock is divided. 0 is treated as 1.
	Weight float64
	// Guaranteed is how many machines of each scarce pool it gets before other clusters get more for the same priority.
	Guaranteed int32
	// MaxPriority is the highest priority with which its pods get scarce machines before those of other clusters. nil: there is no limit.
	// The priorities in Plan.Shortfalls are limited, too. Within the cluster, pods keep their order.
	MaxPriority *int32
	// EndsSooner ranks prepaid offerings by their end, from 0 for those that end last. Of equal offerings, the lowest rank is launched first.
	EndsSooner map[string]int
	// ShortSince is when it became short of machines.
	ShortSince time.Time
	// NodeCost is the hourly cost of a node besides its price, for DaemonSets, addresses and image pulls. nil: the lowest
	// price of one core.
	NodeCost *float64
	// PreferenceShare is how much more a node may cost if pods prefer it, as a part of the price.
	PreferenceShare float64
	// Growth is how many further pods each need may soon have, by ID. No node is launched for them, but a node with free room for them may cost more.
	Growth map[string]float64
	// SecondNode gives new pods with a spread constraint by host name at least two nodes, even if that costs more.
	SecondNode bool
	// SharesStock is true if other clusters use the offerings too. Verdicts then contain only rounded numbers of free nodes.
	SharesStock bool
	// Occupied are machines that other clusters would give up. They are used only for needs that have no other place.
	Occupied []Occupied
	// Idle are empty machines of other clusters, which they give up on request. Plan.Claims has those that pods get. Prepaid ones are used before billed stock.
	Idle []Occupied
	// Competitors are the clusters of the whole fleet that wait for machines. Fleet uses those of its last cluster, which are the latest.
	Competitors []Competitor
	// Memory is from an earlier plan of the cluster, usually the last; it may be empty. It need not be stored. It refers to the maps and
	// slices of that plan and its input, so the caller must not have modified them.
	Memory Memory `json:"-"`
}

// SearchOptions says how a plan searches for consolidations.
type SearchOptions struct {
	// Skip is true if the plan does not search. The machines of the last search keep retiring.
	Skip bool
	// Merge also lets it search for sets of machines that a cheaper set could replace, which takes longer.
	Merge bool
	// EvictionPrice is the price of an eviction of weight 1. If it is nil, that is the price of one core for evictionHours.
	EvictionPrice *float64
	// MaxReplacements is for how many machines at a time a consolidation launches nodes. Further nodes would wait idle for the drains. 0 means any number.
	MaxReplacements int32
	// BatchSize divides the search among several plans. Each plan examines machines until they have so many entries in their Assignment.Pods. The
	// next plan continues from its Memory. With 0, each plan examines all machines.
	BatchSize int
}

// Occupied are machines of other clusters. Only needs with a priority above Priority may get them.
type Occupied struct {
	Offering, Domain string
	Priority         int32
	Machines         int32
}

// Limit bounds the launches of a cluster.
type Limit struct {
	// Text is the limit and its value, for verdicts.
	Text string
	// Offering is the only offering that counts; empty: all count.
	Offering string
	// Requirements select the machines that count, by their labels.
	Requirements []capacity.Requirement
	Unit         Unit
	// Resource is the resource that UnitResource counts, as in capacity.Resources.
	Resource corev1.ResourceName
	// Left is how much more may be launched.
	Left float64
}

// Unit is what a Limit counts of a machine.
type Unit string

// Units of a Limit.
const (
	UnitMachines Unit = "machines"
	// UnitLaunches counts launches. Reclaiming a machine does not reduce the count.
	UnitLaunches Unit = "launches"
	UnitResource Unit = "resource"
	UnitCost     Unit = "costPerHour"
	// UnitCapacity is like UnitResource, but counts Offering.Capacity.
	UnitCapacity Unit = "capacity"
)

// SchedulingBackoff limits launches for a need whose pods stayed pending although the plan had room for them.
type SchedulingBackoff struct {
	Need string
	// Offering and Domain name the pool to which it applies. If they are empty, the planner searches other pools for the need's pending pods.
	Offering, Domain string
	// Pods is the most pods of the need that a node there has had.
	Pods int32
	// Closed: no node may be launched there for the need. If it is not closed and Pods is 0, other pools come first, and one
	// node at a time may be launched to test whether it gets pods now. Without an Offering: the search pauses.
	Closed bool
	// HostPort: a node did not help, and an Expected DaemonSet uses a host port that the pods need. No further node is launched where the
	// DaemonSet would run. As this may not be the cause, the caller clears the back-off after a long pause.
	HostPort bool
}

// Launch is a machine to launch.
type Launch struct {
	Offering, Domain string
	Assignment       Assignment
	// Trial are the IDs of needs for which the machine shows whether its pool gets their pods. It need not have planned pods.
	Trial []string
	// Labels are the values of the offering's Choices, where they differ from its labels.
	Labels map[string]string
	// Alternatives are FreelyPackable offerings whose nodes also hold the pods, at about the same price. The cheapest is first.
	// More expensive ones are included as far as MinValues needs them, and for spot until there are 15 offerings. If there are too few, the machine is
	// launched anyway.
	Alternatives []string
	// OtherDomains are further domains in which the provider may launch Offering or any of the Alternatives.
	OtherDomains []string
}

// ReclaimSet asks the cluster to reclaim Count of the Candidates, which are machines of one offering in one domain.
// Surplus are the machines without planned pods; the cluster may choose others.
type ReclaimSet struct {
	Offering, Domain string
	Candidates       []string
	Surplus          []string
	Count            int32
	Reason           string
	// Savings is the hourly cost that the cluster saves for each machine that is reclaimed.
	Savings float64
	// Cause is RemovalSurplus or RemovalConsolidated. Empty counts as RemovalSurplus.
	Cause capacity.RemovalCause
	// Targets are the machines that get the pods of a consolidation, each with all pods that the plan has there, by need.
	Targets map[string]map[string]int32
}

// VerdictState is the summary of a Verdict.
type VerdictState string

// States of a Verdict, best first.
const (
	VerdictMet      VerdictState = "Met"
	VerdictInFlight VerdictState = "InFlight"
	VerdictShort    VerdictState = "Short"
)

// Verdict is the result for one need: Met + InFlight + Short = Count.
type Verdict struct {
	NeedID   string
	State    VerdictState
	Met      int32 // on Active machines
	InFlight int32 // on starting machines, including those of this plan
	Short    int32
	Reason   string
	// Nearest is the offering that almost fits, if the need is short.
	Nearest string
}

// Plan is a decision for one cluster.
type Plan struct {
	Launches []Launch
	// Claims are Occupied machines that the cluster needs, one for each entry. Their pods count as short until the machines are free.
	Claims []Occupied
	// Shortfalls are the machines that pods without a place would use, by pool and priority.
	Shortfalls []Shortfall
	Reclaims   []ReclaimSet
	// Cancel lists the IDs of in-flight machines that are not needed any more.
	Cancel []string
	// Withheld are the reclaims that a Held cluster would have. They must not be carried out, only shown with their reason.
	Withheld []ReclaimSet
	// Assignments is the new Machine.Assignment of every machine that existed, by machine id. If the cluster had a Memory, they may share
	// their maps with the cluster.
	Assignments map[string]Assignment
	// Trials is the new Machine.Trial, by machine ID.
	Trials   map[string][]string
	Verdicts []Verdict
	// NeedsPodsByNode is true if the next plan needs Cluster.PodsByNode, because the cluster costs more than necessary or pods run elsewhere than planned.
	NeedsPodsByNode bool
	// FoundSavings is true if moving pods would save enough. Pods move only if Cluster.Consolidate is set.
	FoundSavings bool
	// ConsolidationContinues is true if SearchOptions.MaxReplacements has left a part of the consolidation to later plans.
	ConsolidationContinues bool
	// Searched is true if the search for consolidations was not skipped, and did not lack Cluster.PodsByNode.
	Searched bool
	// SearchContinues is true if SearchOptions.BatchSize has left machines to the next search.
	SearchContinues bool
	// SchedulingBackoffs are the back-offs that this plan has added.
	SchedulingBackoffs []SchedulingBackoff
	// Retiring are the machines that should get no new pods, sorted by ID.
	Retiring []Retiring
	// Memory is for the next Cluster.Memory.
	Memory Memory `json:"-"`
}

// Retiring is a machine that should run empty.
type Retiring struct {
	Machine string
	// Savings is per hour. EvictionPrice is the price of evicting the machine's pods.
	Savings, EvictionPrice float64
	// Fits is true if the pods fit on other machines now. Otherwise it is one of the least used machines, and some of its pods have to end first.
	Fits bool
	// Untainted is true if it must get no taint now, because pods need it for their spread or their rank, or a consolidation moves pods there.
	Untainted bool
	// Oversized is true if it is large, and a node for a third of its price could be launched for its pods. It stays oversized up to half of its price.
	Oversized bool
}
