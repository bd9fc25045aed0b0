package admission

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

	"github.com/drover-sh/drover/kueue/internal/lag"
)

// Annotations of a workload after a Retry: when it is queued again, and how many retries there were.
const (
	annotationQueuedAgain = "fleet.lucy.sh/queued-again-at"
	annotationRetries     = "fleet.lucy.sh/retries"
)

// templatePoll is how often PodTemplates are read while a move waits for them. They are not in the cache.
const templatePoll = 200 * time.Millisecond

// sendBack deactivates the workload (spec.active) until its back-off has expired, which releases its quota immediately. The check state
// Retry does not: Kueue v0.17 evicts the workload only at requeueState.requeueAt and queues it again immediately, so that it would always
// hold its quota. An annotation has the time to activate the workload again. If a user removes the annotation, the workload stays inactive.
//
// A move to other flavors needs no back-off, so the state Retry does for it. If that cannot be used, the move is a back-off that has expired
// already. Such a change of the spec also wakes a workload that Kueue has set aside for lack of quota, which a changed annotation does not.
func (s *workloadStore) sendBack(ctx context.Context, wl *kueue.Workload, d Decision, retries int32, now time.Time) error {
	after := wl.DeepCopy()
	if d.course != nil {
		setCourse(after, *d.course)
	}
	if d.byRetry || d.Reason == reasonMoving && isCopy(wl) && ptr.Deref(wl.Spec.Active, true) {
		if err := s.patch(ctx, wl, after); err != nil {
			return err
		}
		return s.retry(ctx, after, d.course.Check, now)
	}
	deactivate(after, now.Add(d.RequeueAfter))
	if d.Reason != reasonMoving {
		after.Annotations[annotationRetries] = strconv.Itoa(int(retries))
	}
	return s.patch(ctx, wl, after)
}

func deactivate(wl *kueue.Workload, until time.Time) {
	wl.Spec.Active = ptr.To(false)
	metav1.SetMetaDataAnnotation(&wl.ObjectMeta, annotationQueuedAgain, until.UTC().Format(time.RFC3339))
}

// isCopy reports whether MultiKueue has copied the workload to this cluster. MultiKueue replaces a copy whose spec was changed.
func isCopy(wl *kueue.Workload) bool { return wl.Labels[kueue.MultiKueueOriginLabel] != "" }

// retry makes Kueue evict a workload that has quota, and queue it again at once.
func (s *workloadStore) retry(ctx context.Context, wl *kueue.Workload, check string, now time.Time) error {
	if !reserved(wl) {
		return nil
	}
	after := wl.DeepCopy()
	for i := range after.Status.AdmissionChecks {
		if state := &after.Status.AdmissionChecks[i]; string(state.Name) == check {
			state.State, state.LastTransitionTime, state.RequeueAfterSeconds = kueue.CheckStateRetry, metav1.NewTime(now), nil
		}
	}
	return s.patchStatus(ctx, wl, after)
}

// queuedAgainAt returns when a deactivated workload is due; zero if Drover has not deactivated it.
func queuedAgainAt(wl *kueue.Workload) time.Time {
	due, err := time.Parse(time.RFC3339, wl.Annotations[annotationQueuedAgain])
	if err != nil || ptr.Deref(wl.Spec.Active, true) {
		return time.Time{}
	}
	return due
}

func inBackoff(wl *kueue.Workload, now time.Time) bool { return queuedAgainAt(wl).After(now) }

// sentBack returns the workloads that have one of the annotations of a Retry, or a course. They must not be changed.
func (s *workloadStore) sentBack(ctx context.Context) ([]*kueue.Workload, error) {
	var workloads kueue.WorkloadList
	if err := s.client.List(ctx, &workloads, client.MatchingFields{indexSentBack: "true"}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing workloads that were sent back: %w", err)
	}
	out := make([]*kueue.Workload, len(workloads.Items))
	for i := range out {
		out[i] = s.written.Newest(&workloads.Items[i])
	}
	return out, nil
}

// hasOldTemplates reports whether a workload that moves still has PodTemplates for its earlier flavors. Kueue would use them again.
func (s *workloadStore) hasOldTemplates(ctx context.Context, wl *kueue.Workload, now time.Time) bool {
	c := courseOf(wl)
	return c.inTransit(now) && slices.ContainsFunc(c.Move.Templates, func(name string) bool {
		return !apierrors.IsNotFound(s.live.Get(ctx, client.ObjectKey{Namespace: wl.Namespace, Name: name}, &corev1.PodTemplate{}))
	})
}

// requeueExpired activates workloads whose back-off has expired and whose quota is released, even if their check was
// deleted, unless they are dormant. It returns when the next one is due. It removes the annotations of active workloads, so that one that a user
// deactivates later stays inactive, and the retries of admitted workloads, so that their next back-off is short again.
func (s *workloadStore) requeueExpired(ctx context.Context, dormant map[types.UID]bool, now time.Time) (next time.Time, err error) {
	workloads, err := s.sentBack(ctx)
	if err != nil {
		return next, err
	}
	var errs []error
	for _, wl := range workloads {
		is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
		after := wl.DeepCopy()
		due, err := time.Parse(time.RFC3339, wl.Annotations[annotationQueuedAgain])
		switch {
		case evictedWithoutJob(wl):
			errs = append(errs, finishEviction(ctx, s, wl, now))
			continue
		case ptr.Deref(wl.Spec.Active, true):
			delete(after.Annotations, annotationQueuedAgain)
			if is(kueue.WorkloadAdmitted) {
				delete(after.Annotations, annotationRetries)
			}
		case err != nil:
			continue // deactivated by others
		case due.After(now):
			next = sooner(next, due)
			continue
		case wl.DeletionTimestamp != nil, is(kueue.WorkloadQuotaReserved):
			continue // the release of the quota triggers the next pass
		case dormant[wl.UID]:
			continue
		case s.hasOldTemplates(ctx, wl, now):
			next = sooner(next, now.Add(templatePoll))
			continue
		default:
			after.Spec.Active = ptr.To(true)
			delete(after.Annotations, annotationQueuedAgain)
			if c := courseOf(wl); c.Queue != "" && c.Move == nil {
				c.Requeued = now.UTC().Truncate(time.Second)
				setCourse(after, c)
			}
		}
		if len(after.Annotations) == len(wl.Annotations) {
			continue
		}
		if err := s.patch(ctx, wl, after); lag.IgnoreStale(err) != nil {
			errs = append(errs, fmt.Errorf("queueing workload %s/%s again: %w", wl.Namespace, wl.Name, err))
		}
	}
	return next, errors.Join(errs...)
}

// backoffsOf returns how often a workload has been sent back. Kueue's count of retries includes the moves to other flavors.
func backoffsOf(wl *kueue.Workload, state *kueue.AdmissionCheckState) int32 {
	if wl.Annotations[annotationCourse] != "" {
		return retriesOf(wl)
	}
	return max(ptr.Deref(state.RetryCount, 0), retriesOf(wl))
}

func retriesOf(wl *kueue.Workload) int32 {
	n, err := strconv.ParseInt(wl.Annotations[annotationRetries], 10, 32)
	if err != nil || n < 0 {
		return 0
	}
	return int32(n)
}

// sentBack is the index function for workloads with one of the annotations.
func sentBack(obj client.Object) []string {
	if a := obj.GetAnnotations(); a[annotationQueuedAgain] == "" && a[annotationRetries] == "" && a[annotationCourse] == "" {
		return nil
	}
	return []string{"true"}
}
