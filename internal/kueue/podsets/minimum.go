package podsets

import (
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// Optional returns how many of the pods of a set exceed the minimum that its job states. The dispatcher has reserved stock for all pods, and
// a gang needs all. Pods that only have affinity to each other start one by one. The caller excludes the sets that Kueue places.
func Optional(wl *kueue.Workload, set *kueue.PodSet, pods int32) int32 {
	if set.MinCount == nil || wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors] != "" || isGang(set) {
		return 0
	}
	return max(0, pods-max(*set.MinCount, 1))
}

func isGang(set *kueue.PodSet) bool {
	t := &set.Template
	return t.Labels[eviction.LabelPodGroup] != "" || t.Spec.SchedulingGroup != nil || TopologyOf(set.TopologyRequest, t.Annotations).Required()
}
