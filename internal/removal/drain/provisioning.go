package drain

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// expectedPodsOn returns the pods that will be bound to the node as soon as their volumes are provisioned. The scheduler has already chosen
// the node for them. Such pods take up room on the node, and prevent its drain.
func (s *step) expectedPodsOn(node string) []*corev1.Pod {
	if s.expectedPods == nil {
		s.expectedPods = map[string][]*corev1.Pod{}
		for _, pod := range s.view.Pending() {
			_, selectedNode := s.workloads.cluster.Provisioning(pod)
			if selectedNode != "" && Evictable(pod) {
				s.expectedPods[selectedNode] = append(s.expectedPods[selectedNode], pod)
			}
		}
	}
	return sortedPods(s.expectedPods[node])
}

// volumeWaitReason returns a reason to keep a node if the pod waits there for a volume to be provisioned. It returns "" for other pods.
func (s *step) volumeWaitReason(pod *corev1.Pod) string {
	if claim, _ := s.workloads.cluster.Provisioning(pod); claim != "" {
		return "waits there for the volume of its claim " + claim
	}
	return ""
}

// expectedPodReason returns a reason to abandon the drain of an empty node if a pod is about to be bound there, and is only waiting for its
// volume. That happens if the scheduler chose the node for the pod just before the cordon.
func (s *step) expectedPodReason(dr *nodeDrain) string {
	if len(dr.pods) > 0 || dr.phase == phaseDrained {
		return ""
	}
	if pods := s.expectedPodsOn(dr.node.Name); len(pods) > 0 {
		return fmt.Sprintf("pod %s %s", nameOf(pods[0]), s.volumeWaitReason(pods[0]))
	}
	return ""
}
