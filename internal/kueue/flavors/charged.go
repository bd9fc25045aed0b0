package flavors

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// ChargedAsRequested reports whether the quota that Kueue has computed for a workload is what its pods request. LimitRanges, RuntimeClasses,
// devices and Kueue's transformations of resources change that. It is true as long as Kueue has computed none.
func ChargedAsRequested(wl *kueue.Workload, q Queue) bool {
	for _, set := range podSetsOf(wl, q) {
		requested := set.usageIn(&kueue.WorkloadStatus{})
		differs := func(name corev1.ResourceName) bool {
			return name != corev1.ResourcePods && !requested[name].Equal(set.usage[name])
		}
		if slices.ContainsFunc(q.Groups, func(g kueue.ResourceGroup) bool { return slices.ContainsFunc(g.CoveredResources, differs) }) {
			return false
		}
	}
	return true
}
