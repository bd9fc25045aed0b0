package kubectl

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/drain"
)

// explainDaemon explains the pod of a DaemonSet whose node may be replaced, and names what keeps the node.
func (s *survey) explainDaemon(w *Why, pod *corev1.Pod, d capacity.Decision) {
	w.add("request", "There is none: %s.", d.Message)
	name := capacity.NodeWithoutRoom(pod)
	for _, node := range all[*corev1.Node](s.objects) {
		if why := capacity.DoNotDrainReason(node); node.Name == name && why != "" {
			w.add("machine", "Node %s is not replaced: %s.", name, why)
			return
		}
	}
	for _, other := range all[*corev1.Pod](s.objects) {
		if name == "" || other.Spec.NodeName != name || !drain.Evictable(other) {
			continue
		}
		if why := drain.UnmovableReason(other, s.now); why != "" {
			w.add("machine", "Node %s is not replaced: pod %s/%s %s.", name, other.Namespace, other.Name, why)
			return
		}
	}
}
