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

// JoinRunningGang returns set without its gang rule, and restricted to the topology domain in which the gang already runs. gangNode is the
// node of any running pod of the gang. setNodes has one entry for each running pod of this pod set.
func JoinRunningGang(set nodefit.PodSet, gangNode *corev1.Node, setNodes []*corev1.Node) nodefit.PodSet {
	profile := set.Profile
	if value, has := gangNode.Labels[profile.Group.TopologyKey]; has {
		profile = Select(profile, labels.Set{profile.Group.TopologyKey: value})
	}
	// A domain whose pods are no multiple of the slice size has an incomplete slice. The missing pods have to go there.
	for _, layer := range set.Slices {
		podsByDomain := map[string]int32{}
		for _, node := range setNodes {
			podsByDomain[node.Labels[layer.Key]]++
		}
		maps.DeleteFunc(podsByDomain, func(_ string, count int32) bool { return count%layer.Size == 0 })
		if incomplete := slices.Sorted(maps.Keys(podsByDomain)); len(incomplete) > 0 {
			profile = profile.WithRequirements(capacity.Requirement{Key: layer.Key, Operator: capacity.OperatorIn, Values: incomplete})
		}
	}
	profile.Group = nil
	return nodefit.PodSet{Name: set.Name, Count: set.Count, Profile: profile}
}
