package kubectl

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// explainDaemon explains the pod of a DaemonSet whose node may be replaced, and names what keeps the node.
func (s *clusterSnapshot) explainDaemon(w *Why, pod *corev1.Pod, d podneeds.Decision) {
	w.add("request", "There is none: %s.", d.Message)
	name := podneeds.NodeWithoutRoom(pod)
	for _, node := range all[*corev1.Node](s.objects) {
		if node.Name != name {
			continue
		}
		why := podneeds.DoNotDrainReason(node)
		if claim := s.forEvictions().LocalClaims().On(node); claim != "" {
			why = "it has the local volume of the claim " + claim
		}
		if why != "" {
			w.add("machine", "Node %s is not replaced: %s.", name, why)
			return
		}
	}
	want[*corev1.Pod](s.objects, onNode(name))
	for _, other := range all[*corev1.Pod](s.objects) {
		if name == "" || other.Spec.NodeName != name || isPerNode(other) || podneeds.IsTerminal(other) {
			continue
		}
		why := podneeds.DoNotEvictReason(other)
		if until := podneeds.ProtectedUntil(other); why == "" && until.After(s.now) {
			why = "is protected for another " + duration.HumanDuration(until.Sub(s.now))
		}
		if why == "" && s.mayNotMove(pod, other) {
			why = "is in another namespace, and namespace " + pod.Namespace + " lacks the label " + podneeds.TrustLabel
		}
		if why != "" {
			w.add("machine", "Node %s is not replaced: pod %s/%s %s.", name, other.Namespace, other.Name, why)
			return
		}
	}
}

// mayNotMove reports whether the pod of a DaemonSet is known to lack the right to move another pod.
func (s *clusterSnapshot) mayNotMove(daemon, other *corev1.Pod) bool {
	if other.Namespace == daemon.Namespace || other.DeletionTimestamp != nil || podneeds.IsSystemDaemon(daemon) {
		return false
	}
	namespace := find[*corev1.Namespace](s.objects, "", daemon.Namespace)
	return namespace != nil && !podneeds.TrustsDaemonSets(namespace.Labels)
}
