// Package quota lowers the quotas of Kueue's ClusterQueues and Cohorts to what the fleet can carry, if they have the annotation
// fleet.lucy.sh/quota-follows-stock. Then Kueue's own preemption, lending and partial admission work on the machines that exist.
//
// The package never raises a quota above what the administrator has written, and never evicts an admitted workload. It only reads and writes:
// internal/kueue/shares decides. Start reading at follower.Reconcile.
package quota
