// Package controller is a user's sharded controller.
package controller

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
)

func Run(ctx context.Context, config *rest.Config, r reconcile.Reconciler, pods func(context.Context) ([]reconcile.Request, error)) error {
	shards := sharded.New(sharded.Options{
		WatchGroup: "webs", Namespace: "shop", Member: "web-0", Weight: 2, LeaveTimeout: time.Second, Resync: sharded.Resync{Period: time.Hour},
		Record: func(r sharded.Record) { ctrl.Log.Info(r.String()) },
	})
	mgr, err := ctrl.NewManager(config, ctrl.Options{NewCache: shards.NewCache, NewClient: shards.NewClient})
	if err != nil {
		return err
	}
	if err := mgr.AddReadyzCheck("sharded", shards.Ready); err != nil {
		return err
	}
	err = sharded.ControllerManagedBy(mgr).Named("web").For(&corev1.Service{}).Owns(&corev1.ConfigMap{}).
		Watches(&corev1.Secret{}, &handler.EnqueueRequestForObject{}).WithOptions(controller.Options{MaxConcurrentReconciles: 4}).Complete(r)
	if err != nil {
		return err
	}
	keys := sharded.Keys{
		Of: reconcile.Request.String, List: pods,
		Takeover: func(context.Context, sharded.Epoch) (bool, error) { return true, nil },
		Lost:     func(context.Context, sharded.Epoch, func(reconcile.Request) bool) {},
	}
	if err := sharded.ControllerManagedBy(mgr).For(&corev1.Pod{}).ByKey(keys).Complete(r); err != nil {
		return err
	}
	return mgr.Start(shards.LeaveOn(ctx))
}

func CleanUp(ctx context.Context, shards *sharded.Group, mgr ctrl.Manager, pod *corev1.Pod) error {
	if !shards.Owns(pod.Name) {
		return nil
	}
	return mgr.GetClient().Delete(sharded.Unguarded(ctx), pod)
}
