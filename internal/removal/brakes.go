// Package removal has the table that says which brakes apply to which cause of a node's removal. The autoscaler and the manager both
// read it. The package does not evaluate brakes: the side that has their state does.
//
// The packages in its subfolders decide how a node is drained or retires, and say why one stays.
//
// # Which brake applies to which cause
//
// The autoscaler applies the brakes down to Refusal, and the manager the others. No eviction violates a PodDisruptionBudget.
//
//	| brake        | Surplus | Consolidated | Replaced | Replaced, forced | Preempted | Interrupted | Interrupted, forced | Renewed |
//	| Disabled     | x       | x            | x        | x                | x         | x           | x                   | x       |
//	| Hold         | x       | x            | x        | x                | x         |             |                     | x       |
//	| Silence      |         |              | x        | x                | x         |             |                     | x       |
//	| Delay        | x       | x            |          |                  |           |             |                     |         |
//	| Rate         | x       | x            |          |                  | x         |             |                     |         |
//	| Budget       | x       | x            | x        |                  | x         |             |                     | x       |
//	| Replacements |         |              | x        | x                |           |             |                     | x       |
//	| NoStock      |         |              | x        |                  |           |             |                     | x       |
//	| Refusal      | x       | x            | x        |                  | x         | x           | x                   | x       |
//	| FailedDrain  | x       | x            | x        |                  | x         | x           |                     | x       |
//	| Room         | x       | x            | x        |                  |           | x           |                     |         |
//	| Priority     |         |              |          |                  | x         |             |                     |         |
//	| LocalVolume  | x       | x            | x        | x                | x         |             |                     | x       |
//	| Protection   | x       | x            | x        | x                | x         | x           |                     | x       |
//	| Concurrency  | x       | x            | x        |                  | x         | x           |                     | x       |
//	| WholeNode    | x       | x            | x        |                  | x         | x           |                     | x       |
//	| Successor    | x       | x            | x        |                  |           |             |                     |         |
//	| Stay         | x       | x            |          |                  |           |             |                     |         |
//	| Rollout      | x       | x            | x        |                  |           |             |                     |         |
//	| Failures     | x       | x            | x        |                  |           |             |                     | x       |
//	| Admission    | x       | x            | x        |                  |           |             |                     | x       |
package removal

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// Brake is a rule that can delay or prevent the removal of a node.
type Brake int

// Brakes of the autoscaler.
const (
	// Disabled: the policy has dryRun or disableReclaim.
	Disabled Brake = iota
	// Hold: the demand cannot be trusted. There was no roll-up since the start, the demand has collapsed, or planning has failed.
	Hold
	// Silence: the cluster sends no roll-ups.
	Silence
	// Delay: the saving has not lasted for consolidationDelay, or for longer in a pool that is soon needed again or flaps.
	Delay
	// Rate: maxReclaimsPerMinute.
	Rate
	// Budget: the disruption budgets of the policy.
	Budget
	// Replacements: replacement.maxNodes.
	Replacements
	// NoStock: a replacement was recently given up, as there was no other place for the pods. For ten minutes, it holds the nodes of the
	// same NodePool. Nodes without a NodePool count as one.
	NoStock
	// Refusal: the manager has recently refused to drain the node. It lasts for keptBackoff, and at most 7.5 seconds for an interrupted node.
	Refusal
)

// Brakes of the manager.
const (
	// FailedDrain: the node has recently returned to service, as it could not be drained. It lasts for reclaim.retryPeriod, or for
	// drainDeadline if the drain has failed.
	FailedDrain Brake = Refusal + 1 + iota
	// Room: the node's pods have to fit on other nodes, and no pending pod may need the node.
	Room
	// Priority: the node's pods have to have a lower priority than those that get its stock.
	Priority
	// LocalVolume: a bound claim has a local volume on the node. The autoscaler applies this brake, too.
	LocalVolume
	// Protection: annotations forbid to drain the node or to evict one of its pods. The autoscaler applies this brake to repairs.
	Protection
	// Concurrency: maxConcurrentDrains.
	Concurrency
	// WholeNode: pods are evicted only if all of them can be, and the drain is given up if it makes no progress.
	WholeNode
	// Successor: the last Ready pod of a workload is evicted only when another one is Ready, if one can start first.
	Successor
	// Stay: Jobs, gangs and last Ready pods whose successor cannot start first are not evicted.
	Stay
	// Rollout: a pod is evicted only while its workload can spare it, and while it has a place that keeps the workload's spread.
	Rollout
	// Failures: no drain starts to evict Ready pods while several workloads lack the successors of evicted pods.
	Failures
	// Admission: a pod that Kueue manages is evicted only if its successor will run, or at a deadline of the user.
	Admission
)

// Removal is the cause of a removal, with its urgency.
type Removal struct {
	Cause capacity.RemovalCause
	// Forced: nothing is gained by waiting for the pods, as the provider is about to end the machine, or its Node is not Ready.
	Forced bool
}

// brakes has the brakes of each removal. The package comment shows the same table, and docs/node-removal.md a summary.
var brakes = map[Removal][]Brake{
	{Cause: capacity.RemovalSurplus}:                   {Disabled, Hold, Delay, Rate, Budget, Refusal, FailedDrain, Room, LocalVolume, Protection, Concurrency, WholeNode, Successor, Stay, Rollout, Failures, Admission},
	{Cause: capacity.RemovalConsolidated}:              {Disabled, Hold, Delay, Rate, Budget, Refusal, FailedDrain, Room, LocalVolume, Protection, Concurrency, WholeNode, Successor, Stay, Rollout, Failures, Admission},
	{Cause: capacity.RemovalReplaced}:                  {Disabled, Hold, Silence, Budget, Replacements, NoStock, Refusal, FailedDrain, Room, LocalVolume, Protection, Concurrency, WholeNode, Successor, Rollout, Failures, Admission},
	{Cause: capacity.RemovalReplaced, Forced: true}:    {Disabled, Hold, Silence, Replacements, LocalVolume, Protection},
	{Cause: capacity.RemovalRenewed}:                   {Disabled, Hold, Silence, Budget, Replacements, NoStock, Refusal, FailedDrain, LocalVolume, Protection, Concurrency, WholeNode, Failures, Admission},
	{Cause: capacity.RemovalPreempted}:                 {Disabled, Hold, Silence, Rate, Budget, Refusal, FailedDrain, Priority, LocalVolume, Protection, Concurrency, WholeNode},
	{Cause: capacity.RemovalInterrupted}:               {Disabled, Refusal, FailedDrain, Room, Protection, Concurrency, WholeNode},
	{Cause: capacity.RemovalInterrupted, Forced: true}: {Disabled, Refusal},
}

// Known reports whether the table has the removal.
func (r Removal) Known() bool { return brakes[r] != nil }

// Obeys reports whether a brake applies to the removal.
func (r Removal) Obeys(b Brake) bool { return slices.Contains(brakes[r], b) }

// MaxAwaited is how many workloads without successors the manager and the autoscaler tell each other about.
const MaxAwaited = 256
