package workloads

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/messages"
)

// This file reads the back-offs of the releases up to e632f1fe: spec.active is false, and an annotation has the end.

// deactivatedUntil returns the end of such a back-off; zero if the workload is in none.
func deactivatedUntil(wl *kueue.Workload) time.Time {
	due, err := time.Parse(time.RFC3339, wl.Annotations[messages.AnnotationQueuedAgain])
	if err != nil || ptr.Deref(wl.Spec.Active, true) {
		return time.Time{}
	}
	return due
}

// activate undoes the deactivation of a back-off, and removes its annotation.
func activate(wl *kueue.Workload) {
	if !deactivatedUntil(wl).IsZero() {
		wl.Spec.Active = new(true)
	}
	delete(wl.Annotations, messages.AnnotationQueuedAgain)
}

// takeOver turns the deactivation of a workload without quota into a back-off that ends at the given time.
//
// Kueue removes requeueAt from an inactive workload. So at first, only the condition Requeued keeps the workload out of its queue. If it got
// quota, it might preempt others in vain. That does not work for the parent of variants. The variants get quota, and back off themselves.
func (s *Store) takeOver(ctx context.Context, wl *kueue.Workload, until, now time.Time) error {
	keepOutOfQueue := func(wl *kueue.Workload) {
		setCondition(wl, metav1.Condition{Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: ReasonBackOff, Message: backOffText}, now)
		setCondition(wl, metav1.Condition{Type: kueue.WorkloadRequeued, Status: metav1.ConditionFalse, Reason: ReasonBackOff, Message: backOffText}, now)
	}
	if IsParent(wl) {
		return s.change(ctx, wl, activate)
	}
	if err := s.changeStatus(ctx, wl, keepOutOfQueue); err != nil {
		return err
	}
	if err := s.change(ctx, wl, activate); err != nil {
		return err
	}
	return s.extend(ctx, wl, until)
}
