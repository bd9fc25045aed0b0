package buffers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"

	autoscalingv1beta1 "github.com/drover-sh/drover/api/autoscaling/v1beta1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/controllers/rollup/internal/sending"
)

// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacityquotas,verbs=list;watch
// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacityquotas/status,verbs=patch

// quotaPause is the delay after the event of a node, as each pass counts all nodes.
const quotaPause = time.Second

// quotas adds the CapacityQuotas to the roll-up, with the resources of the existing nodes. The autoscaler adds those of upcoming machines.
type quotas struct {
	optionalController
	client client.Client
	demand *sending.Demand
}

func setupQuotas(env control.Env, demand *sending.Demand) error {
	q := &quotas{optionalController: optionalController{keys: control.NewKeys("capacityquota")}, client: env.GetClient(), demand: demand}
	demand.Await(q.synced.Load)
	return q.add(env, env.Clock, &autoscalingv1beta1.CapacityQuota{}, func(b *builder.Builder) *builder.Builder {
		return b.Watches(&autoscalingv1beta1.CapacityQuota{}, control.OnEvents(func(client.Object) { q.keys.Enqueue(control.PassKey) })).
			Watches(&corev1.Node{}, control.OnEvents(func(client.Object) { q.keys.AddAfter(control.Request(control.PassKey), quotaPause) }))
	}, q)
}

// Reconcile implements reconcile.Reconciler.
func (q *quotas) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	var list autoscalingv1beta1.CapacityQuotaList
	var nodes corev1.NodeList
	if err := errors.Join(q.client.List(ctx, &list), q.client.List(ctx, &nodes, client.UnsafeDisableDeepCopy)); err != nil {
		return ctrl.Result{}, fmt.Errorf("reading quotas and nodes: %w", err)
	}
	slices.SortFunc(list.Items, func(a, b autoscalingv1beta1.CapacityQuota) int { return cmp.Compare(a.Name, b.Name) })
	var valid []capacity.Quota
	var errs []error
	for i := range list.Items {
		cq := &list.Items[i]
		before := cq.DeepCopy()
		quota, err := capacity.QuotaOf(cq.Name, cq.Spec.Selector, cq.Spec.Limits.Resources)
		if err == nil && len(valid) == capacity.MaxQuotas {
			err = fmt.Errorf("not enforced: the cluster has more than %d quotas", capacity.MaxQuotas)
		}
		condition := metav1.Condition{Type: autoscalingv1beta1.ConditionReconciled, ObservedGeneration: cq.Generation}
		if err != nil {
			condition.Status, condition.Reason = metav1.ConditionFalse, autoscalingv1beta1.ReasonReconciliationFailed
			condition.Message = specProblem(err)
		} else {
			cq.Status.Used = &autoscalingv1beta1.CapacityQuotaAmounts{Resources: quota.Count(nodes.Items)}
			valid = append(valid, quota)
			condition.Status, condition.Reason = metav1.ConditionTrue, autoscalingv1beta1.ReasonReconciliationSucceeded
		}
		cq.Status.ObservedGeneration = cq.Generation
		meta.SetStatusCondition(&cq.Status.Conditions, condition)
		if q.leads.Load() && !apiequality.Semantic.DeepEqual(before.Status, cq.Status) {
			errs = append(errs, client.IgnoreNotFound(q.client.Status().Patch(ctx, cq, client.MergeFrom(before))))
		}
	}
	q.demand.SetQuotas(valid)
	q.synced.Store(true)
	return ctrl.Result{}, errors.Join(errs...)
}
