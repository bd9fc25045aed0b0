// Package ledger records which capacity is taken, for the admission check, the ProvisioningRequest class and the dispatcher.
// It does no I/O, and it does not decide who gets capacity.
//
// A Snapshot lasts for one pass. It starts with the free room of the nodes. Each workload then adds an Assumption: the capacity that the rest of
// the pass treats as used. The Ledger has what outlasts a pass: stock that is reserved or has just been used, while the count of its
// AvailableCapacity still includes it. Start reading at Snapshot.Assume.
//
// # One ledger on one replica
//
// Any workload may use any node. If each check had a key of its own in a sharded manager, two replicas could reserve the same node. So the pass
// runs on the owner of one key. Reservations are stored in Workloads and ProvisioningRequests, and a new owner waits until its cache shows them.
// That is why the manager requires handoff: Exclusive. The costs are:
//
//   - If another offering than the reserved one is launched, or after a handoff, the stock stays reserved until the pods have nodes.
//   - After a restart between a gang's eviction and its new quota, another workload may take its nodes.
//   - A process that is suspended just before a write may reserve capacity without its Lease.
package ledger
