package admission

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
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

// sendBack deactivates the workload (spec.active) until its back-off has expired, which releases its quota immediately. The check state
// Retry does not: Kueue v0.17 evicts the workload only at requeueState.requeueAt and queues it again immediately, so that it would always
// hold its quota. An annotation has the time to activate the workload again. If a user removes the annotation, the workload stays inactive.
func (s *workloadStore) sendBack(ctx context.Context, wl *kueue.Workload, d Decision, retries int32, now time.Time) error {
	after := wl.DeepCopy()
	after.Spec.Active = ptr.To(false)
	if after.Annotations == nil {
		after.Annotations = map[string]string{}
	}
	after.Annotations[annotationQueuedAgain] = now.Add(d.RequeueAfter).UTC().Format(time.RFC3339)
	after.Annotations[annotationRetries] = strconv.Itoa(int(retries))
	return s.patch(ctx, wl, after)
}

// requeueExpired activates workloads whose back-off has expired and whose quota is released, even if their check was
// deleted. It returns when the next one is due. It removes the annotations of active workloads, so that one that a user
// deactivates later stays inactive, and the retries of admitted workloads, so that their next back-off is short again.
func (s *workloadStore) requeueExpired(ctx context.Context, now time.Time) (next time.Time, err error) {
	var workloads kueue.WorkloadList
	if err := s.client.List(ctx, &workloads, client.MatchingFields{indexSentBack: "true"}); err != nil {
		return next, fmt.Errorf("listing workloads that were sent back: %w", err)
	}
	var errs []error
	for i := range workloads.Items {
		wl := s.written.Newest(&workloads.Items[i])
		is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
		after := wl.DeepCopy()
		due, err := time.Parse(time.RFC3339, wl.Annotations[annotationQueuedAgain])
		switch {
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
		default:
			after.Spec.Active = ptr.To(true)
			delete(after.Annotations, annotationQueuedAgain)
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

func retriesOf(wl *kueue.Workload) int32 {
	n, err := strconv.ParseInt(wl.Annotations[annotationRetries], 10, 32)
	if err != nil || n < 0 {
		return 0
	}
	return int32(n)
}

// sentBack is the index function for workloads with one of the annotations.
func sentBack(obj client.Object) []string {
	if a := obj.GetAnnotations(); a[annotationQueuedAgain] == "" && a[annotationRetries] == "" {
		return nil
	}
	return []string{"true"}
}
