package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// explainPreemption adds what preemption has done for a pending pod. It returns true if the pod waits for its victims, and needs no node.
func (s *clusterSnapshot) explainPreemption(w *Why, pod *corev1.Pod) (waits bool) {
	if preemption.IsRoomTaken(pod) {
		w.add("remedy", "If the pod stays pending, create it again: the new pod may preempt. To prevent this, give the other pods to the same "+
			"scheduler: see scheduler.defaultFor in the chart's values.")
		return false
	}
	node := pod.Status.NominatedNodeName
	if node == "" {
		return false
	}
	want[*corev1.Pod](s.objects, onNode(node))
	others := slices.DeleteFunc(all[*corev1.Pod](s.objects), func(other *corev1.Pod) bool { return other.Spec.NodeName != node })
	left := preemption.WaitEnd(pod, others).Sub(s.now)
	if left <= 0 {
		return false
	}
	w.add("scheduler", "It has preempted other pods on node %s, and waits until they have stopped.", node)
	w.add("request", "No node is launched for the pod, unless it is still pending in %s.", duration.HumanDuration(left))
	return true
}
