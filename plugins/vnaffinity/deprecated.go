package vnaffinity

import corev1 "k8s.io/api/core/v1"

// These annotations and this condition are on pods that were bound while several replicas of the scheduler were active at the same time.
//
// Deprecated: Only one replica is active, and it does not set them. The holder of the scheduler's Lease is the active replica.
const (
	AnnotationReplica                             = "loadbalance.k8s.io/scheduler"
	AnnotationBoundBy                             = "loadbalance.k8s.io/bound-by-session"
	AnnotationBoundInNode                         = "loadbalance.k8s.io/bound-in-node-vn"
	ConditionReplica      corev1.PodConditionType = "loadbalance.k8s.io/SchedulerReplica"
)
