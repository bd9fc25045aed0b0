package drain

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

// Feed is the part of the autoscaler's feed that concerns drains. The caller must not change a Feed after passing it to Step.
type Feed struct {
	// Instructions are the autoscaler's requests to drain nodes. The Drainer fulfils them in this order.
	Instructions []*Instruction
	// Upcoming is the set of machines whose nodes may not have registered yet.
	Upcoming map[string]bool
	// Starting has the details of the machines in Upcoming, except for those that have failed.
	Starting []Starting
	// Terminating is the set of machines that are being terminated. Their nodes stay cordoned.
	Terminating map[string]bool
	// Closed is the sorted list of machines that are not being drained yet, but should get no new pods.
	Closed []string
	// Awaited is the last Successors.Awaited that the autoscaler has received. Only a new Drainer reads it.
	Awaited []Awaited
	// Unknown is true if the autoscaler has sent nothing since the manager started. The Drainer then leaves the nodes of earlier drains
	// as they are, because their machines may be terminating.
	Unknown bool
}

// Starting describes a machine that the autoscaler has requested, and whose node is not ready for pods yet.
type Starting struct {
	ID          string
	Labels      map[string]string
	Taints      []corev1.Taint
	Allocatable capacity.Resources
	// Launched is true if the provider has confirmed that the machine exists.
	Launched bool
}

const (
	// firstFeedTimeout is how long a new manager waits for the autoscaler's first message. After that, any pods that earlier drains
	// detached are given back to their ReplicaSets.
	firstFeedTimeout = 15 * time.Second
	// closedNodesTimeout is how long nodes stay closed after the autoscaler's last message. While the autoscaler is down, it
	// launches no nodes. Pending pods then need the room on the closed nodes.
	closedNodesTimeout = 2 * time.Minute
)

// InEffect returns the feed to pass to Step, and how long that result is valid. It returns a nil feed while a new manager still waits
// for its first message.
//
// lastFeed is the autoscaler's last message, and age is the time since it arrived. If there has been no message, lastFeed is nil and age is
// the time since the manager started.
func InEffect(lastFeed *Feed, age time.Duration) (_ *Feed, validFor time.Duration) {
	switch {
	case lastFeed == nil && age < firstFeedTimeout:
		return nil, firstFeedTimeout - age
	case lastFeed == nil:
		return &Feed{Unknown: true}, closedNodesTimeout
	case age < closedNodesTimeout:
		return lastFeed, closedNodesTimeout - age
	}
	feed := *lastFeed
	feed.Closed = nil
	return &feed, closedNodesTimeout
}

// Instruction is the autoscaler's request to drain a number of nodes. The Drainer chooses the nodes among the candidates.
type Instruction struct {
	ID string
	// Candidates are the sorted IDs of the machines whose nodes may be drained.
	Candidates []string
	// Count is the number of nodes to drain.
	Count int
	removal.Removal
	// Stated is true if the autoscaler has sent the cause of the removal. Otherwise the cause is inferred from the Below field, see
	// RemovalOf.
	Stated bool
	// SparesJobs is true if a node must not be drained while it has a pod that runs to completion.
	SparesJobs bool
	// AtDeadline is true if a deadline of the user has passed. The pods of a workload that lacks a replica then move one at a time.
	AtDeadline bool
	// DespiteFailures is true if the node may be the reason why successors fail. The Failures brake then does not apply.
	DespiteFailures bool
	// OnlyEmpty is true if only candidates without pods may be chosen.
	OnlyEmpty bool
	// EmptyCount is the part of Count that only nodes without pods may use, because the default budget has not counted it.
	EmptyCount int
	// Reason explains the instruction to users.
	Reason string
	// Saving is the cost per hour that the cluster saves for each removed node. It is only shown to users.
	Saving float64
	// Below is the priority of the pods that are preempting these machines, or nil if there is no preemption. Only pods with a lower
	// priority may be evicted.
	Below *int32
	// Targets says where the autoscaler plans to put the evicted pods. It holds pod counts, indexed by machine ID and then by profile ID.
	// The counts include the pods that already run on the machine.
	Targets map[string]map[string]int32
}

// Lists reports whether the machine is a candidate of the instruction.
func (i *Instruction) Lists(machine string) bool {
	_, found := slices.BinarySearch(i.Candidates, machine)
	return found
}

// RemovalOf returns the cause and the urgency of an instruction's removal. Normally that is sentRemoval, the value that the autoscaler
// sent. If sentRemoval is unknown, or is a preemption without a priorityLimit, the result is inferred from priorityLimit.
//
// An autoscaler may send only priorityLimit (see Instruction.Below). In that case, nil means a surplus node, math.MaxInt32 means a forced
// interruption, and any other value means a preemption.
func RemovalOf(sentRemoval removal.Removal, priorityLimit *int32) removal.Removal {
	lacksPriority := sentRemoval.Obeys(removal.Priority) && priorityLimit == nil
	switch {
	case sentRemoval.Known() && !lacksPriority:
		return sentRemoval
	case priorityLimit == nil:
		return removal.Removal{Cause: capacity.RemovalSurplus}
	case *priorityLimit == math.MaxInt32:
		return removal.Removal{Cause: capacity.RemovalInterrupted, Forced: true}
	}
	return removal.Removal{Cause: capacity.RemovalPreempted}
}
