// Package retire decides the marks that let a retiring node run empty: a taint that keeps new pods away, and a low deletion cost on its pods,
// so that ReplicaSets that shrink delete them first. The manager and the simulator both run it, and only carry out its writes.
//
// It does no I/O, reads no clock and starts no goroutine. It does not decide which machines retire, evicts no pod, and never changes
// a deletion cost that someone else has set or erased.
//
// Start reading at Marker.Step. step.go decides the writes, node.go has the marks of a node, pod.go those of a pod, and
// replicaset.go says which pods get none.
package retire
