package drain

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

// Feed is the part of the autoscaler's feed that concerns drains. It must not be changed after a step has got it.
type Feed struct {
	// Instructions are fulfilled in this order.
	Instructions []*Instruction
	// Upcoming has the machines whose nodes may not have registered yet.
	Upcoming map[string]bool
	// Starting describes those that have not failed.
	Starting []Starting
	// Terminating has the machines that are being terminated. Their nodes stay cordoned.
	Terminating map[string]bool
	// Closed has the sorted machines whose nodes get no new pods, although they are not drained yet.
	Closed []string
	// Unknown: the autoscaler has sent nothing since the manager's start. Tainted nodes stay as they are, as their machines may be terminating.
	Unknown bool
}

// Starting is a machine on its way.
type Starting struct {
	ID          string
	Labels      map[string]string
	Taints      []corev1.Taint
	Allocatable capacity.Resources
	// Launched: the provider has confirmed that it exists.
	Launched bool
}

const (
	// firstFeedWithin is how long a new manager waits for the feed before it restores released pods.
	firstFeedWithin = 15 * time.Second
	// closedFor is how long nodes stay closed without a message. While the autoscaler is down, pods get no other nodes.
	closedFor = 2 * time.Minute
)

// InEffect returns the feed for a step, and when to ask again. last is nil if there was no message, and age is then that of the manager. The
// result is nil while the first message may still come.
func InEffect(last *Feed, age time.Duration) (_ *Feed, validFor time.Duration) {
	switch {
	case last == nil && age < firstFeedWithin:
		return nil, firstFeedWithin - age
	case last == nil:
		return &Feed{Unknown: true}, closedFor
	case age < closedFor:
		return last, closedFor - age
	}
	feed := *last
	feed.Closed = nil
	return &feed, closedFor
}

// Instruction is the autoscaler's request to drain the nodes of Count of the Candidates, which are sorted ids of machines.
type Instruction struct {
	ID         string
	Candidates []string
	Count      int
	removal.Removal
	// Stated: the autoscaler has sent the cause. Otherwise it follows from Below.
	Stated bool
	// SparesJobs: a pod that runs to completion keeps its node.
	SparesJobs bool
	// OnlyEmpty: no candidate is chosen that has pods.
	OnlyEmpty bool
	// Reason is for people.
	Reason string
	// Saving is for people, too: what the cluster costs less per hour for each node that is removed.
	Saving float64
	// Below is the priority of the pods that get the stock of a preempted machine.
	Below *int32
	// Targets are the machines that get the evicted pods, each with all pods that the plan has there, by need.
	Targets map[string]map[string]int32
}

// Lists reports whether the machine is a candidate.
func (i *Instruction) Lists(machine string) bool {
	_, found := slices.BinarySearch(i.Candidates, machine)
	return found
}

// RemovalOf returns the removal that an instruction stands for. If its cause is missing, unknown or incomplete, the removal follows from
// below, which is all that older autoscalers send.
func RemovalOf(stated removal.Removal, below *int32) removal.Removal {
	switch {
	case stated.Known() && (below != nil || !stated.Obeys(removal.Priority)):
		return stated
	case below == nil:
		return removal.Removal{Cause: capacity.RemovalSurplus}
	case *below == math.MaxInt32:
		return removal.Removal{Cause: capacity.RemovalInterrupted, Forced: true}
	}
	return removal.Removal{Cause: capacity.RemovalPreempted}
}
