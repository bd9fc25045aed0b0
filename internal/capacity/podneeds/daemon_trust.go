package podneeds

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// This file decides whose pods a DaemonSet may move. Any tenant can create a DaemonSet. If each node without room for it were replaced, one
// tenant could have all pods of the cluster evicted.

const (
	// systemPriorityPrefix begins the names of the PriorityClasses that Kubernetes reserves.
	systemPriorityPrefix = "system-"
	// highestUserPriority is the highest value of any other PriorityClass.
	highestUserPriority = 1_000_000_000
)

// TrustLabel is the label that lets the DaemonSets of a namespace move all pods, in the form that kubectl label takes.
const TrustLabel = fleetv1alpha1.LabelTrustedDaemonSets + "=true"

// IsSystemDaemon reports whether the pod of a DaemonSet may move the pods of all namespaces, whatever the labels of its own namespace.
func IsSystemDaemon(pod *corev1.Pod) bool {
	if pod.Namespace == metav1.NamespaceSystem {
		return true
	}
	// A pod that comes from a file may have only the name of its class, or only the value.
	return strings.HasPrefix(pod.Spec.PriorityClassName, systemPriorityPrefix) || ptr.Deref(pod.Spec.Priority, 0) > highestUserPriority
}

// TrustsDaemonSets reports whether a namespace with these labels has TrustLabel.
func TrustsDaemonSets(namespaceLabels map[string]string) bool {
	return namespaceLabels[fleetv1alpha1.LabelTrustedDaemonSets] == "true"
}

// mayReplace reports whether the node of a pending pod may be replaced to make room for that pod. n is nil if the node is unknown.
func (d *daemons) mayReplace(n *node, pending pendingDaemonPod) bool {
	namespace := pending.set.namespace
	if n == nil || pending.isSystem || TrustsDaemonSets(d.sets.namespaces[namespace]) {
		return true
	}
	for _, p := range n.pods {
		isEvictedByDrain := !p.ofNode && !p.terminal && !p.terminating
		if isEvictedByDrain && p.key.Namespace != namespace {
			return false
		}
	}
	return true
}
