package waiting

import (
	"cmp"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// Compare orders the workloads of one ClusterQueue as Kueue does: by priority, then by SortTime, then by UID. It does not know the usage by
// which Admission Fair Sharing sorts first.
func Compare(a, b *kueue.Workload) int { return compareBy(SortTime, a, b) }

// CompareUnmoved is Compare with each moved workload at its own place.
func CompareUnmoved(a, b *kueue.Workload) int { return compareBy(ownTime, a, b) }

func compareBy(timeOf func(*kueue.Workload) time.Time, a, b *kueue.Workload) int {
	return cmp.Or(cmp.Compare(Priority(b), Priority(a)), timeOf(a).Compare(timeOf(b)), cmp.Compare(a.UID, b.UID))
}

func ownTime(wl *kueue.Workload) time.Time {
	if IsMoved(wl) {
		return wl.CreationTimestamp.Time
	}
	return SortTime(wl)
}

// Priority returns the priority by which Kueue sorts and preempts.
func Priority(wl *kueue.Workload) int32 { return ptr.Deref(wl.Spec.Priority, 0) }

// SortTime returns the time by which Kueue sorts a workload, with the default of waitForPodsReady.requeuingStrategy.timestamp.
// That time is no API of Kueue, so a test with the real Kueue pins it.
func SortTime(wl *kueue.Workload) time.Time {
	evicted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted)
	if evicted == nil || evicted.Status != metav1.ConditionTrue {
		return wl.CreationTimestamp.Time
	}
	if evicted.Reason == kueue.WorkloadEvictedByAdmissionCheck || evicted.Reason == kueue.WorkloadEvictedByPodsReadyTimeout {
		return evicted.LastTransitionTime.Time
	}
	return wl.CreationTimestamp.Time
}
