package podsets

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/kueue/pkg/util/tas"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Unfinished returns how many pods of an admitted set are still to run at the same time, if so many have succeeded.
func Unfinished(wl *kueue.Workload, set string, admitted, succeeded int32) int32 {
	if len(wl.OwnerReferences) > 0 && ownedBy(wl, "Job") {
		succeeded = 0 // it replaces them, except those that it reports as reclaimable
	}
	for _, done := range wl.Status.ReclaimablePods {
		i := slices.IndexFunc(wl.Spec.PodSets, func(s kueue.PodSet) bool { return s.Name == done.Name })
		if string(done.Name) != set || i < 0 {
			continue
		}
		parallel := wl.Spec.PodSets[i].Count
		if wl.Spec.PodSets[i].MinCount != nil {
			parallel = admitted // Kueue has set the job's parallelism to this number
		}
		return min(admitted-succeeded, parallel-done.Count)
	}
	return admitted - succeeded
}

// AssignedTo returns how many pods of a set Topology Aware Scheduling has assigned to some nodes.
func AssignedTo(wl *kueue.Workload, set string, which func(node string) bool) (pods int32) {
	for _, a := range wl.Status.Admission.PodSetAssignments {
		if string(a.Name) != set || a.TopologyAssignment == nil {
			continue
		}
		for domain := range tas.InternalSeqFrom(a.TopologyAssignment) {
			if which(domain.Values[len(domain.Values)-1]) {
				pods += domain.Count
			}
		}
	}
	return pods
}

// Beside returns pods of a gang as single ones that join its running members. member is the node of any of these, and nodes has the node of
// each running pod of the same set.
func Beside(set nodefit.PodSet, member *corev1.Node, nodes []*corev1.Node) nodefit.PodSet {
	profile := set.Profile
	if value, has := member.Labels[profile.Group.TopologyKey]; has {
		profile = Select(profile, labels.Set{profile.Group.TopologyKey: value})
	}
	for _, layer := range set.Slices {
		pods := map[string]int32{}
		for _, n := range nodes {
			pods[n.Labels[layer.Key]]++
		}
		maps.DeleteFunc(pods, func(_ string, n int32) bool { return n%layer.Size == 0 })
		if incomplete := slices.Sorted(maps.Keys(pods)); len(incomplete) > 0 {
			profile = profile.WithRequirements(capacity.Requirement{Key: layer.Key, Operator: capacity.OperatorIn, Values: incomplete})
		}
	}
	profile.Group = nil
	return nodefit.PodSet{Name: set.Name, Count: set.Count, Profile: profile}
}
