package plannednodes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// removeSteeringNodes removes the nodes with the steering taint from nodeNames, if the pod has an anti-affinity or a spread constraint.
//
// While a drain moves such a pod, it sets this taint on the nodes that the replacement pod should avoid. The taint is only a preference, so
// a plan would override it.
func (p *PlannedNodes) removeSteeringNodes(pod *corev1.Pod, nodeNames sets.Set[string]) {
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
