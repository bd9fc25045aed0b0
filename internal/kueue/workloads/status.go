package workloads

import (
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
)

// Reasons of the condition CapacityChosen for a workload that waits for machines that it is going to get.
const (
	ReasonProvisioning    = "Provisioning"
	ReasonPodsTerminating = "PodsTerminating"
)

// ReasonOtherCheck is the reason for a workload that keeps no machines, as it waits for another check.
const ReasonOtherCheck = "OtherCheck"

// HasActiveQuota reports whether a workload may be written to: it has quota, and is not evicted, finished or inactive.
func HasActiveQuota(wl *kueue.Workload) bool {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	return wl.DeletionTimestamp == nil && wl.Status.Admission != nil && is(kueue.WorkloadQuotaReserved) &&
		!is(kueue.WorkloadEvicted) && !is(kueue.WorkloadFinished) && ptr.Deref(wl.Spec.Active, true)
}

// Interrupted reports whether Kueue's last eviction of the workload was for a lost node.
func Interrupted(wl *kueue.Workload) bool {
	last := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted)
	if last == nil || last.Status != metav1.ConditionTrue {
		last = apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadRequeued) // it keeps the reason
	}
	return last != nil && last.Reason == kueue.WorkloadEvictedDueToNodeFailures && ptr.Deref(wl.Spec.Active, true)
}

// ConsumedBy returns the check by which a workload has got nodes from the class, and the name of its request; nil if there is none.
func ConsumedBy(wl *kueue.Workload) (*kueue.AdmissionCheckState, string) {
	for i := range wl.Status.AdmissionChecks {
		state := &wl.Status.AdmissionChecks[i]
		for _, u := range state.PodSetUpdates {
			if state.State == kueue.CheckStateReady && u.Annotations[autoscalingv1.ProvisioningClassPodAnnotationKey] == booking.ClassName {
				return state, u.Annotations[autoscalingv1.ProvisioningRequestPodAnnotationKey]
			}
		}
	}
	return nil, ""
}

// StateOf returns the state of a check; nil if the workload has none.
func StateOf(wl *kueue.Workload, check string) *kueue.AdmissionCheckState {
	for i := range wl.Status.AdmissionChecks {
		if state := &wl.Status.AdmissionChecks[i]; string(state.Name) == check {
			return state
		}
	}
	return nil
}

// HasPassed reports whether a workload has quota, and is admitted or has passed the check.
func HasPassed(wl *kueue.Workload, check string) bool {
	return HasActiveQuota(wl) && (apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) ||
		slices.ContainsFunc(wl.Status.AdmissionChecks, func(s kueue.AdmissionCheckState) bool {
			return string(s.Name) == check && s.State == kueue.CheckStateReady
		}))
}
