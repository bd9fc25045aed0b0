package provisioning

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// reasonWithheld: nothing is requested, as the workload gets its nodes in another flavor.
const reasonWithheld = "OtherFlavor"

// timedOut reports whether a request has failed for lack of capacity.
func timedOut(pr *autoscalingv1.ProvisioningRequest) bool {
	failed := meta.FindStatusCondition(pr.Status.Conditions, autoscalingv1.Failed)
	return failed != nil && failed.Reason == ReasonTimedOut
}

// isAdmittedVariant reports whether Kueue has admitted a variant that it has made of a workload for one flavor.
func isAdmittedVariant(wl *kueue.Workload) bool {
	if wl == nil || !meta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) {
		return false
	}
	owner := metav1.GetControllerOfNoCopy(wl)
	return owner != nil && owner.Kind == "Workload"
}

// waitsInFlavor reports whether the request's workload has quota in some flavors, and no nodes there yet. After a timeout, Kueue lets it keep
// the quota during its own back-off.
func (e *entry) waitsInFlavor() bool {
	conditions := e.pr.Status.Conditions
	return e.workload != nil && hasQuota(e.workload) && !meta.IsStatusConditionTrue(conditions, autoscalingv1.Provisioned) &&
		(!ended(conditions) || timedOut(e.pr))
}
