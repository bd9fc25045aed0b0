// Package admission implements the Kueue admission check fleet.lucy.sh/available-capacity. The check lets Kueue admit a workload with
// reserved quota when the fleet has capacity for it.
//
// This package does the I/O: it watches objects, reads a snapshot from the cache, and writes the results. The decisions are made in
// kueue/internal/pass, whose function Decide takes the snapshot and returns the actions to write. The same pass also decides for the
// ProvisioningRequest class of kueue/provisioning. Start reading at Pass.Reconcile, or at docs/design/a-workload-in-the-check.md.
//
// The package never admits workloads: Kueue does that when all checks are Ready. It never launches nodes itself. It never writes the check's
// state to a workload that is evicted, finished or without quota. An AvailableCapacity is not a reservation: only this check knows which
// capacity it has promised.
//
// The function Decide of this package is not the admission check. No program of Drover calls it or its Ledger. Both are in deprecated.go,
// and are kept for compatibility.
package admission
