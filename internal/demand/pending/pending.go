// Package pending says which pending pods the manager is responsible for. It does not say whether a new node would help them.
package pending

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Unschedulable returns the condition with which a scheduler says that it has found no node for the pod or its gang; nil unless
// the pod waits for one.
func Unschedulable(pod *corev1.Pod) *corev1.PodCondition {
	if pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || len(pod.Spec.SchedulingGates) > 0 || podneeds.IsTerminal(pod) {
		return nil
	}
	c := conditions.Unscheduled(pod)
	if c != nil && (c.Reason == corev1.PodReasonUnschedulable || waitsForGang(pod, c)) {
		return c
	}
	return nil
}

// Selected reports whether the schedulers and namespaces of the back-stop include the pod.
func Selected(c configv1alpha1.BackstopConfig, pod *corev1.Pod) bool {
	return Includes(c.SchedulerNames, pod.Spec.SchedulerName) && Includes(c.Namespaces, pod.Namespace) && !podneeds.IsMirrorPod(pod)
}

// Includes reports whether a list of the back-stop includes a name. An empty list includes all.
func Includes(names []string, name string) bool {
	return len(names) == 0 || slices.Contains(names, name)
}
