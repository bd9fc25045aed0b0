// Package flavors lists the flavors that Kueue can be made to assign to a workload, in the ClusterQueue's order of preference. The admission
// check uses it to move a workload to another flavor, and the dispatcher to choose among the flavors of a worker cluster.
//
// It repeats the rules of Kueue's flavor assigner that depend only on the workload, the queue and the flavors. It never reads the cluster,
// and knows nothing about nodes or stock.
//
// Start reading at Choices.
package flavors
