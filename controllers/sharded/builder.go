package sharded

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/drover-sh/drover/sharding"
)

// A Builder builds a controller as controller-runtime's Builder does, with the same methods. If the manager's cache is
// not that of a Group, or the kind of For is not in the WatchGroup, the result is an ordinary controller, which cannot
// watch kinds of the group. Controllers may be built before and after the manager starts.
type Builder struct {
	inner   *builder.Builder
	mgr     manager.Manager
	root    client.Object
	owned   []client.Object
	watched []client.Object
	keys    *Keys
	options controller.Options
	// byObject is set by Build if the kind of For is in the group.
	byObject bool
}

// ControllerManagedBy replaces controller-runtime's function of that name.
func ControllerManagedBy(m manager.Manager) *Builder {
	return &Builder{inner: builder.ControllerManagedBy(m), mgr: m}
}

// For is builder.Builder.For. For a kind of the group, the reconciler is called on the one member that owns the object.
func (b *Builder) For(obj client.Object, opts ...builder.ForOption) *Builder {
	b.root = obj
	b.inner.For(obj, opts...)
	return b
}

// Owns is builder.Builder.Owns. In a group with spec.shardKey UID, Build returns an error: an object and its children
// have different UIDs, so different members may own them.
func (b *Builder) Owns(obj client.Object, opts ...builder.OwnsOption) *Builder {
	b.owned = append(b.owned, obj)
	b.inner.Owns(obj, opts...)
	return b
}

// Watches is builder.Builder.Watches. For a kind of the group, the handler is called for objects that this member
// owns. If the kind of For is in the group, requests for objects of other members are dropped, so the handler's lists
// return only objects that this member owns.
func (b *Builder) Watches(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	b.watched = append(b.watched, obj)
	b.inner.Watches(obj, localHandler{inner: h, builder: b}, opts...)
	return b
}

// WatchesMetadata is builder.Builder.WatchesMetadata.
func (b *Builder) WatchesMetadata(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	b.watched = append(b.watched, obj)
	b.inner.WatchesMetadata(obj, localHandler{inner: h, builder: b}, opts...)
	return b
}

// A localHandler calls a handler with a context in which lists return the objects that this member owns, if the kind of
// For is in the group.
type localHandler struct {
	inner   handler.EventHandler
	builder *Builder
}

type localKey struct{}

func (h localHandler) local(ctx context.Context) context.Context {
	if !h.builder.byObject {
		return ctx
	}
	return context.WithValue(ctx, localKey{}, true)
}

func (h localHandler) Create(ctx context.Context, e event.CreateEvent, q requestQueue) {
	h.inner.Create(h.local(ctx), e, q)
}

func (h localHandler) Update(ctx context.Context, e event.UpdateEvent, q requestQueue) {
	h.inner.Update(h.local(ctx), e, q)
}

func (h localHandler) Delete(ctx context.Context, e event.DeleteEvent, q requestQueue) {
	h.inner.Delete(h.local(ctx), e, q)
}

func (h localHandler) Generic(ctx context.Context, e event.GenericEvent, q requestQueue) {
	h.inner.Generic(h.local(ctx), e, q)
}

// WatchesRawSource is builder.Builder.WatchesRawSource. Lists of its handlers return all objects.
func (b *Builder) WatchesRawSource(src source.Source) *Builder {
	b.inner.WatchesRawSource(src)
	return b
}

// WithEventFilter is builder.Builder.WithEventFilter.
func (b *Builder) WithEventFilter(p predicate.Predicate) *Builder {
	b.inner.WithEventFilter(p)
	return b
}

// WithOptions is builder.Builder.WithOptions. A sharded controller ignores NeedLeaderElection: it runs on every
// member.
func (b *Builder) WithOptions(o controller.Options) *Builder {
	b.options = o
	return b
}

// WithLogConstructor is builder.Builder.WithLogConstructor.
func (b *Builder) WithLogConstructor(f func(*reconcile.Request) logr.Logger) *Builder {
	b.options.LogConstructor = f
	return b
}

// Named is builder.Builder.Named.
func (b *Builder) Named(name string) *Builder {
	b.inner.Named(name)
	return b
}

// Complete is builder.Builder.Complete.
func (b *Builder) Complete(r reconcile.Reconciler) error {
	_, err := b.Build(r)
	return err
}

// Build is builder.Builder.Build.
func (b *Builder) Build(r reconcile.Reconciler) (controller.Controller, error) {
	if r != nil { // otherwise the inner Build returns an error
		guarded, err := b.guard(r)
		if err != nil {
			return nil, err
		}
		if guarded != nil {
			r = guarded
			b.options.NeedLeaderElection = ptr.To(false)
		}
	}
	return b.inner.WithOptions(b.options).Build(r)
}

// guard returns the reconciler of a sharded controller, nil if the controller is not sharded.
func (b *Builder) guard(r reconcile.Reconciler) (reconcile.Reconciler, error) {
	c, ok := b.mgr.GetCache().(*groupCache)
	switch {
	case !ok:
		return nil, nil
	case b.keys != nil:
		return b.buildByKey(c, r)
	case b.root == nil:
		return nil, b.checkWatches(c)
	}
	k, err := c.kindOf(b.root)
	switch {
	case err != nil:
		return nil, err
	case k == nil:
		return nil, b.checkWatches(c)
	case k.caches.mapping.byUID() && len(b.owned) > 0:
		return nil, fmt.Errorf("controller of %s: Owns(%T): WatchGroup %s has spec.shardKey %q, so a parent and its children can "+
			"belong to different members: use %q, or labels", k.resource, b.owned[0], c.caches.Group(), sharding.ShardByUID,
			sharding.ShardByNamespace)
	}
	b.byObject = true
	guarded := &guardedReconciler{inner: r, kind: k}
	b.inner.WatchesRawSource(source.Func(func(_ context.Context, q requestQueue) error {
		c.caches.track(&guarded.progress, k, q)
		return nil
	}))
	return guarded, nil
}

// checkWatches returns an error if the controller watches a kind of the group. It is for controllers whose kind of For is
// not in the group.
func (b *Builder) checkWatches(c *groupCache) error {
	for _, obj := range slices.Concat(b.owned, b.watched) {
		k, err := c.kindOf(obj)
		if err != nil {
			return err
		}
		if k != nil {
			return fmt.Errorf("the controller watches %s, and would miss the events of other members of WatchGroup %s: "+
				"it needs For with a kind of the group, and has For(%T)", k.resource, c.caches.Group(), b.root)
		}
	}
	return nil
}

// kindOf returns the kind of an object, nil if it is not in the group.
func (c *groupCache) kindOf(obj client.Object) (*kind, error) {
	gvk, err := apiutil.GVKForObject(obj, c.scheme)
	if err != nil {
		return nil, err
	}
	return c.kindFor(gvk)
}
