package workloads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// AnnotationRetries counts the retries of a workload. messages.AnnotationQueuedAgain has the end of its back-off.
const AnnotationRetries = "fleet.lucy.sh/retries"

// TemplatePoll is how often PodTemplates are read while a move waits for them. They are not in the cache.
const TemplatePoll = 200 * time.Millisecond

// Return says how a workload is sent back to its queue.
type Return struct {
	// After is the back-off.
	After time.Duration
	// Course is written to the workload; nil: it stays as it is.
	Course *flavorfallback.Course
	// Moves: the workload goes to other flavors, which does not count as a retry.
	Moves bool
	// ByRetry: a move sets the check's state, and does not deactivate the workload.
	ByRetry bool
}

// SendBack deactivates the workload (spec.active) until its back-off has expired, which releases its quota immediately. The check state
// Retry does not: Kueue v0.17 evicts the workload only at requeueState.requeueAt and queues it again immediately, so that it would always
// hold its quota. An annotation has the time to activate the workload again. If a user removes the annotation, the workload stays inactive.
//
// A move to other flavors needs no back-off, so the state Retry does for it. If that cannot be used, the move is a back-off that has expired
// already. Such a change of the spec also wakes a workload that Kueue has set aside for lack of quota, which a changed annotation does not.
func (s *Store) SendBack(ctx context.Context, wl *kueue.Workload, r Return, retries int32, now time.Time) error {
	after := wl.DeepCopy()
	if r.Course != nil {
		flavorfallback.Set(after, *r.Course)
	}
	if r.ByRetry || (r.Moves && IsCopy(wl) && ptr.Deref(wl.Spec.Active, true)) {
		if err := s.patch(ctx, wl, after); err != nil {
			return err
		}
		return s.retry(ctx, after, r.Course.Check, now)
	}
	deactivate(after, now.Add(r.After))
	if !r.Moves {
		after.Annotations[AnnotationRetries] = strconv.Itoa(int(retries))
	}
	return s.patch(ctx, wl, after)
}

func deactivate(wl *kueue.Workload, until time.Time) {
	wl.Spec.Active = ptr.To(false)
	metav1.SetMetaDataAnnotation(&wl.ObjectMeta, messages.AnnotationQueuedAgain, until.UTC().Format(time.RFC3339))
}

// retry makes Kueue evict a workload that has quota, and queue it again at once.
func (s *Store) retry(ctx context.Context, wl *kueue.Workload, check string, now time.Time) error {
	if !Reserved(wl) {
		return nil
	}
	after := wl.DeepCopy()
	for i := range after.Status.AdmissionChecks {
		if state := &after.Status.AdmissionChecks[i]; string(state.Name) == check {
			state.State = kueue.CheckStateRetry
			state.LastTransitionTime = metav1.NewTime(now)
			state.RequeueAfterSeconds = nil
		}
	}
	return s.PatchStatus(ctx, wl, after)
}

// QueuedAgainAt returns when a deactivated workload is due; zero if Drover has not deactivated it.
func QueuedAgainAt(wl *kueue.Workload) time.Time {
	due, err := time.Parse(time.RFC3339, wl.Annotations[messages.AnnotationQueuedAgain])
	if err != nil || ptr.Deref(wl.Spec.Active, true) {
		return time.Time{}
	}
	return due
}

// InBackoff reports whether the workload is deactivated and not due yet.
func InBackoff(wl *kueue.Workload, now time.Time) bool { return QueuedAgainAt(wl).After(now) }

// hasOldTemplates reports whether a workload that moves still has PodTemplates for its earlier flavors. Kueue would use them again.
func (s *Store) hasOldTemplates(ctx context.Context, wl *kueue.Workload, now time.Time) bool {
	c := flavorfallback.Of(wl)
	return c.InTransit(now) && slices.ContainsFunc(c.Move.Templates, func(name string) bool {
		return !apierrors.IsNotFound(s.live.Get(ctx, client.ObjectKey{Namespace: wl.Namespace, Name: name}, &corev1.PodTemplate{}))
	})
}

