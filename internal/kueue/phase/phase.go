// Package phase has the phases of a workload at the admission check and the ProvisioningRequest class, and the table of their transitions.
// Package pass finds the events, and acts on the phase. Its package comment follows a workload through both.
//
// To see why a workload waits, find its phase below by the reason of its condition fleet.lucy.sh/CapacityChosen. Then read the rows of
// the table that start from that phase. timeout (10m), launchTimeout (10m) and collectAfter (5m) are fields of the CapacityCheckConfig.
//
// In mode Provision and with the class, requests are unconditional: they exist whatever the stock is. Such a workload is Waiting instead of
// Stuck, and launchTimeout does not end its launch. That does not apply to variants, growing elastic jobs, and gangs without an atomic offering.
package phase

import "slices"

// Phase is what a workload waits for.
type Phase int

// A workload with quota is in one of these phases. To keep capacity means that workloads after it in the order do not get it.
const (
	// New has just got its quota. Its condition is missing, or older than QuotaReserved.
	New Phase = iota
	// Suspended waits until the check has its parameters. A launch goes on. Reason BadParametersRef.
	Suspended
	// Awaiting waits for another check, such as an approval. It keeps no capacity from workloads that wait only for capacity. The check is Ready
	// while capacity is left over. Reason OtherCheck.
	Awaiting
	// Waiting has no capacity, and keeps none, except from later workloads of its StrictFIFO queue. Reason CapacityShort, NoOffering,
	// HintsStale, PodsMissing, VolumeUnusable, DeviceClassMissing or NoOfferingHasDevices.
	Waiting
	// Deferred would have capacity if a count is up to date, and keeps it. Reason CapacityShort, "another launch may just have used".
	// That ends with the next count, or after 5 s if the count has no position.
	Deferred
	// Launching has CapacityRequests, and waits until their nodes are Ready. It keeps them and the stock. Reason Provisioning.
	Launching
	// Stuck has a launch that gets no more nodes. It keeps those that it has, as the stock may come back. Reason CapacityShort or
	// HintsStale, "the autoscaler has acknowledged".
	Stuck
	// TimedOut has given up its launch. If it keeps its quota, it begins no other for launchTimeout. Reason LaunchTimeout.
	TimedOut
	// Collecting waits for running pods to end, and keeps all capacity that becomes free. Reason Collecting. If its start is unknown, that
	// ends after six hours, which double with each back-off. It is Waiting then, and its time is up. A single pod needs a known start.
	Collecting
	// CollectingDeferred is Deferred, and goes on collecting meanwhile. Reason Collecting, "another launch may just have used".
	CollectingDeferred
	// Vacating waits for terminating pods, or for the workloads that Drover evicts for it, and keeps their room. Reason PodsTerminating.
	Vacating
	// Preempting needs no free room. With the check it passes at once, and with the class after the autoscaler's acknowledgement. Reason
	// Preempting.
	Preempting
	// Yielding is a variant of a concurrent admission that leaves the nodes to another. Reason OtherVariant, or one of Waiting.
	Yielding
	// Leaving waits for Kueue to take its quota, and keeps capacity in other flavors. Reason MovingToFlavor.
	Leaving
	// Unfit cannot run as the fleet is now. For the reason PodTooLarge it backs off at once. For TooManyPods and NotAtomic the check is
	// Rejected, and Kueue deactivates it. A variant and a growing elastic job wait instead.
	Unfit
	// Passed has the condition True. Its pods without a node get capacity before all workloads that wait.
	Passed
)

// A workload that the check has sent back has no quota, and is in one of these phases. Its condition says what each flavor lacks.
const (
	// BackingOff is evicted, and stays out of its queue until status.requeueState.requeueAt.
	BackingOff Phase = iota + Passed + 1
	// Inadmissible has a back-off that lasts until the known stock is enough for it, or until a node is large enough.
	Inadmissible
	// Moving waits for quota in the flavors to which it is restricted. It keeps their capacity for 30 s.
	Moving
	// Queued waits for quota in any flavor. It keeps the capacity that there is for 30 s after its back-off.
	Queued
)

// Event is something that is true of a workload in a pass. The table describes each.
type Event int

// The values of Event.
const (
	NeedsNoCapacity Event = iota
	CheckInactive
	OtherVariantLeads
	BetterFlavors
	OtherCheckPending
	CanPreempt
	PodsAreLeaving
	StockUnconfirmed
	CanCollect
	NeverFits
	LaunchTooLong
	CapacityCertain
	CapacityPossible
	LaunchStalled
	NoCapacity
	RequestsRefused
	RefusalEnded
	NodesReady
	TimeIsUp
	CannotStart
	BackoffOver
	NoFlavorHasCapacity
	QuotaReleased
	QuotaReserved
)

// pending are the phases in which the state of the check may be Pending. Leaving, Unfit and Passed are among them, as their write may fail.
var pending = []Phase{New, Suspended, Awaiting, Waiting, Deferred, Launching, Stuck, TimedOut, Collecting, CollectingDeferred, Vacating,
	Preempting, Yielding, Leaving, Unfit, Passed}

