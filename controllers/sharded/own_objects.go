package sharded

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// OwnObjects is an option of List. It limits the list to the objects that this member owns, so that Options.CompleteReads does not make
// the member cache the whole kind. Use it where no other object can matter:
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

// The builder of controller-runtime asks the manager's cache for the informer of each watch, and passes only the watched object. So a
// Builder gives it a separate object for each watch that needs all events, and a cache that recognizes these objects.

// watchAll returns the object and the options for a watch that needs the events of all members. It changes nothing unless reads are
// complete and the kind is in the group.
func watchAll[Option any](b *Builder, obj client.Object, opts []Option) (client.Object, []Option) {
	if b.mgr == nil || obj == nil {
		return obj, opts // controller-runtime's builder returns the error
	}
	c, inGroup := b.mgr.GetCache().(*groupCache)
	if !inGroup || !c.caches.completeReads {
		return obj, opts
	}
	k, err := c.kindOf(obj)
	if err != nil || k == nil {
		return obj, opts
	}
	separate := obj.DeepCopyObject().(client.Object)
	// With this option, controller-runtime would replace the object.
	isOnlyMetadata := func(option Option) bool { return any(option) == any(builder.OnlyMetadata) }
	if slices.ContainsFunc(opts, isOnlyMetadata) {
		separate = k.newMetadata()
		opts = slices.DeleteFunc(slices.Clone(opts), isOnlyMetadata)
	}
	b.watchesAll[separate] = true
	return separate, opts
}

// A builderManager is the manager that the builder of controller-runtime gets.
type builderManager struct {
	manager.Manager
	builder *Builder
}

// GetCache implements manager.Manager.
func (m builderManager) GetCache() cache.Cache {
	if c, inGroup := m.Manager.GetCache().(*groupCache); inGroup && m.builder.shardedByObject {
		return builderCache{groupCache: c, watchesAll: m.builder.watchesAll}
	}
	return m.Manager.GetCache()
}

// A builderCache is the cache for the watches of a controller that is sharded by object.
type builderCache struct {
	*groupCache
	watchesAll map[client.Object]bool
}

// GetInformer implements cache.Informers.
func (c builderCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	return c.informerFor(ctx, obj, c.watchesAll[obj], opts)
}
