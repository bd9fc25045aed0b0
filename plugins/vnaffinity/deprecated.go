package vnaffinity

import corev1 "k8s.io/api/core/v1"

// Annotations and a condition that several active schedulers set on pods. Pods that they have bound still have them.
//
// Deprecated: One scheduler is active, and it sets none of them. Read the holder of its Lease to find it.
const (
	AnnotationReplica                             = "loadbalance.k8s.io/scheduler"
	AnnotationBoundBy                             = "loadbalance.k8s.io/bound-by-session"
	AnnotationBoundInNode                         = "loadbalance.k8s.io/bound-in-node-vn"
	ConditionReplica      corev1.PodConditionType = "loadbalance.k8s.io/SchedulerReplica"
)
