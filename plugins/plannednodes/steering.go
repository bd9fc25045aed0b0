package plannednodes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// removeNodesToAvoid removes the nodes that have TaintSteering from nodeNames, if the pod has an anti-affinity or a spread constraint.
// For any other pod, it removes only those that run a replica of the pod's service.
//
// While a drain moves such a pod, the manager puts this taint on the nodes that the successor should avoid. The taint is only
// PreferNoSchedule, so it would have no effect if the plugin restricted the pod to those nodes.
func (p *PlannedNodes) removeNodesToAvoid(pod *corev1.Pod, nodeNames sets.Set[string]) {
	hasAntiAffinity := pod.Spec.Affinity != nil && pod.Spec.Affinity.PodAntiAffinity != nil
	hasRule := hasAntiAffinity || len(pod.Spec.TopologySpreadConstraints) > 0
	owner := metav1.GetControllerOfNoCopy(pod)
	for name := range nodeNames {
		nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(name)
		if err != nil || !slices.ContainsFunc(nodeInfo.Node().Spec.Taints, isSteeringTaint) {
			continue
		}
		if hasRule || (owner != nil && runsReplicaOf(nodeInfo, owner.UID)) {
			nodeNames.Delete(name)
		}
	}
}

func isSteeringTaint(taint corev1.Taint) bool { return taint.Key == fleetv1alpha1.TaintSteering }
