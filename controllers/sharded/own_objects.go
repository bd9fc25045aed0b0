package sharded

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
)

// OwnObjects is an option of List. It limits the list to the objects that this member owns, so that the member need not watch the objects of
// other members. Use it where no other object can matter:
//
//   - to list objects whose controller owner is the reconciled object;
//   - in a handler, to list the objects that it enqueues.
//
// The member does not own an object before it is labelled, or if it does not take part in the group. The option has no effect for kinds
// outside of the group, for reads that bypass the cache, or in the reconciles of a controller that is not sharded by object.
var OwnObjects client.ListOption = ownObjects{}

type ownObjects struct{}

// ApplyToList implements client.ListOption. The cache looks for the option itself.
func (ownObjects) ApplyToList(*client.ListOptions) {}

func isOwnObjects(option client.ListOption) bool {
	_, is := option.(ownObjects)
	return is
}

// isOrdinaryReconcile reports whether ctx belongs to a reconcile of a controller that is not sharded by object. The children of its
// objects are not the member's own.
func isOrdinaryReconcile(ctx context.Context) bool {
	return controller.ReconcileIDFromContext(ctx) != "" && !jobFrom(ctx).reconcilesObject()
}
