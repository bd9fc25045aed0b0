// Package drains drains the nodes that the autoscaler reclaims, and reports the progress. It deletes no Node. Start reading at reclaimer.
package drains

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/rollup/internal/caches"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/internal/drain"
)

// +kubebuilder:rbac:groups="",resources=pods/eviction,verbs=create
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=csinodes,verbs=list;watch

// evictionTimeout bounds one call of the Eviction API.
const evictionTimeout = 5 * time.Second

// Setup adds the controllers. hold is rollup.Options.HoldDrained.
func Setup(env control.Env, feed *connection.Feed, reports *connection.Reporter, hold time.Duration) error {
	r := &reclaimer{client: env.GetClient(), live: env.GetAPIReader(), devices: env.Devices, state: feed.Current, reports: reports,
		config: env.Config.Reclaim, hold: hold, evictionTimeout: evictionTimeout, clock: env.Clock, metrics: env.Metrics,
		chooseKeys: control.NewKeys("reclaim"), drainKeys: control.NewKeys("drain"),
		undrainable: utilcache.NewExpiringWithClock(env.Clock), drains: map[string]drainState{}}
	onNode := func(node client.Object) {
		if _, known := r.drainOf(node.GetName()); known || drain.ReclaimOf(node.(*corev1.Node)) != "" {
			r.drainKeys.Enqueue(node.GetName())
		}
	}
	feed.OnChange(func(c connection.Change) {
		if c.NewSession || !reflect.DeepEqual(c.Reclaims, c.Before.Reclaims) || !maps.Equal(c.Terminating, c.Before.Terminating) {
			r.chooseKeys.Enqueue(control.PassKey)
			caches.Each(env, &corev1.NodeList{}, onNode)
		}
	})
	return errors.Join(
		r.chooseKeys.Controller(env, 1).
			Watches(&corev1.Pod{}, control.OnEvents(func(pod *corev1.Pod) {
				// The pod may have been evicted and fit on no other node. Then its node returns to service.
				if pod.Spec.NodeName == "" && r.isActive() && unschedulable(pod) {
					r.chooseKeys.Enqueue(control.PassKey)
				}
			})).
			Complete(reconcile.Func(r.choose)),
		r.drainKeys.Controller(env, control.Workers).
			Watches(&corev1.Node{}, control.OnEvents(onNode)).
			Watches(&corev1.Pod{}, control.OnEvents(func(pod *corev1.Pod) {
				if _, known := r.drainOf(pod.Spec.NodeName); known {
					r.drainKeys.Enqueue(pod.Spec.NodeName)
				}
			})).
			Complete(reconcile.Func(r.drain)),
	)
}

// unschedulable reports whether a scheduler marked the pod as unschedulable.
func unschedulable(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable
	})
}
