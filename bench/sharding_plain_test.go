package bench

import (
	"context"

	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	crcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/examples/parentchild/controller"
)

// runPlain runs the sample's reconciler and watches with the builder, cache and client of controller-runtime.
func runPlain(ctx context.Context, config *rest.Config, options ctrl.Options, workers int) error {
	mgr, err := ctrl.NewManager(config, options)
	if err != nil {
		return err
	}
	allParents := func(ctx context.Context, _ client.Object) []reconcile.Request {
		var parents v1alpha1.ParentList
		if err := mgr.GetClient().List(ctx, &parents, client.UnsafeDisableDeepCopy); err != nil {
			return nil // the benchmark times out
		}
		requests := make([]reconcile.Request, len(parents.Items))
		for i := range parents.Items {
			requests[i].NamespacedName = client.ObjectKeyFromObject(&parents.Items[i])
		}
		return requests
	}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Parent{}).
		Owns(&v1alpha1.Child{}).
		Watches(&v1alpha1.Gate{}, handler.EnqueueRequestsFromMapFunc(allParents)).
		WithOptions(crcontroller.Options{MaxConcurrentReconciles: workers}).
		Complete(&controller.Reconciler{Client: mgr.GetClient()})
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}
