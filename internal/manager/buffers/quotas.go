package buffers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
)

// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacityquotas,verbs=list;watch
// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=capacityquotas/status,verbs=patch

// quotaPause is the delay after the event of a node, as each pass counts all nodes.
const quotaPause = time.Second

// quotas adds the CapacityQuotas to the roll-up, with the resources of the existing nodes. The autoscaler adds those of upcoming machines.
// In place of a quota that cannot be read, the roll-up has one that allows no launch. The demand stays complete, so no node is removed.
type quotas struct {
	optional
	cache *quotaCache
	// exist is set if the last pass had a quota.
	exist atomic.Bool
	// failing is set if the last pass could not read the quotas.
	failing bool
}

func setupQuotas(env operator.Env, demand *publisher.Demand) error {
	objects, err := dynamic.NewForConfigAndClient(env.GetConfig(), env.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("building a client of CapacityQuotas: %w", err)
	}
	kinds, err := discovery.NewDiscoveryClientForConfigAndClient(env.GetConfig(), env.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("building a discovery client: %w", err)
	}
	q := &quotas{optional: optional{Env: env, demand: demand, kind: "CapacityQuota"}}
	if err := q.prepare(); err != nil {
		return err
	}
	q.cache = newQuotaCache(objects, kinds.RESTClient(), func() { q.keys.Enqueue(operator.PassKey) })
	onNode := operator.OnEvents(func(client.Object) {
		if q.exist.Load() {
			q.keys.AddAfter(operator.Request(operator.PassKey), quotaPause)
		}
	})
	return errors.Join(env.Add(q.cache), q.controller(env).Watches(&corev1.Node{}, onNode).Complete(q))
}

// Reconcile implements reconcile.Reconciler.
func (q *quotas) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	objects, err := q.cache.read()
	if err != nil {
		q.handleReadError(ctx, err)
		return ctrl.Result{}, nil
	}
	q.failing = false
	q.exist.Store(len(objects.Items) > 0)
	if len(objects.Items) == 0 {
		q.publish(nil)
		return ctrl.Result{}, nil
	}
	var nodes corev1.NodeList
	if err := q.GetClient().List(ctx, &nodes, client.UnsafeDisableDeepCopy); err != nil {
		return ctrl.Result{}, fmt.Errorf("reading nodes: %w", err)
	}
	list, invalid := decodeList[autoscalingv1beta1.CapacityQuota](objects, []string{"spec", "limits", "resources"})
	all := make([]podneeds.Quota, len(list))
	updated := make([]*autoscalingv1beta1.CapacityQuota, len(list))
	for i := range list {
		updated[i] = list[i].DeepCopy()
		all[i] = countQuota(updated[i], invalid[list[i].UID], nodes.Items)
	}
	if len(all) > podneeds.MaxQuotas {
		all = noLaunches(fmt.Sprintf("the cluster has more than %d CapacityQuotas", podneeds.MaxQuotas))
	}
	q.publish(all)
	for i := range list {
		err = errors.Join(err, q.patchStatus(ctx, &list[i], updated[i]))
	}
	return ctrl.Result{}, err
}

// handleReadError stops all launches. Users of all namespaces read the reason, so only the log has the text of the error.
func (q *quotas) handleReadError(ctx context.Context, err error) {
	if ctx.Err() != nil || errors.Is(err, errLoading) {
		return
	}
	if !q.failing {
		q.GetLogger().Error(err, "Nothing is launched until the CapacityQuotas can be listed and watched")
	}
	q.failing = true
	problem := "the manager cannot list the CapacityQuotas"
	if apierrors.IsForbidden(err) {
		problem = "the manager is forbidden to list the CapacityQuotas"
	}
	q.publish(noLaunches(problem))
}

func (q *quotas) publish(all []podneeds.Quota) {
	q.demand.SetQuotas(all)
	q.settled.Store(true)
}

// noLaunches returns the quotas of a roll-up that allows no launch.
func noLaunches(problem string) []podneeds.Quota {
	return []podneeds.Quota{podneeds.UnreadableQuota("(unreadable)", nil, problem)}
}

// countQuota sets the status of a CapacityQuota, and returns its entry for the roll-up. undecoded is its error from decodeList.
func countQuota(cq *autoscalingv1beta1.CapacityQuota, undecoded error, nodes []corev1.Node) podneeds.Quota {
	quota, err := podneeds.QuotaOf(cq.Name, cq.Spec.Selector, cq.Spec.Limits.Resources)
	condition := metav1.Condition{Type: autoscalingv1beta1.ConditionReconciled, ObservedGeneration: cq.Generation}
	if err = cmp.Or(undecoded, err); err != nil {
		quota = podneeds.UnreadableQuota(cq.Name, cq.Spec.Selector, fmt.Sprintf("CapacityQuota %s is invalid, as its status shows", cq.Name))
		condition.Status = metav1.ConditionFalse
		condition.Reason = autoscalingv1beta1.ReasonReconciliationFailed
		condition.Message = specProblem(err)
	} else {
		cq.Status.Used = &autoscalingv1beta1.CapacityQuotaAmounts{Resources: quota.Count(nodes)}
		condition.Status = metav1.ConditionTrue
		condition.Reason = autoscalingv1beta1.ReasonReconciliationSucceeded
	}
	cq.Status.ObservedGeneration = cq.Generation
	meta.SetStatusCondition(&cq.Status.Conditions, condition)
	return quota
}
