// Package admission is the one controller that reserves capacity for Kueue's workloads. It serves the admission check
// fleet.lucy.sh/available-capacity and the ProvisioningRequests of Drover's class (see internal/kueue/provisioning). Once a workload has
// reserved quota, both let Kueue admit the workload only when the fleet has capacity for it.
//
// drover-manager runs this controller if kueue.enabled is set. SetupWithManager adds it to another manager. Only one program in a cluster may
// run it, or capacity is reserved twice.
//
// This package does the I/O: it watches objects, reads a snapshot from the cache, and writes the results. The decisions are made in
// internal/kueue/pass, whose function Decide takes the snapshot and returns the actions to carry out. One such round is called a pass.
//
// Start reading at Controller.Reconcile. The package comment of internal/kueue/pass follows a workload through the code.
//
// The package never admits workloads: Kueue does that when all checks are Ready. It never launches nodes itself. It never writes the check's
// state to a workload that is evicted, is finished, or has no quota. An AvailableCapacity does not reserve anything: only this controller knows
// which capacity it has reserved for workloads.
package admission
