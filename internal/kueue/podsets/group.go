package podsets

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// This file has the groups of plain pods. Kueue keeps their Workload with its full count when pods are deleted.

// Kueue's annotations on the pods of a group.
const (
	// annotationRole has the name of the pod set.
	annotationRole = "kueue.x-k8s.io/role-hash"
	// annotationFastAdmission is "true" if the other pods are created only after the first one runs.
	annotationFastAdmission = "kueue.x-k8s.io/pod-group-fast-admission"
)

// PodByUID returns a pod of the cluster; nil if there is none.
type PodByUID func(types.UID) *corev1.Pod

// Remaining are the pods that a group has left, by pod set.
type Remaining map[string][]*corev1.Pod

// RemainingOf returns the pods of a group that has lost some, without those that have ended or are being deleted. It returns nil for any
// other workload. Only Kueue's condition shows a loss, as the cache may lack a new pod. wl may be nil.
func RemainingOf(wl *kueue.Workload, podByUID PodByUID) Remaining {
	if !LacksPods(wl) || !ownedBy(wl, "Pod") {
		return nil
	}
	left := Remaining{}
	for _, pod := range ownerPods(wl, podByUID) {
		if pod.Annotations[annotationFastAdmission] == "true" {
			return nil
		}
		left[roleOf(wl, pod)] = append(left[roleOf(wl, pod)], pod)
	}
	return left
}

// LacksPods reports whether the workload is a group whose pods do not all exist. Kueue gives such a workload no new quota. wl may be nil.
func LacksPods(wl *kueue.Workload) bool {
	return wl != nil && is(wl, kueue.WorkloadWaitingForReplacementPods)
}

// IsPartialGroup reports whether a group lacks some pods and has others. These would stay gated for good if it released its quota.
func IsPartialGroup(wl *kueue.Workload, podByUID PodByUID) bool {
	return LacksPods(wl) && len(ownerPods(wl, podByUID)) > 0
}

// ownerPods returns the pods that own a workload, and have neither ended nor are being deleted.
func ownerPods(wl *kueue.Workload, podByUID PodByUID) (pods []*corev1.Pod) {
	for _, owner := range wl.OwnerReferences {
		if owner.Kind != "Pod" {
			continue
		}
		if pod := podByUID(owner.UID); pod != nil && alive(pod) {
			pods = append(pods, pod)
		}
	}
	return pods
}

func roleOf(wl *kueue.Workload, pod *corev1.Pod) string {
	return cmp.Or(setOf(wl, pod), pod.Annotations[annotationRole])
}

// Absent returns how many of the assigned pods of a set need no node. That is none if Kueue places the pods, as it wants room for all.
func (r Remaining) Absent(wl *kueue.Workload, a *kueue.PodSetAssignment) int32 {
	spec := Named(wl, string(a.Name))
	if len(r) == 0 || spec == nil || PlacedByKueue(a) {
		return 0
	}
	return max(0, ptr.Deref(a.Count, spec.Count)-int32(len(r[string(a.Name)])))
}

// Newest returns when the last of the pods was created.
func (r Remaining) Newest() (last time.Time) {
	for _, pods := range r {
		for _, pod := range pods {
			last = timeutil.Latest(last, pod.CreationTimestamp.Time)
		}
	}
	return last
}
