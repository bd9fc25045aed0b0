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
//
// # Why the manager chooses the nodes
//
// The autoscaler sends candidates and a count. It does not know the pods, so it could choose a busy node instead of an idle one. The state of a
// drain is a taint on the node. The simulator runs this package, because with its own drain code it would not measure the product.
//
// As many nodes as the budgets allow are cordoned before the first eviction. Otherwise a pod could move to a node that is drained next.
//
// # Why each eviction needs a place
//
// A check at the start of a drain is outdated when the last pod leaves. So just before an eviction, the drain looks for a place that keeps the
// workload's zones and a second node. It does not keep the exact skew of a soft spread, as that would prevent most consolidations. It steers with a
// soft taint, as a cordon would leave other pods pending. While the taint is there, other new pods avoid these nodes, too. So a consolidation
// delays pods without a rule that could then go to a retiring node.
//
// The pods of a service without a rule move one at a time, and are steered, while fewer than two of the service's nodes stay. A consolidation or a
// replacement also steers pods away from a node with an idle local volume. Only at a deadline may pods without another place go there.
//
// # Why a pod is released
//
// To release a pod, the manager points the pod's controller reference to the Deployment, the Argo Rollout or the Node. That reference is the only
// state, so a restart loses nothing. Scaling the Deployment would conflict with autoscalers and GitOps tools. Removing the label pod-template-hash
// would take the pod out of each Service, NetworkPolicy or budget that selects by it.
//
// Each pod that Kueue admits on its own is released, too. Its admission depends on quotas, cohorts, the order of the queue and admission checks. A
// successor that runs proves the admission, so the drain needs no model of these rules. Such pods move one at a time, and need quota for one more
// pod.
//
// # Why failures are counted
//
// The check of one workload would let each workload of the cluster lose a pod. A count of outcomes needs no list of causes. A tenant can break its
// own workloads, so the failures of one namespace keep only the nodes with a Ready pod of that namespace. While drains are stopped, these nodes get
// no replacement, are not closed, and use no budget for new drains. The roll-up lists the workloads, the autoscaler stores the list, and the feed
// repeats it. So both programs can restart, also together.
//
// # The deadline
//
// A drain makes progress when a pod leaves or is in its grace period, and when another drain evicts a pod of the same workload. While that workload
// has a pod starting elsewhere, the drain waits four times drainDeadline, or 1.5 times the old pod's time to become Ready if that is more, plus
// minReadySeconds. A time to become Ready above four hours is ignored, and minReadySeconds add at most four hours.
//
// # When a closed node opens
//
// The manager opens a closed node, and not the autoscaler, because that has to work while the autoscaler is down. The node opens for ten minutes if
// it would take a pending pod, and no machine for that pod is requested within 20 seconds, launched within two minutes, or Ready within ten
// minutes. It also opens after two minutes without a message from the autoscaler.
package drain
