package booking

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// ResyncPeriod is the longest time between two passes while a booking is active, or after an error.
const ResyncPeriod = 30 * time.Second

// OneRequest enqueues the single request of a controller that processes all objects in one pass.
var OneRequest = handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
	return []reconcile.Request{{}}
})

// HashKey is the shard key of the controllers for Kueue. Any workload or booking may use any offering and any node, so only one member may decide at
// a time. With two keys, two members could reserve the same nodes.
const HashKey = "kueue.drover.sh/promises"

// OnePass returns the options of such a controller. After an error the next pass comes within ResyncPeriod, as the deadlines of
// all objects depend on it.
func OnePass() controller.Options {
	return controller.Options{
		MaxConcurrentReconciles: 1,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](20*time.Millisecond, ResyncPeriod),
	}
}

// NodeChanged selects updates that affect where pods can run, but not heartbeats.
func NodeChanged() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before := e.ObjectOld.(*corev1.Node)
		after := e.ObjectNew.(*corev1.Node)
		return IsReady(before) != IsReady(after) ||
			!equality.Semantic.DeepEqual(before.Labels, after.Labels) ||
			!equality.Semantic.DeepEqual(before.Spec.Taints, after.Spec.Taints) ||
			!equality.Semantic.DeepEqual(before.Status.Allocatable, after.Status.Allocatable)
	}}
}

// PodMoved selects events of pods that free room on their node. For expected pods it also selects creation and binding.
func PodMoved(expected func(client.Object) bool) predicate.Predicate {
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return expected(e.Object) },
		DeleteFunc: func(e event.DeleteEvent) bool {
			pod := e.Object.(*corev1.Pod)
			return pod.Spec.NodeName != "" && !podneeds.IsTerminal(pod)
		},
		UpdateFunc: func(e event.UpdateEvent) bool {
			before := e.ObjectOld.(*corev1.Pod)
			after := e.ObjectNew.(*corev1.Pod)
			return (expected(after) && (!expected(before) || before.Spec.NodeName != after.Spec.NodeName)) ||
				(after.Spec.NodeName != "" && podneeds.IsTerminal(after) && !podneeds.IsTerminal(before))
		},
	}
}

// QuotaChanged selects updates of ClusterQueues that change their flavors, or how much of the quota is reserved.
func QuotaChanged() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before := e.ObjectOld.(*kueue.ClusterQueue)
		after := e.ObjectNew.(*kueue.ClusterQueue)
		return before.Generation != after.Generation || !equality.Semantic.DeepEqual(before.Status.FlavorsReservation, after.Status.FlavorsReservation)
	}}
}

// BeforeOrAfter selects the events of objects that match. For an update, it is enough that one of the two versions does.
func BeforeOrAfter(matches func(client.Object) bool) predicate.Predicate {
	p := predicate.NewPredicateFuncs(matches)
	p.UpdateFunc = func(e event.UpdateEvent) bool { return matches(e.ObjectOld) || matches(e.ObjectNew) }
	return p
}
