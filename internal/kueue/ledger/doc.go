// Package ledger records which capacity is taken, for the admission check, the ProvisioningRequest class and the dispatcher.
// It does no I/O, and it does not decide who gets capacity.
//
// A Snapshot lasts for one pass. It starts with the free room of the nodes, and each workload adds a Hold in its turn. The Ledger has
// what outlasts a pass: stock that was promised or has just been used, while the count of its AvailableCapacity still includes it.
// Start reading at Snapshot.Add.
package ledger
