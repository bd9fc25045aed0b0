package sharded

import (
	"context"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
)

// Keys divide the requests of a controller among the members by keys that the controller computes. Use them for
// objects that are not labelled, and for requests that one member has to reconcile although their objects have no
// common owner. The kinds are not in the WatchGroup.
//
// Each key has one owner at any time, and writes with the context of Reconcile fail once the member may not write.
// But every member caches all objects in the stock cache, which may not have the last writes of the previous owner
// yet. If that matters, wait for them in Takeover.
type Keys struct {
	// Of returns the hash key of a request. One member owns all requests of a key.
	Of func(reconcile.Request) string
	// List returns all requests, from the manager's cache. After a grant, the requests of its Virtual Nodes are
	// enqueued.
	List func(context.Context) ([]reconcile.Request, error)
	// Takeover, if set, is called before each reconcile, with the epoch of the key's grant. After a new epoch, the
	// previous owner may have been another member. While Takeover returns false, the request is requeued.
	Takeover func(context.Context, sharding.Epoch) (done bool, err error)
	// Lost, if set, is called after the member has lost Virtual Nodes. lost reports whether a request is in one of
	// them. Their grants are of the epoch last or earlier; the member may own them again with a later epoch.
	Lost func(ctx context.Context, last sharding.Epoch, lost func(reconcile.Request) bool)
}

// takeoverRetry is the requeue delay while Takeover returns false.
const takeoverRetry = 50 * time.Millisecond

// ByKey divides the controller's requests by keys. The kinds of For, Owns and Watches must not be in the group, and
// the group's handoff must be Exclusive.
func (b *Builder) ByKey(keys Keys) *Builder {
	b.keys = &keys
	return b
}

// buildByKey returns the reconciler of a controller by keys.
func (b *Builder) buildByKey(c *groupCache, r reconcile.Reconciler) (reconcile.Reconciler, error) {
	if handoff := c.caches.Spec.Handoff; handoff != lbv1alpha1.HandoffExclusive {
		return nil, fmt.Errorf("controller by keys: WatchGroup %s: spec.handoff: %q is not %q, so that a key could have two owners",
			c.caches.Group(), handoff, lbv1alpha1.HandoffExclusive)
	}
	if b.root != nil {
		if k, err := c.kindOf(b.root); err != nil {
			return nil, err
		} else if k != nil {
			return nil, fmt.Errorf("controller of %s: its kind is in WatchGroup %s, which divides it by labels, not by keys",
				k.resource, c.caches.Group())
		}
	}
	if err := b.checkWatches(c); err != nil {
		return nil, err
	}
	keyed := &keyedReconciler{inner: r, caches: c.caches, keys: *b.keys}
	b.inner.WatchesRawSource(source.Func(func(ctx context.Context, q requestQueue) error {
		go keyed.follow(ctx, q)
		return nil
	}))
	return keyed, nil
}

var _ reconcile.Reconciler = (*keyedReconciler)(nil)

// A keyedReconciler calls the reconciler for requests whose key this member owns, and drops all others.
type keyedReconciler struct {
	inner  reconcile.Reconciler
	caches *caches
	keys   Keys
}

// Reconcile implements reconcile.Reconciler.
func (k *keyedReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	w, err := k.caches.Begin(k.keys.Of(req))
	if err != nil {
		return refuse(ctx, err, k.caches.Policy.RetryPeriod)
	}
	return (&job{Work: w, caches: k.caches}).run(ctx, func(ctx context.Context) (reconcile.Result, error) {
		if k.keys.Takeover != nil {
			done, err := k.keys.Takeover(ctx, w.Epoch)
			if err != nil {
				return reconcile.Result{}, fmt.Errorf("taking over: %w", err)
			}
			if !done {
				return reconcile.Result{RequeueAfter: takeoverRetry}, nil
			}
		}
		return k.inner.Reconcile(ctx, req)
	})
}

// follow enqueues the requests of new Virtual Nodes, and calls Lost for those that the member has lost, until ctx
// ends.
func (k *keyedReconciler) follow(ctx context.Context, q requestQueue) {
	var before, listed []sharding.Order // the shares of the last iteration, and those whose requests are enqueued
	delay := time.Duration(0)
	for {
		var now []sharding.Order
		changed := k.caches.Look(func(m *sharding.Member) { now = m.Shares() })
		if lost, last := newIn(now, before); !lost.Empty() && k.keys.Lost != nil {
			k.keys.Lost(ctx, last, func(req reconcile.Request) bool { return lost.Has(k.virtualNode(req)) })
		}
		before = now
		gained, _ := newIn(listed, now)
		if err := k.enqueue(ctx, q, gained); err != nil {
			k.caches.Log.Error(err, "requests of new Virtual Nodes not listed: trying again")
			delay = membership.Longer(delay)
			if !membership.Sleep(ctx, delay) {
				return
			}
			continue
		}
		listed = now
		delay = 0
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (k *keyedReconciler) virtualNode(req reconcile.Request) sharding.VirtualNode {
	return k.caches.VirtualNodeOf(k.keys.Of(req))
}

func (k *keyedReconciler) enqueue(ctx context.Context, q requestQueue, vns sharding.Set) error {
	if vns.Empty() {
		return nil
	}
	list, err := k.keys.List(ctx)
	for _, req := range list {
		if vns.Has(k.virtualNode(req)) {
			q.Add(req)
		}
	}
	return err
}

// newIn returns the Virtual Nodes that are in b but not in a, or in a with another epoch, and the last epoch of these
// in b.
func newIn(a, b []sharding.Order) (vns sharding.Set, last sharding.Epoch) {
	for _, share := range b {
		rest := share.VNs
		for _, other := range a {
			if other.Epoch == share.Epoch {
				rest = rest.Minus(other.VNs)
			}
		}
		if !rest.Empty() {
			vns = vns.Union(rest)
			last = max(last, share.Epoch)
		}
	}
	return vns, last
}
