// Package drain chooses the nodes to drain for the autoscaler's instructions, and decides each step of a drain. The manager and the
// simulator both use this package, and only carry out the actions that it returns.
//
// The package does no I/O, reads no clock and starts no goroutine. It does not decide how many nodes are removed, and it removes no node.
//
// Start reading at Drainer.Step. Then read these files:
//
//   - pass.go chooses the nodes and starts their drains. It calls Choose, which checks that the pods fit on other nodes.
//   - progress.go takes one node from its cordon to its report.
//   - batch.go selects the pods that a drain may evict now. It applies the rules in last_ready_pod.go, pauses.go and unavailable_budget.go.
//   - places.go checks, just before an eviction, that another node can take the pod.
//   - kueue.go starts the successor first if Kueue has to admit it.
//   - common_failure.go starts no drain while the evicted pods of several workloads lack their successors.
//
// # Terms
//
//   - A step is one call of Drainer.Step. A pass is the expensive part of a step that examines the whole cluster. Most steps have no pass.
//   - A brake is a rule that can delay or prevent a drain. Package removal lists the brakes.
//   - A pod's successor is the new pod that its controller creates to replace it. Its siblings are the other pods of its workload.
//   - A released pod has been detached from its ReplicaSet, but keeps running. The ReplicaSet then creates the successor before the pod
//     is evicted. To restore the pod is to give it back to the ReplicaSet. See release.go.
//   - A witness is an available sibling that keeps the workload up while a pod is evicted.
//   - A workload's width is the number of zones and the number of nodes that it runs in. See width.go.
//   - The steering taint is a temporary PreferNoSchedule taint. It keeps a successor away from nodes that would leave its workload in
//     fewer zones, or on a single node. See steerer.go.
//   - A closed node has a taint that keeps new pods away until its drain can begin. See closer.go.
package drain
