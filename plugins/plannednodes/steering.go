package plannednodes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// dropSteered removes the nodes that a drain keeps a successor off, if the pod can be that successor. A plan would outweigh their taint.
func (p *PlannedNodes) dropSteered(pod *corev1.Pod, nodes sets.Set[string]) {
	repels := pod.Spec.Affinity != nil && pod.Spec.Affinity.PodAntiAffinity != nil
	if !repels && len(pod.Spec.TopologySpreadConstraints) == 0 {
		return
	}
	for name := range nodes {
		info, err := p.handle.SnapshotSharedLister().NodeInfos().Get(name)
		if err == nil && slices.ContainsFunc(info.Node().Spec.Taints, isSteering) {
			nodes.Delete(name)
		}
	}
}

func isSteering(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintSteering }
