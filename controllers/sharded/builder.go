package sharded

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/drover-sh/drover/internal/sharding"
)

// A Builder builds a controller. It has the same methods as the Builder of controller-runtime. Controllers may be built before and after
// the manager starts.
//
// The result is an ordinary controller if the manager's cache was not created by a Group, or if the kind passed to For is not in the
// WatchGroup. An ordinary controller can watch kinds that are in the WatchGroup only with Options.CompleteReads.
type Builder struct {
	inner     *builder.Builder
	mgr       manager.Manager
	forObject client.Object   // the argument of For
	owned     []client.Object // the arguments of Owns
	watched   []client.Object // the arguments of Watches, WatchesOwn and WatchesMetadata
	keys      *Keys           // the argument of ByKey, or nil
	options   controller.Options
	// shardedByObject is true if the kind passed to For is in the group. Build sets it.
	shardedByObject bool
	// watchesAll has the objects that the inner builder has got for watches that need the events of all members.
	watchesAll map[client.Object]bool
	// onLost is the argument of OnLost, or nil.
	onLost func(context.Context, reconcile.Request)
}

// ControllerManagedBy returns a Builder. Use it instead of the function of controller-runtime with the same name.
func ControllerManagedBy(m manager.Manager) *Builder {
	b := &Builder{mgr: m, watchesAll: make(map[client.Object]bool)}
	if m != nil { // leave it to controller-runtime's builder to reject a nil manager
		m = builderManager{Manager: m, builder: b}
	}
	b.inner = builder.ControllerManagedBy(m)
	return b
}

// For works like builder.Builder.For. For a kind of the group, the reconciler is called only on the member that owns the object.
func (b *Builder) For(obj client.Object, opts ...builder.ForOption) *Builder {
	b.forObject = obj
	b.inner.For(obj, opts...)
	return b
}

// Owns works like builder.Builder.Owns. If the WatchGroup has spec.shardKey UID, Owns is not supported and Build returns an error: an
// object and its children have different UIDs, so different members may own them.
//
// The member gets the events of its own objects, because children are in the Virtual Node of their controller owner. With
// builder.MatchEveryOwner and Options.CompleteReads, it gets those of all objects.
func (b *Builder) Owns(obj client.Object, opts ...builder.OwnsOption) *Builder {
	b.owned = append(b.owned, obj)
	if slices.Contains(opts, builder.OwnsOption(builder.MatchEveryOwner)) {
		obj, opts = watchAll(b, obj, opts)
	}
	b.inner.Owns(obj, opts...)
	return b
}

// Watches works like builder.Builder.Watches. With Options.CompleteReads, the handler is called for all objects.
// When the member takes objects over, the handler gets a Create event for each of them, even if it knows them already.
//
// Without Options.CompleteReads, the handler is called only for those objects of the group's kinds that this member owns. If the kind
// passed to For is in the group, a List in the handler also returns only these.
func (b *Builder) Watches(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	obj, opts = watchAll(b, obj, opts)
	return b.watch(obj, h, opts)
}

// WatchesOwn is like Watches, but the handler is called only for the objects that this member owns, so the member need not cache the whole
// kind. Use it if the handler enqueues only the object itself or its controller owners. It equals Watches if obj or the kind passed to For
// is not in the group.
func (b *Builder) WatchesOwn(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	return b.watch(obj, h, opts)
}

func (b *Builder) watch(obj client.Object, h handler.EventHandler, opts []builder.WatchesOption) *Builder {
	b.watched = append(b.watched, obj)
	b.inner.Watches(obj, ownedOnlyHandler{inner: h, builder: b}, opts...)
	return b
}

// WatchesMetadata works like builder.Builder.WatchesMetadata.
func (b *Builder) WatchesMetadata(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	return b.Watches(obj, h, append(slices.Clip(opts), builder.OnlyMetadata)...)
}

// An ownedOnlyHandler wraps an event handler, so that a List in the handler returns only the objects that this member owns.
// It changes nothing with Options.CompleteReads, or if the kind passed to For is not in the group.
type ownedOnlyHandler struct {
	inner   handler.EventHandler
	builder *Builder
}

// listOwnedOnlyKey marks a context in which a List returns only the objects that this member owns.
type listOwnedOnlyKey struct{}

func (h ownedOnlyHandler) markContext(ctx context.Context) context.Context {
	if !h.builder.shardedByObject {
		return ctx
	}
	return context.WithValue(ctx, listOwnedOnlyKey{}, true)
}

func (h ownedOnlyHandler) Create(ctx context.Context, e event.CreateEvent, q requestQueue) {
	h.inner.Create(h.markContext(ctx), e, q)
}

func (h ownedOnlyHandler) Update(ctx context.Context, e event.UpdateEvent, q requestQueue) {
	h.inner.Update(h.markContext(ctx), e, q)
}

func (h ownedOnlyHandler) Delete(ctx context.Context, e event.DeleteEvent, q requestQueue) {
	h.inner.Delete(h.markContext(ctx), e, q)
}

func (h ownedOnlyHandler) Generic(ctx context.Context, e event.GenericEvent, q requestQueue) {
	h.inner.Generic(h.markContext(ctx), e, q)
}

// WatchesRawSource works like builder.Builder.WatchesRawSource. A List in the source's handlers returns the objects of all members. A
// source.Kind has the events of all objects only with Options.CompleteReads. Any other source has to send its events on every member.
func (b *Builder) WatchesRawSource(src source.Source) *Builder {
	b.inner.WatchesRawSource(src)
	return b
}

// WithEventFilter works like builder.Builder.WithEventFilter.
func (b *Builder) WithEventFilter(p predicate.Predicate) *Builder {
	b.inner.WithEventFilter(p)
	return b
}

// WithOptions works like builder.Builder.WithOptions. A sharded controller ignores NeedLeaderElection, because it runs on every member.
func (b *Builder) WithOptions(o controller.Options) *Builder {
	b.options = o
	return b
}

// WithLogConstructor works like builder.Builder.WithLogConstructor.
func (b *Builder) WithLogConstructor(f func(*reconcile.Request) logr.Logger) *Builder {
	b.options.LogConstructor = f
	return b
}

// Named works like builder.Builder.Named.
func (b *Builder) Named(name string) *Builder {
	b.inner.Named(name)
	return b
}

// Complete works like builder.Builder.Complete.
func (b *Builder) Complete(r reconcile.Reconciler) error {
	_, err := b.Build(r)
	return err
}

// Build works like builder.Builder.Build.
func (b *Builder) Build(r reconcile.Reconciler) (controller.Controller, error) {
	if r != nil { // leave it to controller-runtime's builder to reject a nil reconciler
		wrapped, err := b.wrapIfSharded(r)
		if err != nil {
			return nil, err
		}
		if wrapped != nil {
			r = wrapped
			b.options.NeedLeaderElection = ptr.To(false)
		}
	}
	return b.inner.WithOptions(b.options).Build(r)
}

// wrapIfSharded returns a reconciler that calls r only for the requests that this member owns. It returns nil if the controller is
// not sharded.
func (b *Builder) wrapIfSharded(r reconcile.Reconciler) (reconcile.Reconciler, error) {
	c, inGroup := b.mgr.GetCache().(*groupCache)
	if !inGroup {
		return nil, nil
	}
	if b.keys != nil && b.onLost != nil {
		return nil, errors.New("controller by keys: OnLost is for the objects of a kind of the group: use Keys.Lost")
	}
	if b.keys != nil {
		return b.wrapByKey(c, r)
	}
	if b.forObject == nil {
		return nil, b.checkNoGroupKindWatched(c)
	}
	k, err := c.kindOf(b.forObject)
	if err != nil {
		return nil, err
	}
	if k == nil {
		return nil, b.checkNoGroupKindWatched(c)
	}
	return b.wrapByObject(c, k, r)
}

// wrapByObject returns a reconciler that calls r only for the objects of kind k that this member owns.
func (b *Builder) wrapByObject(c *groupCache, k *kind, r reconcile.Reconciler) (reconcile.Reconciler, error) {
	if k.caches.mapping.usesUID() && len(b.owned) > 0 {
		return nil, fmt.Errorf("controller of %s: Owns(%T): WatchGroup %s has spec.shardKey %q, so a parent and its children can "+
			"belong to different members: use %q, or labels", k.resource, b.owned[0], c.caches.Group(), sharding.ShardByUID,
			sharding.ShardByNamespace)
	}
	if !k.existsWithoutOwner {
		c.caches.Log.Info("warning: the kind in For has optIn Owned, so objects without a controller owner in the group are never "+
			"reconciled: if they need a reconcile, set optIn to All", "resource", k.resource)
	}
	b.shardedByObject = true
	guarded := &guardedReconciler{inner: r, kind: k, reader: c.reader}
	if b.onLost != nil {
		guarded.losses = newLossReporter(k, b.onLost)
	}
	// This source produces no events. It exists only to get access to the controller's queue.
	b.inner.WatchesRawSource(source.Func(func(ctx context.Context, q requestQueue) error {
		c.caches.trackProgress(&guarded.progress, k, q)
		guarded.losses.start(ctx, q)
		return nil
	}))
	return guarded, nil
}

// checkNoGroupKindWatched returns an error if the controller watches a kind that is in the WatchGroup. A controller that is not sharded by
// object must not do that, because it would miss the events for other members' objects, unless reads are complete.
func (b *Builder) checkNoGroupKindWatched(c *groupCache) error {
	if c.caches.completeReads {
		return nil
	}
	for _, obj := range slices.Concat(b.owned, b.watched) {
		k, err := c.kindOf(obj)
		if err != nil {
			return err
		}
		if k != nil {
			return fmt.Errorf("the controller watches %s, and would miss the events of other members of WatchGroup %s: "+
				"it needs Options.CompleteReads, or For with a kind of the group, and has For(%T)", k.resource, c.caches.Group(), b.forObject)
		}
	}
	return nil
}
