package eviction

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// This file says what Kueue does with the successor of a pod.

const (
	// labelKueueManaged is on the pods of Kueue's integrations pod, deployment, statefulset and leaderworkerset.
	labelKueueManaged = "kueue.x-k8s.io/managed"
	// annotationKueueWorkload is on the pods that Kueue has admitted.
	annotationKueueWorkload = "kueue.x-k8s.io/workload"
)

// kueueGates hold a pod until Kueue has admitted it, and has chosen its place.
var kueueGates = []string{"kueue.x-k8s.io/admission", "kueue.x-k8s.io/topology"}

// topologyAnnotations ask for Kueue's Topology Aware Scheduling. Kueue adds the first one if the user has set none.
var topologyAnnotations = []string{
	"kueue.x-k8s.io/podset-unconstrained-topology",
	"kueue.x-k8s.io/podset-preferred-topology",
	AnnotationRequiredTopology,
	"kueue.x-k8s.io/podset-slice-required-topology",
	"kueue.x-k8s.io/podset-slice-required-topology-constraints",
}

// kueueRole is what the successor of a pod needs from Kueue.
type kueueRole int8

const (
	// needsNothing is for a pod that Kueue does not manage, or whose Workload keeps its quota for the successor and names no node.
	needsNothing kueueRole = iota
	// needsAdmission is for a pod with its own Workload, such as a pod of a Deployment. Its quota returns to the queue when it ends.
	needsAdmission
	// needsNewNode is for a pod whose Workload keeps its quota, but names the pod's node. Kueue looks for another node only when the last
	// pod of the Workload has left that node. If it finds none, it evicts the whole Workload.
	needsNewNode
)

func kueueRoleOf(pod *corev1.Pod) kueueRole {
	switch {
	case NeedsAdmission(pod):
		return needsAdmission
	case hasHostFromKueue(pod):
		return needsNewNode
	}
	return needsNothing
}

// NeedsAdmission reports whether Kueue has to admit the pod's successor as a new Workload.
func NeedsAdmission(pod *corev1.Pod) bool {
	if pod.Labels[labelKueueManaged] != "true" {
		return false
	}
	// Since version 0.18, Kueue names the group of a StatefulSet's pods in an annotation.
	return pod.Labels[LabelKueuePodGroup] == "" && pod.Annotations[LabelKueuePodGroup] == ""
}

// IsGatedByKueue reports whether the pod waits for Kueue.
func IsGatedByKueue(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.SchedulingGates, func(gate corev1.PodSchedulingGate) bool { return slices.Contains(kueueGates, gate.Name) })
}

// hasHostFromKueue reports whether Topology Aware Scheduling has written a host name into the pod's node selector.
func hasHostFromKueue(pod *corev1.Pod) bool {
	if pod.Spec.NodeSelector[corev1.LabelHostname] == "" || pod.Annotations[annotationKueueWorkload] == "" {
		return false
	}
	return slices.ContainsFunc(topologyAnnotations, func(key string) bool { return pod.Annotations[key] != "" })
}

// DependsOnKueue reports whether Kueue has to admit the pod's successor, or to choose its node.
func (p *Pod) DependsOnKueue() bool { return p.kueue != needsNothing }

// HasKueueNode reports whether the pod's Workload outlasts the pod, and names its node.
func (p *Pod) HasKueueNode() bool { return p.kueue == needsNewNode }

// HeldByKueue returns why a pod of a service stays until a deadline that the user has set, as a phrase that follows the pod's name. That is
// so if Kueue may not run its successor, and the successor cannot start first. It is empty for other pods. Stays has the rule for Jobs.
func (p *Pod) HeldByKueue(c Cluster) string {
	if !p.IsReplica() {
		return ""
	}
	switch p.kueue {
	case needsAdmission:
		if why := p.NoSuccessor(c); why != "" {
			return NotAdmittedReason + why
		}
	case needsNewNode:
		return "has its node from Kueue, which evicts all pods of the Workload if it finds no other node"
	}
	return ""
}

// NotAdmittedReason says why a pod stays whose successor needs an admission, as a phrase that follows the pod's name. The cause follows it.
const NotAdmittedReason = "would lose its quota in Kueue, and no replacement pod can start first: "

// WithoutKueuePlacement returns a bound pod without the node that Kueue has chosen for it, as Kueue chooses again for the
// successor. It returns any other pod itself. It keeps the labels of the pod's flavor, and does not change its argument.
//
// The template of the pod's workload may select the same host name. Ask SelectsHost for that.
func WithoutKueuePlacement(pod *corev1.Pod) *corev1.Pod {
	if pod.Spec.NodeName == "" || !hasHostFromKueue(pod) {
		return pod
	}
	free := *pod
	free.Spec.NodeSelector = maps.Clone(pod.Spec.NodeSelector)
	delete(free.Spec.NodeSelector, corev1.LabelHostname)
	if NeedsAdmission(pod) { // its Workload has no other pod to stay close to
		free.Annotations = maps.Clone(pod.Annotations)
		delete(free.Annotations, AnnotationRequiredTopology)
	}
	return &free
}

// SelectsHost reports whether the node selector of a pod template has a host name. template may be nil.
func SelectsHost(template *corev1.PodSpec) bool {
	return template != nil && template.NodeSelector[corev1.LabelHostname] != ""
}

// WithoutKueuePlacement is the function of that name for a caller that can read the pod's template. It keeps a host name of the template.
func (c Cluster) WithoutKueuePlacement(pod *corev1.Pod) *corev1.Pod {
	free := WithoutKueuePlacement(pod)
	if free != pod && SelectsHost(c.RolloutOf(WorkloadOf(pod)).Template) {
		return pod
	}
	return free
}
