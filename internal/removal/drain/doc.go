// Package drain decides which nodes of a cluster are drained for the autoscaler's instructions, and each step of a drain. The manager and
// the simulator both run it, and only carry out its actions.
//
// It does no I/O, reads no clock and starts no goroutine. It does not decide how many nodes are removed, and removes none.
//
// Start reading at Drainer.Step. Then pass.go chooses the nodes and starts their drains, with the packing check Choose, and progress.go
// takes one node from its cordon to its report. Each eviction passes successors.go, succession.go, rollout.go and places.go.
package drain
