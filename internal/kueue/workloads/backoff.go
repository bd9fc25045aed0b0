package workloads

import (
	"cmp"
	"strconv"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// This file has the form of a back-off in a Workload: the condition Evicted with ReasonBackOff, and status.requeueState.requeueAt.
//
// spec.active belongs to the user. If a user stops the workload, Kueue removes requeueAt, which ends the back-off. In no other case does Kueue
// remove the requeueAt of another writer, and it does not queue the workload again while the field is set. So Drover ends each back-off.

const (
	// ReasonBackOff is the reason of the condition Evicted in a back-off, and in a move to other flavors. With the reason AdmissionCheck,
	// the workload would lose its place in the queue.
	ReasonBackOff = "CapacityBackOff"
	// AnnotationRetries counts the back-offs of a workload.
	AnnotationRetries = "fleet.lucy.sh/retries"

	backOffText = "Drover has released its quota, as its flavors have no capacity for it"
)

// indefinitely is the end of the back-off of an inadmissible workload. A time in the past would not keep a workload with ResourceClaimTemplates
// out of its queue.
var indefinitely = time.Date(2100, time.January, 1, 0, 0, 0, 0, time.UTC)

func hasReason(wl *kueue.Workload, condition string, status metav1.ConditionStatus, reason string) bool {
	c := apimeta.FindStatusCondition(wl.Status.Conditions, condition)
	return c != nil && c.Status == status && c.Reason == reason
}

// isEvictedForBackOff is false once the workload is queued again, although Kueue resets Evicted only with the next quota. Any requeueAt then
// comes from another writer.
func isEvictedForBackOff(wl *kueue.Workload) bool {
	queuedAgain := wl.Status.Admission == nil && apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadRequeued)
	return hasReason(wl, kueue.WorkloadEvicted, metav1.ConditionTrue, ReasonBackOff) && !queuedAgain
}

// onlyDroverRequeues reports whether the condition Requeued still has the reason of the eviction, for which Kueue never resets it.
func onlyDroverRequeues(wl *kueue.Workload) bool {
	return hasReason(wl, kueue.WorkloadRequeued, metav1.ConditionFalse, ReasonBackOff)
}

func requeueAt(wl *kueue.Workload) time.Time {
	if state := wl.Status.RequeueState; state != nil && state.RequeueAt != nil {
		return state.RequeueAt.Time
	}
	return time.Time{}
}

// setRequeueAt keeps the count of the state, which belongs to waitForPodsReady. A zero time removes the field.
func setRequeueAt(wl *kueue.Workload, at time.Time) {
	state := kueue.RequeueState{Count: ptr.Deref(wl.Status.RequeueState, kueue.RequeueState{}).Count}
	if !at.IsZero() {
		state.RequeueAt = new(metav1.NewTime(at.Truncate(time.Second)))
	}
	wl.Status.RequeueState = nil
	if state != (kueue.RequeueState{}) {
		wl.Status.RequeueState = &state
	}
}

// QueuedAgainAt returns the end of a workload's back-off; zero if it is in none. The time may have passed.
func QueuedAgainAt(wl *kueue.Workload) time.Time {
	switch {
	case !ptr.Deref(wl.Spec.Active, true):
		return deactivatedUntil(wl)
	case isEvictedForBackOff(wl):
		return requeueAt(wl)
	}
	return time.Time{}
}

// InBackoff reports whether the workload is in a back-off, and not due yet.
func InBackoff(wl *kueue.Workload, now time.Time) bool { return QueuedAgainAt(wl).After(now) }

// IsInadmissible reports whether a workload's back-off lasts until the nodes or the stock change, as it could not start now.
func IsInadmissible(wl *kueue.Workload) bool { return QueuedAgainAt(wl).Equal(indefinitely) }

// IsStopped reports whether a user or Kueue has deactivated the workload.
func IsStopped(wl *kueue.Workload) bool {
	return !ptr.Deref(wl.Spec.Active, true) && deactivatedUntil(wl).IsZero()
}

