package eviction

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// drainTolerations match the taints of a node that is closed or being drained. The manager adds them to the node's running pods, because
// the descheduler evicts a pod that does not tolerate a NoSchedule taint of its node.
//
// They are always added together and in this order, which tells them from a pod's own tolerations. The admission policy
// drover-manager-pods has the same list.
var drainTolerations = []corev1.Toleration{
	{Key: fleetv1alpha1.TaintClosed, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
	{Key: fleetv1alpha1.TaintReclaiming, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
	{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
}

// AddDrainTolerations lets a running pod tolerate the taints of a closed node and of a drain. Kubernetes does not allow removing them.
func AddDrainTolerations(pod *corev1.Pod) {
	if !HasDrainTolerations(pod) {
		pod.Spec.Tolerations = slices.Concat(pod.Spec.Tolerations, drainTolerations)
	}
}

// HasDrainTolerations reports whether AddDrainTolerations has changed the pod.
func HasDrainTolerations(pod *corev1.Pod) bool { return indexOfDrainTolerations(&pod.Spec) >= 0 }

// OwnTolerations returns a pod's tolerations without those from AddDrainTolerations. The pod's successor will have these.
func OwnTolerations(spec *corev1.PodSpec) []corev1.Toleration {
	at := indexOfDrainTolerations(spec)
	if at < 0 {
		return spec.Tolerations
	}
	return slices.Concat(spec.Tolerations[:at], spec.Tolerations[at+len(drainTolerations):])
}

// indexOfDrainTolerations returns -1 if the manager has added none.
func indexOfDrainTolerations(spec *corev1.PodSpec) int {
	for at := len(spec.Tolerations) - len(drainTolerations); at >= 0; at-- {
		if slices.Equal(spec.Tolerations[at:at+len(drainTolerations)], drainTolerations) {
			return at
		}
	}
	return -1
}
