// Package admission implements the Kueue admission check fleet.lucy.sh/available-capacity. Once a workload has reserved quota, the check
// lets Kueue admit the workload only when the fleet has capacity for it.
//
// This package does the I/O: it watches objects, reads a snapshot from the cache, and writes the results. The decisions are made in
// kueue/internal/pass, whose function Decide takes the snapshot and returns the actions to carry out. One such round is called a pass.
// Each pass also decides on the ProvisioningRequests of Drover's class (see kueue/provisioning).
//
// Start reading at Pass.Reconcile, or at docs/design/a-workload-in-the-check.md.
//
// The package never admits workloads: Kueue does that when all checks are Ready. It never launches nodes itself. It never writes the check's
// state to a workload that is evicted, is finished, or has no quota. An AvailableCapacity does not reserve anything: only this check knows
// which capacity it has promised to workloads.
//
// This package's own Decide function and Ledger type are not part of the admission check, and no Drover program uses them. They are kept in
// deprecated.go for compatibility.
package admission
