// Package engine decides which machines the autoscaler launches and removes. It has no I/O, no clock and no goroutines, and the same
// inputs give the same outputs.
//
// Start reading at Engine in engine.go, then pass.go and cluster.go. A pass builds the planner's input for a cluster (plan_input.go), and
// then applies the plan (plan_apply.go). The tests that also need a runner and a provider are in the parent folder.
//
// # Files
//
// Each file depends only on files that are listed before it. A test in internal/harness/architecture enforces this order.
//
// Shared types and helpers:
//
//   - batch.go: which clusters are planned together, and how often
//   - reuse.go: the plans that are used again while their input is the same
//   - files.go: the files that the autoscaler reloads
//   - removals.go: the kinds of removals
//   - budget.go: the size and the schedule of a disruption budget
//   - occupied.go: lists that count machines by pool and priority
//   - claims.go: the machines that a cluster preempts from other clusters
//   - share.go: what replicas tell each other about their clusters
//
// The parts of a cluster that keep track of its demand:
//
//   - verdicts.go: whether the pods of each need get nodes, and if not, why
//   - trend.go: whether the demand grows or falls
//   - horizon.go: how long a saving would last
//   - gang_backoff.go: the pause that follows a failed preemption for a gang
//   - upgrade.go: stored plans with earlier forms of the IDs of needs
//
// The parts of a cluster that launch machines:
//
//   - limit.go: what is left of each limit and quota
//   - limit_coverage.go: which new nodes a limit counts, and by how much
//   - reservations.go: the stock that dispatchers have reserved
//   - afford.go: which launches are still possible after the stock has shrunk
//   - partial.go: machines of a gang or need that got only some of its machines
//   - launch.go: adds the machines of a plan
//
// The parts of a cluster that remove machines:
//
//   - idle.go: keeps the empty machines of prepaid offerings, and of those that ask for it
//   - reclaims.go: the instructions to drain machines
//   - nodegroups.go: the rules and budgets of node groups
//   - brakes.go, brakes_default.go, brakes_successors.go: which removals may start, and how many
//   - consolidation.go: when plans search for savings
//   - retiring.go: machines that should become empty as their pods end
//   - surplus.go: removes the machines that plans do not need
//   - closing_order.go, closing.go, closing_starting.go: keeps new pods off machines that have to be replaced, or are far too large
//   - renew.go: replaces prepaid machines that have no spare stock
//   - repair.go: terminates machines whose Nodes are not Ready
//   - replace.go, replace_due.go, replace_start.go, replace_postpone.go, replace_forced.go, replace_drain.go: the steps of a replacement
//   - keep_reasons.go: tells the cluster why machines are not removed
//
// One cluster:
//
//   - cluster.go: connects the parts, and processes roll-ups and reports
//   - local_volumes.go: keeps the machines that have local volumes
//   - plan_input.go: builds the planner's input
//   - plan_apply.go: applies a plan
//   - save.go, restore.go: converts the state to a record, and back
//
// What spans clusters:
//
//   - work.go: hands out the writes and provider calls that are due
//   - arbiter.go: divides free machines among the clusters that wait
//   - idle_fleet.go: which clusters offer idle machines, and which want them
//   - victims.go: the machines that a cluster can give up for another one
//   - guarantee.go: preempts machines for a cluster that has fewer than its guarantee
//   - preempt.go: turns a plan's claims into drains in other clusters
//   - protected.go: whether a cluster waits because protected pods of another one keep the machines
//   - peers.go: exchanges Share messages with other replicas
//
// The entry points:
//
//   - engine.go: Engine, and the inputs from clusters and from the provider's events
//   - lists.go: the provider's lists of machines
//   - offerings.go: the provider's offerings
//   - pass.go: plans the clusters that are due
//   - problems.go: tells clusters about a failing or missing provider, and about ignored files
//   - feed_limits.go, feed.go: build a cluster's feed
//   - ownership.go: loads and forgets clusters
//   - summary.go: stands in for a large cluster until its state is loaded
//   - status.go: the figures for metrics
//   - leaving.go: removes a cluster that has left the fleet
//   - dispatch_pools.go, dispatch.go: the methods for MultiKueue dispatchers
//
// # Packages
//
// The packages in the subfolders never import this package. Each uses only the packages that are listed before it. A test checks that too.
//
//   - inventory: what the provider offers, and how much of it is used
//   - machine: what is known about a machine
//   - checkpoint: the form in which state is stored
//   - scope: the policy, and when a cluster is planned, stored and published
//   - rollups: what a cluster has sent
//   - failures: past failures, which later plans avoid
//   - nodetemplate: what a new node will really have: resources, labels, devices and DaemonSets
//   - lifecycle: the state transitions of a machine
//   - unmanaged: pods that are left to another autoscaler
//   - scaledown: how long idle machines are kept, and when a large cluster is searched for savings
//   - catalogue: the offerings in a feed
package engine
