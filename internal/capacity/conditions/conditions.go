// Package conditions reads the status conditions of pods and Nodes. It does no I/O, and changes no object.
//
// A function that returns a condition returns a pointer into the object, or nil.
package conditions

import corev1 "k8s.io/api/core/v1"

// OfPod returns the pod's condition of a type, whatever its status.
func OfPod(pod *corev1.Pod, conditionType corev1.PodConditionType) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == conditionType {
			return c
		}
	}
	return nil
}

// PodHas reports whether the pod's condition of a type is True.
func PodHas(pod *corev1.Pod, conditionType corev1.PodConditionType) bool {
	c := OfPod(pod, conditionType)
	return c != nil && c.Status == corev1.ConditionTrue
}

// Unscheduled returns the condition PodScheduled if it is False, for any reason.
func Unscheduled(pod *corev1.Pod) *corev1.PodCondition {
	c := OfPod(pod, corev1.PodScheduled)
	if c == nil || c.Status != corev1.ConditionFalse {
		return nil
	}
	return c
}

// IsUnschedulable reports whether a scheduler has tried the pod, and has found no node for it.
func IsUnschedulable(pod *corev1.Pod) bool {
	c := Unscheduled(pod)
	return c != nil && c.Reason == corev1.PodReasonUnschedulable
}

// SchedulerMessage returns the message of the condition PodScheduled. It is empty if the pod has no such condition.
func SchedulerMessage(pod *corev1.Pod) string {
	if c := OfPod(pod, corev1.PodScheduled); c != nil {
		return c.Message
	}
	return ""
}

// IsPreempted reports whether a scheduler has chosen the pod as the victim of a preemption.
func IsPreempted(pod *corev1.Pod) bool {
	c := OfPod(pod, corev1.DisruptionTarget)
	return c != nil && c.Status == corev1.ConditionTrue && c.Reason == corev1.PodReasonPreemptionByScheduler
}

// OfNode returns the Node's condition of a type, whatever its status.
func OfNode(node *corev1.Node, conditionType corev1.NodeConditionType) *corev1.NodeCondition {
	for i := range node.Status.Conditions {
		if c := &node.Status.Conditions[i]; c.Type == conditionType {
			return c
		}
	}
	return nil
}

// NodeReady returns the Node's condition Ready if it is True.
func NodeReady(node *corev1.Node) *corev1.NodeCondition {
	c := OfNode(node, corev1.NodeReady)
	if c == nil || c.Status != corev1.ConditionTrue {
		return nil
	}
	return c
}