// letKueueRequeue gives the condition Requeued a reason for which Kueue resets it once requeueAt is gone. So a workload that a user stops and
// resumes needs no manager. The write also adds the workload to Kueue's count of pending workloads, which the release of its quota does not.
func letKueueRequeue(wl *kueue.Workload) {
	if onlyDroverRequeues(wl) {
		apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadRequeued).Reason = kueue.WorkloadEvictedByAdmissionCheck
	}
}

// queueAgain ends the back-off of a workload without quota. The new condition also makes Kueue look at a workload that it has set aside for
// lack of quota, which a changed annotation does not. A workload that waits for another reason stays as it is.
func queueAgain(wl *kueue.Workload, now time.Time) {
	delayedByOthers := apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadRequeued) || !requeueAt(wl).IsZero()
	if !ptr.Deref(wl.Spec.Active, true) || wl.Status.Admission != nil || (delayedByOthers && !isEvictedForBackOff(wl)) {
		return
	}
	message := "Drover has queued it again"
	if allowed := wl.Annotations[flavors.AnnotationAllowed]; allowed != "" {
		message += ", for the flavors " + allowed
	}
	setRequeueAt(wl, time.Time{})
	setCondition(wl, metav1.Condition{Type: kueue.WorkloadRequeued, Status: metav1.ConditionTrue, Reason: kueue.WorkloadBackoffFinished, Message: message}, now)
}

// Released returns a copy of a workload that needs no manager any more: its back-off and its move to other flavors have ended. A workload that
// a user has deactivated stays inactive. The copy may differ in its status, and in the rest.
func Released(wl *kueue.Workload, now time.Time) *kueue.Workload {
	after := wl.DeepCopy()
	activate(after)
	delete(after.Annotations, AnnotationRetries)
	flavorfallback.Set(after, flavorfallback.State{})
	if isEvictedForBackOff(after) {
		if evictedWithoutJob(after) {
			releaseQuota(after, now)
		}
		if after.Status.Admission != nil { // the controller of its job will copy this reason to Requeued
			apimeta.FindStatusCondition(after.Status.Conditions, kueue.WorkloadEvicted).Reason = kueue.WorkloadEvictedByAdmissionCheck
		}
		setRequeueAt(after, time.Time{})
	}
	letKueueRequeue(after)
	return after
}

// BackoffsOf returns how often a workload has been sent back. Kueue's count of retries includes the moves to other flavors.
func BackoffsOf(wl *kueue.Workload, state *kueue.AdmissionCheckState) int32 {
	if wl.Annotations[flavorfallback.Annotation] != "" {
		return RetriesOf(wl)
	}
	return max(ptr.Deref(state.RetryCount, 0), RetriesOf(wl))
}

// RetriesOf returns the number in the workload's AnnotationRetries; 0 if it is absent or invalid.
func RetriesOf(wl *kueue.Workload) int32 {
	n, err := strconv.ParseInt(cmp.Or(wl.Annotations[AnnotationRetries], "0"), 10, 32)
	if err != nil || n < 0 {
		return 0
	}
	return int32(n)
}

// IsSentBack reports whether a workload is in a back-off, or has the annotations of one, or a fallback state.
func IsSentBack(wl *kueue.Workload) bool {
	a := wl.Annotations
	if a[messages.AnnotationQueuedAgain] != "" || a[AnnotationRetries] != "" || a[flavorfallback.Annotation] != "" {
		return true
	}
	return isEvictedForBackOff(wl) && (!requeueAt(wl).IsZero() || onlyDroverRequeues(wl))
}

// SentBack returns the workloads of which IsSentBack is true.
func SentBack(all []kueue.Workload) (out []*kueue.Workload) {
	for i := range all {
		if IsSentBack(&all[i]) {
			out = append(out, &all[i])
		}
	}
	return out
}
