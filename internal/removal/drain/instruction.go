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
	// Starting describes the upcoming machines that have not failed.
	Starting []Starting
	// Terminating is the set of machines that are being terminated. Their nodes stay cordoned.
	Terminating map[string]bool
	// Closed is the sorted list of machines whose nodes should get no new pods, although they are not being drained yet.
	Closed []string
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
	// firstFeedTimeout is how long a new manager waits for the autoscaler's first message. After that, it gives the pods that earlier drains
	// have detached back to their ReplicaSets.
	firstFeedTimeout = 15 * time.Second
	// closedNodesTimeout is how long nodes stay closed after the autoscaler's last message. The nodes must reopen, because nobody
	// launches other nodes for pending pods while the autoscaler is down.
	closedNodesTimeout = 2 * time.Minute
)

// InEffect returns the feed to pass to Step, and how long that result is valid. It returns a nil feed while a new manager still waits
// for its first message.
//
// last is the autoscaler's last message, and age is the time since that message. If there has been no message, last is nil and age is
// the time since the manager started.
func InEffect(last *Feed, age time.Duration) (_ *Feed, validFor time.Duration) {
	switch {
	case last == nil && age < firstFeedTimeout:
		return nil, firstFeedTimeout - age
	case last == nil:
		return &Feed{Unknown: true}, closedNodesTimeout
	case age < closedNodesTimeout:
		return last, closedNodesTimeout - age
	}
	feed := *last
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
	// Stated is true if the autoscaler has sent the cause of the removal. Otherwise the cause is derived from Below.
	Stated bool
	// SparesJobs is true if a node must not be drained while it has a pod that runs to completion.
	SparesJobs bool
	// OnlyEmpty is true if only candidates without pods may be chosen.
	OnlyEmpty bool
	// Reason explains the instruction to users.
	Reason string
	// Saving is the cost per hour that the cluster saves for each removed node. It is only shown to users.
	Saving float64
	// Below is nil unless the machines are preempted for other pods, and is the priority of those pods. Only pods below that priority may be
	// evicted.
	Below *int32
	// Targets says where the autoscaler plans to put the evicted pods. It maps a machine's ID and a profile's ID to a number of pods. The
	// numbers include the pods that already run on the machine.
	Targets map[string]map[string]int32
}

// Lists reports whether the machine is a candidate of the instruction.
func (i *Instruction) Lists(machine string) bool {
	_, found := slices.BinarySearch(i.Candidates, machine)
	return found
}

// RemovalOf returns the cause and the urgency of an instruction's removal. It returns stated if that is a known removal. A preemption also
// needs the priority in below.
//
// Older autoscalers send only below. In that case nil means a surplus node, math.MaxInt32 means a forced interruption, and any other value
// means a preemption.
func RemovalOf(stated removal.Removal, below *int32) removal.Removal {
	lacksPriority := stated.Obeys(removal.Priority) && below == nil
	switch {
	case stated.Known() && !lacksPriority:
		return stated
	case below == nil:
		return removal.Removal{Cause: capacity.RemovalSurplus}
	case *below == math.MaxInt32:
		return removal.Removal{Cause: capacity.RemovalInterrupted, Forced: true}
	}
	return removal.Removal{Cause: capacity.RemovalPreempted}
}
