package buffers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	autoscalingv1beta1 "github.com/drover-sh/drover/api/autoscaling/v1beta1"
	"github.com/drover-sh/drover/capacity"
)

// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacityquotas,verbs=list;watch
// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacityquotas/status,verbs=patch

// quotaPause is the delay after the event of a node, as each pass counts all nodes.
const quotaPause = time.Second

// quotas adds the CapacityQuotas to the roll-up, with the resources of the existing nodes. The autoscaler adds those of upcoming machines.
type quotas struct{ optional }

// Reconcile implements reconcile.Reconciler.
func (q *quotas) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	list, invalid, err := listOf[autoscalingv1beta1.CapacityQuota](ctx, &q.optional)
	var nodes corev1.NodeList
	if err := errors.Join(err, q.GetClient().List(ctx, &nodes, client.UnsafeDisableDeepCopy)); err != nil {
		return ctrl.Result{}, fmt.Errorf("reading quotas and nodes: %w", err)
	}
	var valid []capacity.Quota
	var errs []error
	for i := range list {
		cq := &list[i]
		before := cq.DeepCopy()
		quota, err := capacity.QuotaOf(cq.Name, cq.Spec.Selector, cq.Spec.Limits.Resources)
		if err = cmp.Or(invalid[cq.UID], err); err == nil && len(valid) == capacity.MaxQuotas {
			err = fmt.Errorf("not enforced: the cluster has more than %d quotas", capacity.MaxQuotas)
		}
		condition := metav1.Condition{Type: autoscalingv1beta1.ConditionReconciled, ObservedGeneration: cq.Generation}
		if err != nil {
			condition.Status = metav1.ConditionFalse
			condition.Reason = autoscalingv1beta1.ReasonReconciliationFailed
			condition.Message = specProblem(err)
		} else {
			cq.Status.Used = &autoscalingv1beta1.CapacityQuotaAmounts{Resources: quota.Count(nodes.Items)}
			valid = append(valid, quota)
			condition.Status = metav1.ConditionTrue
			condition.Reason = autoscalingv1beta1.ReasonReconciliationSucceeded
		}
		cq.Status.ObservedGeneration = cq.Generation
		meta.SetStatusCondition(&cq.Status.Conditions, condition)
		errs = append(errs, q.patchStatus(ctx, before, cq))
	}
	q.demand.SetQuotas(valid)
	q.settled.Store(true)
	return ctrl.Result{}, errors.Join(errs...)
}
