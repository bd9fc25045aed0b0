package workloads

import (
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// This file has the changes of a status by which a workload loses its quota. Kueue has no API for an eviction that begins at once: with the
// check state Retry, a workload keeps its quota until the end of the delay.

// setCondition replaces a condition, and also its time.
func setCondition(wl *kueue.Workload, c metav1.Condition, now time.Time) {
	c.LastTransitionTime = metav1.NewTime(now)
	c.ObservedGeneration = wl.Generation
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, c.Type)
	wl.Status.Conditions = append(wl.Status.Conditions, c)
}

// evict makes the controller of the workload's job stop its pods, and release its quota. Like Kueue's own evictions, it resets all that
// belongs to the admission.
func evict(wl *kueue.Workload, reason, message string, now time.Time) {
	setCondition(wl, metav1.Condition{Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: reason, Message: message}, now)
	status := &wl.Status
	status.ClusterName = nil
	status.NominatedClusterNames = nil
	status.UnhealthyNodes = nil
	for i := range status.AdmissionChecks {
		resetCheck(&status.AdmissionChecks[i], now)
	}
	for i := range status.PreemptionGates {
		status.PreemptionGates[i].Position = kueue.PreemptionGatePositionClosed
		status.PreemptionGates[i].LastTransitionTime = metav1.NewTime(now)
	}
	countEviction(status, reason)
}

func resetCheck(state *kueue.AdmissionCheckState, now time.Time) {
	if state.State == kueue.CheckStatePending {
		return
	}
	reset := kueue.AdmissionCheckState{
		Name: state.Name, State: kueue.CheckStatePending, LastTransitionTime: metav1.NewTime(now),
		Message: "it was " + string(state.State) + " before the workload lost its quota",
	}
	if state.State == kueue.CheckStateRetry {
		reset.RetryCount = new(ptr.Deref(state.RetryCount, 0) + 1)
	}
	*state = reset
}

func countEviction(status *kueue.WorkloadStatus, reason string) {
	if status.SchedulingStats == nil {
		status.SchedulingStats = &kueue.SchedulingStats{}
	}
	stats := status.SchedulingStats
	i := slices.IndexFunc(stats.Evictions, func(e kueue.WorkloadSchedulingStatsEviction) bool {
		return e.Reason == reason && e.UnderlyingCause == ""
	})
	if i < 0 {
		stats.Evictions = append(stats.Evictions, kueue.WorkloadSchedulingStatsEviction{Reason: reason, Count: 1})
		return
	}
	stats.Evictions[i].Count++
}

// evictedWithoutJob reports whether a workload that was never admitted is evicted, and no controller will release its quota. Kueue leaves that to
// the controller of the workload's job, and MultiKueue creates the job of a copy only after the admission.
func evictedWithoutJob(wl *kueue.Workload) bool {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	return len(wl.OwnerReferences) == 0 && is(kueue.WorkloadEvicted) && is(kueue.WorkloadQuotaReserved) && !is(kueue.WorkloadAdmitted)
}

// releaseQuota finishes an eviction, as the controller of a job would.
func releaseQuota(wl *kueue.Workload, now time.Time) {
	evicted := *apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted)
	wl.Status.Admission = nil
	setCondition(wl, metav1.Condition{
		Type: kueue.WorkloadQuotaReserved, Status: metav1.ConditionFalse, Reason: kueue.WorkloadQuotaReservedReasonPendingEvaluation, Message: evicted.Message,
	}, now)
	requeued := metav1.Condition{Type: kueue.WorkloadRequeued, Status: metav1.ConditionTrue, Reason: evicted.Reason, Message: evicted.Message}
	if evicted.Reason == ReasonBackOff {
		requeued.Status = metav1.ConditionFalse
	}
	setCondition(wl, requeued, now)
}
