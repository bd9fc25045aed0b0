package drain

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// expectedOn returns the pods for which the scheduler has chosen a node. They hold their room there, and keep it.
func (s *step) expectedOn(node string) []*corev1.Pod {
	if s.expected == nil {
		s.expected = map[string][]*corev1.Pod{}
		for _, pod := range s.view.Pending() {
			if _, chosen := s.workloads.cluster.Provisioning(pod); chosen != "" && Evictable(pod) {
				s.expected[chosen] = append(s.expected[chosen], pod)
			}
		}
	}
	return sortedPods(s.expected[node])
}

// awaitsVolume returns why such a pod keeps its node; empty for other pods.
func (s *step) awaitsVolume(pod *corev1.Pod) string {
	if claim, _ := s.workloads.cluster.Provisioning(pod); claim != "" {
		return "waits there for the volume of its claim " + claim
	}
	return ""
}

// lateChoice returns a reason if the scheduler has chosen an otherwise empty node for such a pod, just before its cordon.
func (s *step) lateChoice(dr *drain) string {
	if len(dr.pods) > 0 || dr.phase == drained {
		return ""
	}
	if pods := s.expectedOn(dr.node.Name); len(pods) > 0 {
		return fmt.Sprintf("pod %s %s", nameOf(pods[0]), s.awaitsVolume(pods[0]))
	}
	return ""
}
