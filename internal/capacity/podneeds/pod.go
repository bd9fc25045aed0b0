package podneeds

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/storage/ephemeral"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// AnnotationNoScaleDown is Cluster Autoscaler's annotation for nodes that must not be drained. Karpenter's is the same for nodes and pods.
const AnnotationNoScaleDown = "cluster-autoscaler.kubernetes.io/scale-down-disabled"

// DoNotDrainReason returns why the node must not be drained to save a machine. It is empty if the node may be drained.
func DoNotDrainReason(node *corev1.Node) string {
	_, againstKarpenter := node.Annotations[fleetv1alpha1.AnnotationTakenOver]
	for _, key := range []string{AnnotationNoScaleDown, eviction.AnnotationDoNotDisrupt} {
		if node.Annotations[key] == "true" && (key != eviction.AnnotationDoNotDisrupt || !againstKarpenter) {
			return "the node carries " + key + ": true"
		}
	}
	return ""
}

// ProtectedUntil returns until when the pod must not be evicted, if AnnotationDoNotDisrupt is a duration since its start. Otherwise it is zero.
func ProtectedUntil(pod *corev1.Pod) time.Time {
	if value := pod.Annotations[eviction.AnnotationDoNotDisrupt]; value != "" && pod.Status.StartTime != nil {
		if period, err := time.ParseDuration(value); err == nil {
			return pod.Status.StartTime.Add(period)
		}
	}
	return time.Time{}
}

// DoNotEvictReason returns why only a forced removal may evict the pod. It is empty if the pod has no such protection.
func DoNotEvictReason(pod *corev1.Pod) string { return eviction.ProtectionOf(pod) }

// IsDaemonPod reports whether a DaemonSet controls the pod. A roll-up has a Daemon for it instead of a need.
func IsDaemonPod(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && owner.Kind == "DaemonSet" && owner.APIVersion == appsv1.SchemeGroupVersion.String()
}

// IsMirrorPod reports whether the pod is the mirror of a static pod, which ends with its node.
func IsMirrorPod(pod *corev1.Pod) bool {
	_, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return mirror
}

// IsTerminal reports whether the pod has ended and uses no resources any more.
func IsTerminal(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// IsReady reports whether the node is Ready.
func IsReady(node *corev1.Node) bool {
	return conditions.NodeReady(node) != nil
}

// IsManaged reports whether a node with these labels belongs to the autoscaler. Pods may be bound to a node before the manager has set
// LabelMachine, so the provider's label counts, too.
func IsManaged(labels map[string]string) bool {
	_, provisioned := labels[fleetv1alpha1.LabelProvisioned]
	return provisioned || labels[fleetv1alpha1.LabelMachine] != ""
}

// ClaimOf returns the name of the PersistentVolumeClaim of a pod's volume; empty if it has none.
func ClaimOf(pod *corev1.Pod, v *corev1.Volume) string {
	switch {
	case v.PersistentVolumeClaim != nil:
		return v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		return ephemeral.VolumeClaimName(pod, v)
	}
	return ""
}

// schedulingState reports whether a pod without a node waits for its scheduler to place it, and whether the scheduler has
// already tried and failed.
func schedulingState(pod *corev1.Pod) (waits, unschedulable bool) {
	if len(pod.Spec.SchedulingGates) > 0 {
		return false, false
	}
	if conditions.OfPod(pod, corev1.PodScheduled) == nil {
		return true, false
	}
	unschedulable = conditions.IsUnschedulable(pod)
	return unschedulable, unschedulable
}

// DaemonOf returns what a DaemonSet takes from each node that it runs on, according to its pod template.
func DaemonOf(ds *appsv1.DaemonSet) Daemon {
	spec := &ds.Spec.Template.Spec
	return Daemon{
		NodeAffinity: canonicalSets(requirementSetsOf(spec)),
		Tolerations:  canonicalTolerations(spec.Tolerations),
		Resources:    RequestsOf(spec),
		AntiAffinity: daemonPorts(spec),
		Avoids:       daemonRules(ds).avoids,
	}
}

// daemonRules returns the anti-affinity of a DaemonSet's pods, all of it in avoids.
func daemonRules(ds *appsv1.DaemonSet) *podRules {
	var r podRules
	r.addAntiAffinity(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ds.Namespace, Labels: ds.Spec.Template.Labels},
		Spec: corev1.PodSpec{Affinity: ds.Spec.Template.Spec.Affinity}})
	r.avoids = r.repels()
	r.apart = nil
	r.limit()
	return &r
}

// daemonPorts returns the host ports of a DaemonSet's pods, up to the limit of a Daemon.
func daemonPorts(spec *corev1.PodSpec) []AntiAffinity {
	return atMost(maxAntiAffinity, canonicalAntiAffinity(hostPortsOf(spec)))
}

// RunsOn reports whether the DaemonSet runs on a node with these labels and taints. Taints for the state of a node are
// ignored, as the DaemonSet controller adds tolerations for them.
func (d Daemon) RunsOn(labels map[string]string, taints []corev1.Taint) bool {
	if len(d.NodeAffinity) > 0 && !slices.ContainsFunc(d.NodeAffinity, func(set []capacity.Requirement) bool {
		return capacity.MatchesAll(set, labels)
	}) {
		return false
	}
	return Tolerates(d.Tolerations, withoutStateTaints(taints))
}
