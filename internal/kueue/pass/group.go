package pass

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// This file has the groups of plain pods that have lost some. Without the check, only the pods that exist would ask for nodes.

// partialGroupText is why such a group neither backs off nor moves.
const partialGroupText = "its group has lost pods, so it keeps its quota"

// countRemaining reduces a waiting group to the pods that it has. Without any, it waits: its owner may create them again, and they would
// then start unchecked. It also waits for a moment after each new pod, as more may follow.
func (c *cluster) countRemaining(w *assess.Workload, wl *kueue.Workload, admission *kueue.Admission) {
	w.PartialGroup = podsets.IsPartialGroup(wl, c.PodByUID)
	left := podsets.RemainingOf(wl, c.PodByUID)
	if left == nil {
		return
	}
	w.PodsCompleteAt = left.Newest().Add(settle)
	switch {
	case len(left) == 0:
		w.PodsMissing = "all pods of its group have ended or were deleted"
	case c.Now.Before(w.PodsCompleteAt):
		w.PodsMissing = "the pods of its group are being created again"
	default:
		for i := range w.PodSets {
			set := w.Edit(i)
			j := slices.IndexFunc(admission.PodSetAssignments, func(a kueue.PodSetAssignment) bool { return string(a.Name) == set.Name })
			set.Count -= left.Absent(wl, &admission.PodSetAssignments[j])
		}
	}
}

// forgetDeleted ends the reservation for the pods that a group which has passed does not have.
func (it *item) forgetDeleted(c *cluster) {
	left := podsets.RemainingOf(it.object, c.PodByUID)
	if left == nil {
		return
	}
	for set, missing := range it.missing {
		unbound := slices.DeleteFunc(left[set], func(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" })
		it.missing[set] = min(missing, int32(len(unbound)))
	}
}
