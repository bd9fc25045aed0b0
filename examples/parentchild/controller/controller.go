// Package controller is a simple controller that can run sharded: for each Parent it creates or adopts one Child, while the Gate is open.
//
// Only the manager makes it a sharded controller: see main.go. The option sharded.OwnObjects in allParents only saves memory.
// Start reading at Reconciler.
package controller

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
)

// +kubebuilder:rbac:groups=parentchild.drover.sh,resources=parents,verbs=get;list;watch
// +kubebuilder:rbac:groups=parentchild.drover.sh,resources=gates,verbs=list;watch
// +kubebuilder:rbac:groups=parentchild.drover.sh,resources=children,verbs=get;list;watch;create;patch
// +kubebuilder:rbac:groups=parentchild.drover.sh,resources=parents/finalizers,verbs=update

// A Reconciler keeps one Child for each Parent, with the Parent's value.
type Reconciler struct {
	Client client.Client
	// Work is the duration of each reconcile, in addition to its requests.
	Work time.Duration
}

var _ reconcile.Reconciler = (*Reconciler)(nil)

// SetupWithManager adds the controller to a manager. workers is the number of concurrent reconciles.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, workers int) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Parent{}).
		Owns(&v1alpha1.Child{}).
		Watches(&v1alpha1.Gate{}, handler.EnqueueRequestsFromMapFunc(r.allParents)).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Complete(r)
}

// Reconcile implements reconcile.Reconciler.
func (r *Reconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if err := r.work(ctx); err != nil {
		return reconcile.Result{}, err
	}
	parent := &v1alpha1.Parent{}
	if err := r.Client.Get(ctx, req.NamespacedName, parent); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	if parent.DeletionTimestamp != nil {
		return reconcile.Result{}, nil // the garbage collector deletes the Child
	}
	if open, err := r.open(ctx, parent.Namespace); err != nil || !open {
		return reconcile.Result{}, err
	}
	child := &v1alpha1.Child{}
	err := r.Client.Get(ctx, req.NamespacedName, child)
	switch {
	case apierrors.IsNotFound(err):
		return reconcile.Result{}, r.create(ctx, parent)
	case err != nil:
		return reconcile.Result{}, err
	case metav1.GetControllerOf(child) == nil:
		return reconcile.Result{}, r.adopt(ctx, parent, child)
	case !metav1.IsControlledBy(child, parent):
		// The Child belongs to a deleted Parent with the same name, and will be garbage-collected, or it has another owner.
		return reconcile.Result{}, fmt.Errorf("child %s is not controlled by its parent, UID %s", req.NamespacedName, parent.UID)
	case child.Spec.Value != parent.Spec.Value:
		changed := child.DeepCopy()
		changed.Spec.Value = parent.Spec.Value
		return reconcile.Result{}, r.Client.Patch(ctx, changed, client.MergeFrom(child))
	}
	return reconcile.Result{}, nil
}

// work waits for r.Work, or until the member loses its Lease.
func (r *Reconciler) work(ctx context.Context) error {
	if r.Work <= 0 {
		return nil
	}
	timer := time.NewTimer(r.Work)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
		return nil
	}
}

func (r *Reconciler) create(ctx context.Context, parent *v1alpha1.Parent) error {
	child := &v1alpha1.Child{
		ObjectMeta: metav1.ObjectMeta{Namespace: parent.Namespace, Name: parent.Name},
		Spec:       v1alpha1.ChildSpec{Value: parent.Spec.Value},
	}
	if err := ctrl.SetControllerReference(parent, child, r.Client.Scheme()); err != nil {
		return err
	}
	return r.Client.Create(ctx, child)
}

// adopt makes a Parent the controller of an existing Child. The lock keeps it from replacing a controller that was set meanwhile.
func (r *Reconciler) adopt(ctx context.Context, parent *v1alpha1.Parent, child *v1alpha1.Child) error {
	adopted := child.DeepCopy()
	adopted.Spec.Value = parent.Spec.Value
	if err := ctrl.SetControllerReference(parent, adopted, r.Client.Scheme()); err != nil {
		return err
	}
	return r.Client.Patch(ctx, adopted, client.MergeFromWithOptions(child, client.MergeFromWithOptimisticLock{}))
}

// open reports whether the Gate of a namespace is open.
func (r *Reconciler) open(ctx context.Context, namespace string) (bool, error) {
	gate := &v1alpha1.Gate{}
	err := r.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: v1alpha1.GateName}, gate)
	return err == nil && gate.Spec.Open, client.IgnoreNotFound(err)
}

// allParents returns requests for the Parents in the namespace of a Gate. Each replica needs only its own, and so caches no others.
func (r *Reconciler) allParents(ctx context.Context, gate client.Object) []reconcile.Request {
	var parents v1alpha1.ParentList
	err := r.Client.List(ctx, &parents, client.InNamespace(gate.GetNamespace()), client.UnsafeDisableDeepCopy, sharded.OwnObjects)
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Parents not listed after the gate has changed")
		return nil
	}
	requests := make([]reconcile.Request, 0, len(parents.Items))
	for i := range parents.Items {
		requests = append(requests, reconcile.Request{NamespacedName: types.NamespacedName{
			Namespace: parents.Items[i].Namespace, Name: parents.Items[i].Name,
		}})
	}
	return requests
}