// transitions is in the order of precedence: of the events that are true, the first with a row for the phase applies.
var transitions = []struct {
	from []Phase
	on   Event
	to   Phase
}{
	// Each pass examines each pending workload anew, and applies one of these rows.
	{from: pending, on: NeedsNoCapacity, to: Passed},     // it runs already, or uses no flavor of the check
	{from: pending, on: CheckInactive, to: Suspended},    // the CapacityCheckConfig is missing
	{from: pending, on: OtherVariantLeads, to: Yielding}, // that one has its nodes, or comes first in the queue's order of flavors
	{from: pending, on: BetterFlavors, to: Leaving},      // it has no capacity here, and other flavors have some, or are better for collecting
	{from: pending, on: OtherCheckPending, to: Awaiting}, // with the class, only until its timeout
	{from: pending, on: CanPreempt, to: Preempting},      // it has no capacity, and fits only without pods of a lower priority
	{from: pending, on: PodsAreLeaving, to: Vacating},    // it has no capacity, and fits when the terminating pods are gone
	{from: []Phase{Collecting, CollectingDeferred}, on: StockUnconfirmed, to: CollectingDeferred},
	{from: except(Launching), on: StockUnconfirmed, to: Deferred}, // it needs machines that a launch may have used
	{from: pending, on: CanCollect, to: Collecting},               // it has no capacity, would fit when running jobs end, and is older than collectAfter
	{from: pending, on: NeverFits, to: Unfit},
	{from: pending, on: LaunchTooLong, to: TimedOut},     // launchTimeout has passed since its first request
	{from: pending, on: CapacityCertain, to: Passed},     // in mode Hint and without a launch: Ready nodes or the counts prove it
	{from: pending, on: CapacityPossible, to: Launching}, // any other capacity
	{from: pending, on: LaunchStalled, to: Stuck},        // it has a launch, and the stock has run out or the autoscaler launches no more for 5 s
	{from: pending, on: NoCapacity, to: Waiting},

	// These may follow in the same pass.
	{from: []Phase{Waiting, Stuck, Collecting}, on: RequestsRefused, to: Launching}, // the API server refuses its CapacityRequests: see the message
	{from: []Phase{Launching}, on: RefusalEnded, to: Waiting},                       // it has kept nothing since the second refusal
	{from: []Phase{Launching, Preempting}, on: NodesReady, to: Passed},              // they have room, and the autoscaler knows any requests
	// The time is up when it has had its quota for timeout, and in TimedOut at once. A launch prevents that, unless it is refused or
	// unconditional. An unconditional one still gets launchTimeout if timeout is 0s, or if it began when the workload could collect. A variant,
	// a growing elastic job and a group that has lost some of its pods never back off. A workload with an approval does only if it is larger
	// than the stock. With the class, the ProvisioningRequest fails instead, unless Kueue has no retry left.
	{from: []Phase{Suspended, Waiting, Launching, TimedOut}, on: TimeIsUp, to: BackingOff},

	// These are writes to the Workload, by Kueue or by the check. A pass does not look them up: it reads the phase from the Workload.
	{from: []Phase{BackingOff, Inadmissible, Moving}, on: BetterFlavors, to: Moving}, // a flavor has got capacity, which also ends a back-off early
	{from: []Phase{BackingOff, Inadmissible}, on: CannotStart, to: Inadmissible},     // it is too large, or Kueue would preempt for it in vain
	{from: []Phase{BackingOff, Inadmissible}, on: BackoffOver, to: Queued},
	{from: []Phase{Moving}, on: NoFlavorHasCapacity, to: Queued}, // or it has got no quota there within timeout
	{from: []Phase{Leaving}, on: QuotaReleased, to: Moving},
	{from: pending, on: QuotaReleased, to: Queued}, // Kueue has evicted it
	{from: []Phase{Moving, Queued}, on: QuotaReserved, to: New},
}

func except(p Phase) []Phase {
	return slices.DeleteFunc(slices.Clone(pending), func(other Phase) bool { return other == p })
}

// After returns the phase that follows if the events are true. It is the same phase if the table has no row for them.
func (p Phase) After(events ...Event) Phase {
	for _, t := range transitions {
		if slices.Contains(events, t.on) && slices.Contains(t.from, p) {
			return t.to
		}
	}
	return p
}

// HasQuota reports whether Kueue has reserved quota for the workload.
func (p Phase) HasQuota() bool { return p <= Passed }

// BacksOff reports whether the check keeps the workload out of its queue.
func (p Phase) BacksOff() bool { return p == BackingOff || p == Inadmissible }

// Collects reports whether the workload keeps all capacity that becomes free.
func (p Phase) Collects() bool { return p == Collecting || p == CollectingDeferred }

// Defers reports whether the workload waits until the stock is confirmed. Its requests stay as they are.
func (p Phase) Defers() bool { return p == Deferred || p == CollectingDeferred }

// KeepsNodes reports whether the workload keeps nodes even without a launch.
func (p Phase) KeepsNodes() bool { return p.Collects() || p.Defers() || p == Vacating }
