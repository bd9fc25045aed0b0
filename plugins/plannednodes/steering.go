package plannednodes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// removeNodesToAvoid removes the nodes that have TaintSteering from nodeNames, if the pod has an anti-affinity or a spread constraint.
//
// While a drain moves such a pod, the manager puts this taint on the nodes that the successor should avoid. The taint is only
// PreferNoSchedule, so it would have no effect if the plugin restricted the pod to those nodes.
func (p *PlannedNodes) removeNodesToAvoid(pod *corev1.Pod, nodeNames sets.Set[string]) {
	hasAntiAffinity := pod.Spec.Affinity != nil && pod.Spec.Affinity.PodAntiAffinity != nil
	if !hasAntiAffinity && len(pod.Spec.TopologySpreadConstraints) == 0 {
		return
	}
	for name := range nodeNames {
		nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(name)
		if err == nil && slices.ContainsFunc(nodeInfo.Node().Spec.Taints, isSteeringTaint) {
			nodeNames.Delete(name)
		}
	}
}

func isSteeringTaint(taint corev1.Taint) bool { return taint.Key == fleetv1alpha1.TaintSteering }
