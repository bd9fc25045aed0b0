package podsets

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// This file leaves out the rules between pods that do not apply to a pod set as a whole. They would make a job wait that can run.

// replicaKeys are the labels in which the Jobs of one JobSet differ.
var replicaKeys = sets.New(batchv1.JobNameLabel, "job-name", batchv1.ControllerUidLabel, "controller-uid",
	"jobset.sigs.k8s.io/job-key", "jobset.sigs.k8s.io/job-index", "jobset.sigs.k8s.io/job-global-index")

// CheckedSpec returns the spec of the pods of a set without such rules. placed is true if Kueue chooses their nodes.
func CheckedSpec(wl *kueue.Workload, set *kueue.PodSet, spec corev1.PodSpec, placed bool) corev1.PodSpec {
	several := mayHaveReplicas(wl, set)
	spec.TopologySpreadConstraints = slices.DeleteFunc(slices.Clone(spec.TopologySpreadConstraints), func(c corev1.TopologySpreadConstraint) bool {
		// Kueue gives each pod a node selector for its domain. The scheduler then compares only the nodes of that domain.
		pinned := placed && ptr.Deref(c.NodeAffinityPolicy, corev1.NodeInclusionPolicyHonor) == corev1.NodeInclusionPolicyHonor
		return pinned || (several && replicaKeys.HasAny(c.MatchLabelKeys...))
	})
	if !several || spec.Affinity == nil {
		return spec
	}
	spec.Affinity = spec.Affinity.DeepCopy()
	if a := spec.Affinity.PodAffinity; a != nil {
		a.RequiredDuringSchedulingIgnoredDuringExecution = slices.DeleteFunc(a.RequiredDuringSchedulingIgnoredDuringExecution, comparesReplicas)
	}
	if a := spec.Affinity.PodAntiAffinity; a != nil {
		a.RequiredDuringSchedulingIgnoredDuringExecution = slices.DeleteFunc(a.RequiredDuringSchedulingIgnoredDuringExecution, comparesReplicas)
	}
	return spec
}

func comparesReplicas(term corev1.PodAffinityTerm) bool {
	return replicaKeys.HasAny(term.MatchLabelKeys...) || replicaKeys.HasAny(term.MismatchLabelKeys...)
}

// mayHaveReplicas reports whether the pods of a set may belong to several Jobs. Kueue states their number only with its gate
// TopologyAwareScheduling.
func mayHaveReplicas(wl *kueue.Workload, set *kueue.PodSet) bool {
	if r := set.TopologyRequest; r != nil && r.SubGroupCount != nil {
		return *r.SubGroupCount > 1
	}
	job := metav1.GetControllerOfNoCopy(wl)
	return job != nil && job.Kind == "JobSet"
}

// PlacedByKueue reports whether Kueue has chosen the nodes of an assignment, or will do so.
func PlacedByKueue(a *kueue.PodSetAssignment) bool {
	return a.TopologyAssignment != nil || a.DelayedTopologyRequest != nil
}

// HasTopology is PlacedByKueue for any choice of flavors.
func HasTopology(a *kueue.PodSetAssignment, flavors map[string]*kueue.ResourceFlavor) bool {
	for _, name := range a.Flavors {
		if flavor := flavors[string(name)]; flavor != nil && flavor.Spec.TopologyName != nil {
			return true
		}
	}
	return false
}
