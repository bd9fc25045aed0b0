package waiting

import (
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// reasonSetAside is the reason of ConditionExpectedStart that tells SetAside from a back-off, which also has a requeueAt.
const reasonSetAside = "SetAside"

// SetAside makes Kueue skip a workload until the given time, so that it does not block its StrictFIFO queue. It keeps its place.
func SetAside(wl *kueue.Workload, until time.Time, text string, now time.Time) {
	if wl.Status.RequeueState == nil {
		wl.Status.RequeueState = &kueue.RequeueState{}
	}
	wl.Status.RequeueState.RequeueAt = &metav1.Time{Time: until.Truncate(time.Second)}
	Show(wl, Start{Reason: reasonSetAside, Text: text}, now)
}

// IsSetAside reports whether the workload's requeueAt was set by SetAside, and not by a back-off.
func IsSetAside(wl *kueue.Workload) bool {
	shown := apimeta.FindStatusCondition(wl.Status.Conditions, ConditionExpectedStart)
	return shown != nil && shown.Reason == reasonSetAside && !RequeueAt(wl).IsZero()
}

// RequeueAt returns until when Kueue skips a workload; zero if it has no such time.
func RequeueAt(wl *kueue.Workload) time.Time {
	if state := wl.Status.RequeueState; state != nil && state.RequeueAt != nil {
		return state.RequeueAt.Time
	}
	return time.Time{}
}

// EndSetAside returns a workload that was set aside to its queue. It leaves any other workload as it is.
func EndSetAside(wl *kueue.Workload, now time.Time) {
	if !IsSetAside(wl) {
		return
	}
	Hide(wl)
	wl.Status.RequeueState.RequeueAt = nil
	if wl.Status.RequeueState.Count == nil {
		wl.Status.RequeueState = nil
	}
	if wl.Status.Admission != nil || apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadRequeued) {
		return
	}
	// Kueue looks at the workload again only if this condition changes.
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, kueue.WorkloadRequeued)
	wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{
		Type: kueue.WorkloadRequeued, Status: metav1.ConditionTrue, Reason: kueue.WorkloadBackoffFinished,
		Message: "Drover no longer sets the workload aside", LastTransitionTime: metav1.NewTime(now), ObservedGeneration: wl.Generation,
	})
}

// Retry ends the set-aside, and removes the size that Kueue has computed. Kueue writes it again when it has tried the workload.
func Retry(wl *kueue.Workload, now time.Time) {
	EndSetAside(wl, now)
	wl.Status.ResourceRequests = nil
}

// Released returns a copy of a workload without a move or a shown start, and that is not set aside.
func Released(wl *kueue.Workload, now time.Time) *kueue.Workload {
	after := wl.DeepCopy()
	UndoMove(after)
	EndSetAside(after, now)
	Hide(after)
	return after
}