// RequeueExpired activates workloads whose back-off has expired and whose quota is released, even if their check was
// deleted, unless they are dormant. It returns when the next one is due. It removes the annotations of active workloads, so that one that a user
// deactivates later stays inactive, and the retries of admitted workloads, so that their next back-off is short again.
//
// all is a result of All, and gets the new versions. mayWrite is asked before each write. If it refuses, the caller has to call again.
func (s *Store) RequeueExpired(
	ctx context.Context, all []kueue.Workload, dormant map[types.UID]bool, mayWrite func() bool, now time.Time,
) (next time.Time, err error) {
	var errs []error
	for _, wl := range SentBack(all) {
		is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
		due, err := time.Parse(time.RFC3339, wl.Annotations[messages.AnnotationQueuedAgain])
		switch {
		case evictedWithoutJob(wl):
			errs = append(errs, finishEviction(ctx, s, wl, now))
			continue
		case ptr.Deref(wl.Spec.Active, true):
			if !hasOutdatedAnnotations(wl) {
				continue
			}
		case err != nil:
			continue // deactivated by others
		case due.After(now):
			next = timeutil.Earliest(next, due)
			continue
		case wl.DeletionTimestamp != nil, is(kueue.WorkloadQuotaReserved):
			continue // the release of the quota triggers the next pass
		case dormant[wl.UID]:
			continue
		case s.hasOldTemplates(ctx, wl, now):
			next = timeutil.Earliest(next, now.Add(TemplatePoll))
			continue
		}
		// A workload that moves has capacity waiting for it.
		if flavorfallback.Of(wl).Move == nil && !mayWrite() {
			continue
		}
		after := activated(wl, now)
		if err := s.patch(ctx, wl, after); err == nil {
			*wl = *after
		} else if expectations.IgnoreStale(err) != nil {
			errs = append(errs, fmt.Errorf("queueing workload %s/%s again: %w", wl.Namespace, wl.Name, err))
		}
	}
	return next, errors.Join(errs...)
}

// hasOutdatedAnnotations reports whether an active workload has annotations that activated removes.
func hasOutdatedAnnotations(wl *kueue.Workload) bool {
	_, hasTime := wl.Annotations[messages.AnnotationQueuedAgain]
	_, hasRetries := wl.Annotations[AnnotationRetries]
	return hasTime || (hasRetries && apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted))
}

// activated returns an active copy of a workload, without the annotations of its back-off.
func activated(wl *kueue.Workload, now time.Time) *kueue.Workload {
	after := wl.DeepCopy()
	delete(after.Annotations, messages.AnnotationQueuedAgain)
	if ptr.Deref(wl.Spec.Active, true) {
		if apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) {
			delete(after.Annotations, AnnotationRetries)
		}
		return after
	}
	after.Spec.Active = ptr.To(true)
	if c := flavorfallback.Of(wl); c.Queue != "" && c.Move == nil {
		c.Requeued = now.UTC().Truncate(time.Second)
		flavorfallback.Set(after, c)
	}
	return after
}

// Released returns a copy of a workload that needs no manager any more: its back-off and its move to other flavors have ended. A workload that
// a user has deactivated stays inactive.
func Released(wl *kueue.Workload) *kueue.Workload {
	after := wl.DeepCopy()
	if !QueuedAgainAt(wl).IsZero() {
		after.Spec.Active = ptr.To(true)
	}
	delete(after.Annotations, messages.AnnotationQueuedAgain)
	delete(after.Annotations, AnnotationRetries)
	flavorfallback.Set(after, flavorfallback.Course{})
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
	n, err := strconv.ParseInt(wl.Annotations[AnnotationRetries], 10, 32)
	if err != nil || n < 0 {
		return 0
	}
	return int32(n)
}

// EndCourse lifts the restriction of a workload, so that it starts at the queue's first flavor after a later eviction.
func (s *Store) EndCourse(ctx context.Context, wl *kueue.Workload, now time.Time) error {
	after := wl.DeepCopy()
	flavorfallback.Set(after, flavorfallback.Course{})
	if flavorfallback.Of(wl).Move != nil && wl.Status.Admission == nil && ptr.Deref(wl.Spec.Active, true) && !IsCopy(wl) {
		deactivate(after, now)
	}
	return s.patch(ctx, wl, after)
}
