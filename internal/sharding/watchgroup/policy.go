package watchgroup

import (
	"context"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// +kubebuilder:rbac:groups=admissionregistration.k8s.io,resources=validatingadmissionpolicies;validatingadmissionpolicybindings,resourceNames=drover-watchgroup-label,verbs=get

// checkPolicy records whether the policy that protects the labels is installed. It does not use the manager's cache, which would keep
// a coordinator without this permission from starting.
func (b *Backfill) checkPolicy(ctx context.Context) {
	now := b.readPolicy(ctx)
	b.mu.Lock()
	changed := b.unprotected == nil || *b.unprotected != now
	b.unprotected = &now
	b.mu.Unlock()
	if changed && b.Changed != nil {
		b.Changed()
	}
}

// readPolicy returns the condition Unprotected. The mutating policy does not count: without it, changes are still refused.
func (b *Backfill) readPolicy(ctx context.Context) metav1.Condition {
	condition := func(status metav1.ConditionStatus, reason, message string) metav1.Condition {
		return metav1.Condition{Type: lbv1alpha1.ConditionUnprotected, Status: status, Reason: reason, Message: message}
	}
	for _, resource := range []string{"validatingadmissionpolicies", "validatingadmissionpolicybindings"} {
		_, err := b.Metadata.Resource(admissionregistrationv1.SchemeGroupVersion.WithResource(resource)).Get(ctx, policyName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return condition(metav1.ConditionTrue, "NoPolicy", fmt.Sprintf("%s/%s is missing: an object whose labels are edited can have "+
				"two owners, or none; install the chart with coordinator.enabled=true", resource, policyName))
		}
		if err != nil {
			return condition(metav1.ConditionUnknown, "PolicyNotRead", err.Error())
		}
	}
	return condition(metav1.ConditionFalse, "PolicyInstalled", "")
}

// reportPolicy sets the condition Unprotected.
func (r *reporter) reportPolicy(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus) {
	if r.backfill == nil || !labelsObjects(group) || len(group.Spec.Resources) == 0 {
		meta.RemoveStatusCondition(&s.Conditions, lbv1alpha1.ConditionUnprotected)
		return
	}
	r.backfill.mu.Lock()
	defer r.backfill.mu.Unlock()
	if c := r.backfill.unprotected; c != nil {
		set(group, s, *c)
	}
}
