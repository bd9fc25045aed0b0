package waiting

import (
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// movedText is the message of the condition Evicted of a move. It tells a move from an eviction, as the reason has to be Kueue's. It is
// stored in workloads, so it must not change.
const movedText = "Not an eviction: Drover has moved the workload to the front of its queue, as a backfill"

// front is the time by which a moved workload is sorted. It is before the creation of any workload.
var front = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// Move puts a workload without quota before all others of its priority. Kueue resets the condition when it reserves quota.
func Move(wl *kueue.Workload) {
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, kueue.WorkloadEvicted)
	wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{
		Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: kueue.WorkloadEvictedByAdmissionCheck,
		Message: movedText, LastTransitionTime: metav1.NewTime(front), ObservedGeneration: wl.Generation,
	})
}

// UndoMove returns a moved workload to its place. It leaves any other workload as it is, and one whose requeueing is under way.
func UndoMove(wl *kueue.Workload) {
	if IsMoved(wl) && RequeueAt(wl).IsZero() && !apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadRequeued) {
		apimeta.RemoveStatusCondition(&wl.Status.Conditions, kueue.WorkloadEvicted)
	}
}

// IsMoved reports whether the workload's condition Evicted was set by Move, and not by an eviction.
func IsMoved(wl *kueue.Workload) bool {
	evicted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted)
	return evicted != nil && evicted.Status == metav1.ConditionTrue && evicted.Message == movedText
}

// IsBackfill reports whether the workload has got its quota by a move.
func IsBackfill(wl *kueue.Workload) bool {
	evicted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted)
	return evicted != nil && evicted.Status == metav1.ConditionFalse && strings.HasSuffix(evicted.Message, movedText)
}
