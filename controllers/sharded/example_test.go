package sharded_test

import (
	"context"
	"os"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
)

// webReconciler is an ordinary reconciler: it does not change for sharding.
type webReconciler struct{ client.Client }

func (r *webReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var web appsv1.Deployment
	return reconcile.Result{}, client.IgnoreNotFound(r.Get(ctx, req.NamespacedName, &web))
}

// A controller that runs on every replica. Each replica reconciles a part of the objects. The environment has DROVER_WATCH_GROUP=webs, and the
// WatchGroup "webs" lists deployments and configmaps as its resources.
func Example() {
	mgr, err := sharded.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{}) // was ctrl.NewManager
	if err != nil {
		os.Exit(1)
	}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&appsv1.Deployment{}).
		Owns(&corev1.ConfigMap{}).
		Complete(&webReconciler{mgr.GetClient()})
	if err != nil {
		os.Exit(1)
	}
	if err := mgr.Start(ctrl.SetupSignalHandler()); err != nil {
		os.Exit(1)
	}
}

// A program that makes its manager in another way sets the parts itself. It builds its controllers with ControllerManagedBy.
func ExampleGroup_NewCache() {
	shards := sharded.New(sharded.Options{WatchGroup: "webs"})
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		NewCache:  shards.NewCache,
		NewClient: shards.NewClient,
	})
	if err != nil {
		os.Exit(1)
	}
	if err := mgr.AddReadyzCheck("sharded", healthz.Checker(shards.Ready)); err != nil {
		os.Exit(1)
	}
	if err := mgr.Start(shards.LeaveOn(ctrl.SetupSignalHandler())); err != nil {
		os.Exit(1)
	}
}

// A write outside of a reconcile that any replica may send needs Unguarded.
func ExampleUnguarded() {
	var c client.Client // of a manager with a Group
	defaults := &corev1.ConfigMap{}
	defaults.Namespace = "default"
	defaults.Name = "defaults"
	if err := c.Create(sharded.Unguarded(context.Background()), defaults); client.IgnoreAlreadyExists(err) != nil {
		os.Exit(1)
	}
}

// A List of children needs no objects of other members. With OwnObjects, the member does not have to cache them.
func ExampleOwnObjects() {
	var c client.Client // of a manager with a Group
	var children corev1.ConfigMapList
	if err := c.List(context.Background(), &children, client.MatchingLabels{"web": "shop"}, sharded.OwnObjects); err != nil {
		os.Exit(1)
	}
}

// A controller that runs a goroutine for each object ends it when another member takes the object over.
func ExampleBuilder_OnLost() {
	var mgr ctrl.Manager // with a Group
	var pollers sync.Map // the reconciler stores a context.CancelFunc for each request
	err := sharded.ControllerManagedBy(mgr).
		For(&appsv1.Deployment{}).
		OnLost(func(_ context.Context, req reconcile.Request) {
			if stop, ok := pollers.LoadAndDelete(req); ok {
				stop.(context.CancelFunc)()
			}
		}).
		Complete(&webReconciler{mgr.GetClient()})
	if err != nil {
		os.Exit(1)
	}
}
