package pending

import corev1 "k8s.io/api/core/v1"

// AnnotationKAI is the annotation of a pod with the name of its PodGroup in KAI.
const AnnotationKAI = "pod-group-name"

// BatchGroupNames returns the name of the pod's PodGroup in Volcano or in KAI. At most one of them is set. Both schedulers can run under any
// name, so it only excludes the names of other schedulers.
func BatchGroupNames(pod *corev1.Pod) (volcano, kai string) {
	volcano = VolcanoGroupName(pod)
	kai = pod.Annotations[AnnotationKAI]
	switch pod.Spec.SchedulerName {
	case "", corev1.DefaultSchedulerName, "drover-scheduler":
		return "", ""
	case "volcano":
		return volcano, ""
	case "kai-scheduler", "runai-scheduler":
		return "", kai
	}
	if volcano != "" {
		return volcano, ""
	}
	return "", kai
}
