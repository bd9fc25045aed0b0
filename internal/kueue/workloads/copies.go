package workloads

import (
	"context"
	"fmt"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
)

// IsCopy reports whether MultiKueue has copied the workload to this cluster. MultiKueue replaces a copy whose spec was changed.
func IsCopy(wl *kueue.Workload) bool { return wl.Labels[kueue.MultiKueueOriginLabel] != "" }

// evictedWithoutJob reports whether Kueue has evicted a copy of MultiKueue, and will never release its quota. Kueue leaves that to the
// controller of the workload's job, and MultiKueue creates the job only after the admission. The same goes for a workload that was made
// without a job, if it is evicted for a move.
func evictedWithoutJob(wl *kueue.Workload) bool {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	return (IsCopy(wl) || flavorfallback.Of(wl).Move != nil) && len(wl.OwnerReferences) == 0 &&
		is(kueue.WorkloadEvicted) && is(kueue.WorkloadQuotaReserved) && !is(kueue.WorkloadAdmitted)
}

// finishEviction releases the quota of a workload and queues it again, as the controller of its job would.
func finishEviction(ctx context.Context, s *Store, wl *kueue.Workload, now time.Time) error {
	evicted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted)
	after := wl.DeepCopy()
	after.Status.Admission = nil
	for _, c := range []metav1.Condition{
		{Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionFalse, Reason: kueue.WorkloadQuotaReservedReasonPendingEvaluation},
		{Type: kueue.WorkloadRequeued, Status: metav1.ConditionTrue, Reason: evicted.Reason},
	} {
		c.Message = evicted.Message
		c.LastTransitionTime = metav1.NewTime(now)
		c.ObservedGeneration = wl.Generation
		apimeta.SetStatusCondition(&after.Status.Conditions, c)
	}
	if err := s.PatchStatus(ctx, wl, after); expectations.IgnoreStale(err) != nil {
		return fmt.Errorf("releasing the quota of workload %s/%s: %w", wl.Namespace, wl.Name, err)
	}
	return nil
}
