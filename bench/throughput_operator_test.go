package bench

import (
	"context"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	crcontroller "sigs.k8s.io/controller-runtime/pkg/controller"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
)

// A busyWork says what each reconcile of a busyReconciler writes.
type busyWork string

const (
	updateChild  busyWork = "update"
	replaceChild busyWork = "replace" // creates another Child, and deletes the old one
)

const (
	labelParent = "parent"
	// gatePoll is the interval in which each Parent is reconciled while the Gate is closed.
	gatePoll = 5 * time.Second
)

// runBusy runs an operator that knows nothing of sharding, except for the function that makes its manager.
func runBusy(ctx context.Context, config *rest.Config, options ctrl.Options, c memberConfig) error {
	options.LeaderElection = true
	options.LeaderElectionID = "busy"
	options.LeaderElectionNamespace = namespace
	mgr, err := c.newManager(config, options, nil)
	if err != nil {
		return err
	}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Parent{}).
		Owns(&v1alpha1.Child{}).
		WithOptions(crcontroller.Options{MaxConcurrentReconciles: c.Workers}).
		Complete(&busyReconciler{Client: mgr.GetClient(), load: c.Load})
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}

// A busyReconciler lists the Children of a Parent by a label, and creates one if there is none. While the Gate is open, it also writes
// the existing one. The event of that write queues the Parent again. So the queue is never empty, and making work takes no CPU time.
type busyReconciler struct {
	client.Client
	load busyWork
}

// Reconcile implements reconcile.Reconciler.
func (r *busyReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var parent v1alpha1.Parent
	if err := r.Get(ctx, req.NamespacedName, &parent); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	var children v1alpha1.ChildList
	if err := r.List(ctx, &children, client.InNamespace(parent.Namespace), client.MatchingLabels{labelParent: parent.Name}); err != nil {
		return ctrl.Result{}, err
	}
	var gate v1alpha1.Gate
	if err := r.Get(ctx, client.ObjectKey{Namespace: parent.Namespace, Name: v1alpha1.GateName}, &gate); err != nil {
		return ctrl.Result{}, err
	}
	switch {
	case len(children.Items) == 0:
		return ctrl.Result{}, r.create(ctx, &parent, 0)
	case !gate.Spec.Open:
		return ctrl.Result{RequeueAfter: gatePoll}, nil
	case r.load == updateChild:
		return ctrl.Result{}, r.update(ctx, &children.Items[0])
	default:
		return ctrl.Result{}, r.replace(ctx, &parent, children.Items)
	}
}

// writesOf returns how often the Child of a Parent has been updated or replaced. The Child has that number as its value.
func writesOf(child v1alpha1.Child) int {
	writes, _ := strconv.Atoi(child.Spec.Value) // only a busyReconciler writes it
	return writes
}

func (r *busyReconciler) update(ctx context.Context, child *v1alpha1.Child) error {
	child.Spec.Value = strconv.Itoa(writesOf(*child) + 1)
	return r.Update(ctx, child)
}

func (r *busyReconciler) replace(ctx context.Context, parent *v1alpha1.Parent, old []v1alpha1.Child) error {
	writes := 0
	for _, child := range old {
		writes = max(writes, writesOf(child))
	}
	if err := r.create(ctx, parent, writes+1); err != nil {
		return err
	}
	for i := range old {
		if err := r.Delete(ctx, &old[i]); client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	return nil
}

func (r *busyReconciler) create(ctx context.Context, parent *v1alpha1.Parent, writes int) error {
	child := &v1alpha1.Child{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: parent.Namespace, GenerateName: parent.Name + "-", Labels: map[string]string{labelParent: parent.Name},
		},
		Spec: v1alpha1.ChildSpec{Value: strconv.Itoa(writes)},
	}
	if err := ctrl.SetControllerReference(parent, child, r.Scheme()); err != nil {
		return err
	}
	return r.Create(ctx, child)
}
