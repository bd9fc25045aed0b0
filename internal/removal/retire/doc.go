// Package retire decides the marks that let a retiring node run empty: a taint that keeps new pods away, and a low deletion cost on its pods,
// so that ReplicaSets that shrink delete them first. The manager and the simulator both run it, and only carry out its writes.
//
// It does no I/O, reads no clock and starts no goroutine. It does not decide which machines retire, evicts no pod, and never changes
// a deletion cost that someone else has set or erased.
//
// Start reading at Marker.Step. step.go decides the writes, node.go has the marks of a node, pod.go those of a pod, and
// replicaset.go says which pods get none.
//
// # Why the marks are soft
//
// Most pods end by themselves. If their successors start elsewhere, the node goes without an eviction. A NoSchedule taint would make pods wait. The
// only node of a zone gets the taint, too, unless a spread on Drover's nodes needs it. Otherwise a trickle of Jobs would keep a large node for
// ever. Each deletion cost is a patch, and so an event for everything that watches pods.
//
// # Which pods get a deletion cost
//
// A cost overrides the ReplicaSet's own order of deletion, and could empty a zone. So:
//
//   - Pods with a spread constraint get none, and neither do pods with an anti-affinity to their own kind by another key than the host name.
//   - Pods with a preferred anti-affinity by host name get one only if a scale-down to two pods would leave them on two nodes. At least two nodes
//     that are not retiring must each have a Ready pod of the ReplicaSet, and one of these nodes must have only one.
//   - Pods without a rule get one only if two such nodes have Ready pods. The pods on the node with the fewest pods of the ReplicaSet get none,
//     unless a node that stays has as few.
//   - No pod of a ReplicaSet gets one if the user has given one of its pods a negative cost.
package retire
