// Package dispatch chooses the worker cluster and the flavors for each job of a MultiKueue manager, and the stock to reserve for it. It has
// no I/O and no clock: internal/kueue/dispatcher reads the inputs and carries out the result.
//
// Start reading at Dispatcher.Decide. option.go compares the clusters, and collect.go keeps machines for the jobs that package
// collect lets collect.
//
// # The dispatcher works through the autoscaler
//
// The dispatcher never connects to a worker. It reads the workers' reports from the autoscaler, and reserves stock there. Only the autoscaler can
// keep two clusters from using the same stock, and reading the workers directly would need a cache of all pods of the fleet. Reserved stock is
// no demand, so a nomination that Kueue never carries out costs no node.
//
// In return, the dispatcher polls each worker's report, up to four times a second. A report has at most 1,000 rows, and lacks the anti-affinity
// and host ports of running pods. So the dispatcher may have to choose again.
//
// # Collecting
//
// A job collects only the autoscaler's machines, and only from a known stock that is large enough. It is shown no start while an earlier job
// waits that could use the same machines.
//
// While a job collects in a worker, the other jobs there get a node selector, so that they do not take its nodes. The selector has only the
// labels that all chosen nodes share. So a job that spans racks may still take collected nodes. There is no selector with an unknown stock,
// unknown devices, an elastic job, a LeaderWorkerSet, Topology Aware Scheduling, ProvisioningRequests, or nodes that the autoscaler did not launch.
package dispatch
