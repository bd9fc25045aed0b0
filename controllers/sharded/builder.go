package sharded

import (
	"context"
	"slices"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/drover-sh/drover/internal/sharding/introspect"
)

// A Builder is like the builder of controller-runtime, and lets a controller say what NewManager cannot see: that its raw sources send their
// events on all members, which watches need only the member's own objects, how its requests are divided, and what to do when an object
// leaves. A manager that NewManager has not made shards only the controllers of a Builder.
type Builder struct {
	inner   *builder.Builder
	mgr     manager.Manager
	choices builderChoices
}

// builderChoices are what a Builder knows about its controller.
type builderChoices struct {
	hasFor bool
	// hasElection is true if the manager is known to have leader election.
	hasElection bool
	// keys is the argument of ByKey, or nil.
	keys *Keys
	// onLost is the argument of OnLost, or nil.
	onLost func(context.Context, reconcile.Request)
}

// ControllerManagedBy returns a Builder. Use it instead of the function of controller-runtime with the same name.
func ControllerManagedBy(m manager.Manager) *Builder {
	if groupOf(m) == nil {
		return &Builder{mgr: m, inner: builder.ControllerManagedBy(m)}
	}
	return &Builder{mgr: m, inner: builder.ControllerManagedBy(withoutAdd{Manager: m})}
}

// groupOf returns the Group of a manager, or nil if the manager is not sharded.
func groupOf(m manager.Manager) *Group {
	if m == nil {
		return nil // the builder of controller-runtime returns the error
	}
	if c, isSharded := m.GetCache().(*managerCache); isSharded {
		return c.group
	}
	return nil
}

// withoutAdd keeps the builder of controller-runtime from adding its controller to the manager. Build adds it when it has all its sources.
type withoutAdd struct {
	manager.Manager
}

func (withoutAdd) Add(manager.Runnable) error { return nil }

// For works like builder.Builder.For. For a kind of the group, the reconciler is called only on the member that owns the object.
func (b *Builder) For(obj client.Object, opts ...builder.ForOption) *Builder {
	b.choices.hasFor = true
	b.inner.For(obj, opts...)
	return b
}

// Owns works like builder.Builder.Owns. The member gets the events of its own objects, because children are in the Virtual Node of their
// controller owner. It gets those of all objects with builder.MatchEveryOwner, and if the WatchGroup has spec.shardKey UID.
func (b *Builder) Owns(obj client.Object, opts ...builder.OwnsOption) *Builder {
	b.inner.Owns(obj, opts...)
	return b
}

// Watches works like builder.Builder.Watches. The handler is called for all objects, so the member caches the whole kind.
// When the member takes objects over, the handler gets a Create event for each of them, even if it knows them already.
func (b *Builder) Watches(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	b.inner.Watches(obj, h, opts...)
	return b
}

// WatchesOwn is like Watches, but the handler is called only for the objects that this member owns, so the member need not cache the whole
// kind. Use it if the handler enqueues only the object itself or its controller owners. It equals Watches if obj or the kind passed to For
// is not in the group.
func (b *Builder) WatchesOwn(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	return b.Watches(obj, ownObjectsHandler{EventHandler: h}, opts...)
}

// An ownObjectsHandler marks the handler of WatchesOwn.
type ownObjectsHandler struct {
	handler.EventHandler
}

// WatchesMetadata works like builder.Builder.WatchesMetadata.
func (b *Builder) WatchesMetadata(obj client.Object, h handler.EventHandler, opts ...builder.WatchesOption) *Builder {
	return b.Watches(obj, h, append(slices.Clip(opts), builder.OnlyMetadata)...)
}

// WatchesRawSource works like builder.Builder.WatchesRawSource. Any source but a source.Kind has to send its events on every member.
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
	b.inner.WithOptions(o)
	return b
}

// WithLogConstructor works like builder.Builder.WithLogConstructor.
func (b *Builder) WithLogConstructor(f func(*reconcile.Request) logr.Logger) *Builder {
	b.inner.WithLogConstructor(f)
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
	built, err := b.inner.Build(r)
	g := groupOf(b.mgr)
	if err != nil || g == nil {
		return built, err
	}
	b.choices.hasElection = g.isOfNewManager || introspect.HasLeaderElection(b.mgr)
	c, err := newManagedController(g, built, &b.choices)
	if err != nil {
		return nil, err
	}
	c.sources = c.inner.Sources()
	if member := g.member(); member != nil {
		if _, err := c.roleIn(member); err != nil {
			return nil, err
		}
	}
	g.rollout.useElection(b.mgr.Elected())
	return built, b.mgr.Add(c)
}
