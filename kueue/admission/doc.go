// Package admission implements the Kueue admission check fleet.lucy.sh/available-capacity: a workload with reserved quota is
// admitted when the fleet has capacity for it.
//
// The package has the watches, reads a snapshot from the cache, and writes the actions that kueue/internal/pass returns for it. That one
// pass also decides for the ProvisioningRequest class. Start reading at Pass.Reconcile, or at docs/design/a-workload-in-the-check.md.
//
// The package never admits workloads (Kueue does, when all checks are Ready), never launches nodes itself, and never writes the check's
// state of a workload that is evicted, finished or without quota. AvailableCapacity is not a reservation: promises are known only to this check.
//
// Decide and Ledger are for other programs that decide about single workloads.
package admission
