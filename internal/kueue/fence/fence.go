// Package fence tells which pods the chart's fence for Karpenter keeps off Drover's nodes. The fence is an admission policy that adds a node
// affinity to new pods, so the template of a workload does not show it. See manifests/chart/karpenter/fence.yaml.
//
// The package never changes the policy or a pod. Start reading at Fence.Applies.
package fence

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Scheduler is the only scheduler whose pods the fence lets on Drover's nodes.
const Scheduler = "drover-scheduler"

// Fence is the policy in a cluster. The zero value is a cluster without it.
type Fence struct {
	Installed bool
	// SetsScheduler reports whether new pods of default-scheduler in a namespace get Scheduler, by the chart's value scheduler.defaultFor.
	// It is nil if that value is not set.
	SetsScheduler func(namespace string) bool
}

// Applies reports whether the fence keeps the pods of a template off Drover's nodes. nodeLabels are those that Kueue adds to the node selector.
// The fence does not change a pod that asks for Drover's nodes by their label.
func (f Fence) Applies(namespace string, template *corev1.PodTemplateSpec, nodeLabels map[string]string) bool {
	spec := &template.Spec
	if !f.Installed || spec.SchedulerName == Scheduler {
		return false
	}
	if HasApplied(spec) {
		return true
	}
	_, selectedByPod := spec.NodeSelector[fleetv1alpha1.LabelProvisioned]
	_, selectedByFlavor := nodeLabels[fleetv1alpha1.LabelProvisioned]
	if selectedByPod || selectedByFlavor || len(operatorsOf(spec)) > 0 {
		return false
	}
	return optsOut(template.Labels) || !f.getsScheduler(namespace, spec)
}

// getsScheduler follows manifests/chart/scheduler/default_scheduler.yaml.
func (f Fence) getsScheduler(namespace string, spec *corev1.PodSpec) bool {
	namesNone := spec.SchedulerName == "" || spec.SchedulerName == corev1.DefaultSchedulerName
	isSystemPod := namespace == metav1.NamespaceSystem || strings.HasPrefix(spec.PriorityClassName, "system-")
	return f.SetsScheduler != nil && namesNone && !isSystemPod && f.SetsScheduler(namespace)
}

// optsOut reports whether the labels of a pod or a namespace keep it from scheduler.defaultFor.
func optsOut(labels map[string]string) bool {
	return strings.EqualFold(labels[labelScheduler], "false")
}

// HasApplied reports whether a pod has the node affinity of the fence.
func HasApplied(spec *corev1.PodSpec) bool {
	return slices.Contains(operatorsOf(spec), corev1.NodeSelectorOpDoesNotExist)
}

// operatorsOf returns the operators with which the required node affinity tests the label of Drover's nodes.
func operatorsOf(spec *corev1.PodSpec) (operators []corev1.NodeSelectorOperator) {
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil || spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return nil
	}
	for _, term := range spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		for _, expression := range term.MatchExpressions {
			if expression.Key == fleetv1alpha1.LabelProvisioned {
				operators = append(operators, expression.Operator)
			}
		}
	}
	return operators
}
