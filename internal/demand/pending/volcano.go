package pending

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
)

// Volcano reads the name of a pod's PodGroup from either of these annotations.
const (
	AnnotationVolcano      = "scheduling.k8s.io/group-name"
	AnnotationVolcanoAlias = "scheduling.volcano.sh/group-name"
)

// reasonSchedulable is Volcano's reason for a member that would fit, while its gang does not.
const reasonSchedulable = "Schedulable"

// VolcanoGroupName returns the name of a pod's PodGroup in Volcano. It is empty if the pod has none.
func VolcanoGroupName(pod *corev1.Pod) string {
	return cmp.Or(pod.Annotations[AnnotationVolcano], pod.Annotations[AnnotationVolcanoAlias])
}

// waitsForGang reports whether a pod's condition PodScheduled says that the pod would fit, but its gang does not.
func waitsForGang(pod *corev1.Pod, c *corev1.PodCondition) bool {
	return c.Reason == reasonSchedulable && VolcanoGroupName(pod) != ""
}
