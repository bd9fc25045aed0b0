// Package drain decides which nodes of a cluster are drained for the autoscaler's instructions, and it decides each step of a drain.
// The manager and the simulator both use this package, and only carry out the actions that it returns.
//
// The package does no I/O, reads no clock and starts no goroutine. It does not decide how many nodes are removed, and it removes no node.
//
// Start reading at Drainer.Step. Then read these files:
//
//   - pass.go chooses the nodes and starts their drains. It calls Choose, which checks that the pods fit on other nodes.
//   - progress.go takes one node from its cordon to its report.
//   - batch.go selects the pods that a drain may evict now. It applies the rules in last_ready_pod.go, pauses.go and unavailable_budget.go.
//   - places.go checks, just before an eviction, that another node can take the pod.
//
// A pod's successor is the new pod that its controller creates to replace it. A brake is a rule that can delay or prevent a drain.
// Package removal lists the brakes.
package drain
