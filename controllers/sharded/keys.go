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

// Keys divide the requests of a controller among the members, by keys that the controller computes. Use Keys if the objects are not
// labelled, or if one member has to reconcile several requests whose objects have no common owner. The controller's kinds must not be
// in the WatchGroup.
//
// Each key has one owner at any time, and writes with the context of Reconcile fail once the member may not write. But every member
// caches all objects in the standard cache of controller-runtime, which may not have the last writes of the previous owner yet.
// If that matters, wait for these writes in Takeover.
type Keys struct {
	// Of returns the hash key of a request. All requests with the same key belong to one member.
	Of func(reconcile.Request) string
	// List returns all requests, from the manager's cache. When the member is granted Virtual Nodes, it calls List and enqueues the
	// requests that belong to these Virtual Nodes.
	List func(context.Context) ([]reconcile.Request, error)
	// Takeover, if set, is called before each reconcile. It gets the epoch in which the member was granted the key. If that epoch is
	// new, another member may have owned the key before. As long as Takeover returns false, the request is requeued.
	Takeover func(context.Context, sharding.Epoch) (done bool, err error)
	// Lost, if set, is called after the member has lost Virtual Nodes. The function lost reports whether a request belongs to one of
	// these Virtual Nodes. last is the latest epoch in which any of them was granted. The member may already own them again, with a
	// later epoch.
	Lost func(ctx context.Context, last sharding.Epoch, lost func(reconcile.Request) bool)
}

// takeoverRetryDelay is the delay with which a request is requeued when Takeover returns false.
const takeoverRetryDelay = 50 * time.Millisecond

// ByKey divides the controller's requests by keys. The kinds passed to For, Owns and Watches must not be in the group, and the group's
// spec.handoff must be Exclusive.
func (b *Builder) ByKey(keys Keys) *Builder {
	b.keys = &keys
	return b
}

// wrapByKey returns a reconciler that calls r only for the requests whose key this member owns.
func (b *Builder) wrapByKey(c *groupCache, r reconcile.Reconciler) (reconcile.Reconciler, error) {
	if handoff := c.caches.Spec.Handoff; handoff != lbv1alpha1.HandoffExclusive {
		return nil, fmt.Errorf("controller by keys: WatchGroup %s: spec.handoff: %q is not %q, so that a key could have two owners",
			c.caches.Group(), handoff, lbv1alpha1.HandoffExclusive)
	}
	if b.forObject != nil {
		k, err := c.kindOf(b.forObject)
		if err != nil {
			return nil, err
		}
		if k != nil {
			return nil, fmt.Errorf("controller of %s: its kind is in WatchGroup %s, which divides it by labels, not by keys",
				k.resource, c.caches.Group())
		}
	}
	if err := b.checkNoGroupKindWatched(c); err != nil {
		return nil, err
	}
	keyed := &keyedReconciler{inner: r, caches: c.caches, keys: *b.keys}
	b.inner.WatchesRawSource(source.Func(func(ctx context.Context, q requestQueue) error {
		go keyed.watchOwnership(ctx, q)
		return nil
	}))
	return keyed, nil
}

var _ reconcile.Reconciler = (*keyedReconciler)(nil)

// A keyedReconciler calls the inner reconciler for requests whose key this member owns. It drops all other requests.
type keyedReconciler struct {
	inner  reconcile.Reconciler
	caches *caches
	keys   Keys
}

// Reconcile implements reconcile.Reconciler.
func (k *keyedReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	work, err := k.caches.Begin(k.keys.Of(req))
	if err != nil {
		return requeueOrDrop(ctx, err, k.caches.Policy.RetryPeriod)
	}
	j := &job{Work: work, caches: k.caches}
	return j.run(ctx, func(ctx context.Context) (reconcile.Result, error) {
		return k.takeOverAndReconcile(ctx, req, work.Epoch)
	})
}

// takeOverAndReconcile calls Keys.Takeover, and then the inner reconciler. It requeues the request if the takeover is not done.
func (k *keyedReconciler) takeOverAndReconcile(ctx context.Context, req reconcile.Request, epoch sharding.Epoch) (reconcile.Result, error) {
	if k.keys.Takeover != nil {
		done, err := k.keys.Takeover(ctx, epoch)
		if err != nil {
			return reconcile.Result{}, fmt.Errorf("taking over: %w", err)
		}
		if !done {
			return reconcile.Result{RequeueAfter: takeoverRetryDelay}, nil
		}
	}
	return k.inner.Reconcile(ctx, req)
}

// watchOwnership follows the Virtual Nodes that the member serves, until ctx ends. It enqueues the requests of the Virtual Nodes that
// the member gains, and calls Keys.Lost for the Virtual Nodes that the member loses.
func (k *keyedReconciler) watchOwnership(ctx context.Context, q requestQueue) {
	var previous []sharding.Order // what the member served in the last iteration
	var enqueued []sharding.Order // what the member served when it last enqueued requests successfully
	var retryDelay time.Duration
	for {
		var current []sharding.Order
		changed := k.caches.Look(func(m *sharding.Member) { current = m.Shares() })
		k.reportLost(ctx, previous, current)
		previous = current

		gained, _ := subtractShares(current, enqueued)
		if err := k.enqueueRequestsIn(ctx, q, gained); err != nil {
			k.caches.Log.Error(err, "requests of new Virtual Nodes not listed: trying again")
			retryDelay = membership.Longer(retryDelay)
			if !membership.Sleep(ctx, retryDelay) {
				return
			}
			continue
		}
		enqueued = current
		retryDelay = 0

		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// reportLost calls Keys.Lost if the member has lost Virtual Nodes between the previous and the current shares.
func (k *keyedReconciler) reportLost(ctx context.Context, previous, current []sharding.Order) {
	lost, lastEpoch := subtractShares(previous, current)
	if lost.Empty() || k.keys.Lost == nil {
		return
	}
	isLost := func(req reconcile.Request) bool { return lost.Has(k.virtualNodeOf(req)) }
	k.keys.Lost(ctx, lastEpoch, isLost)
}

func (k *keyedReconciler) virtualNodeOf(req reconcile.Request) sharding.VirtualNode {
	return k.caches.VirtualNodeOf(k.keys.Of(req))
}

// enqueueRequestsIn calls Keys.List, and enqueues the requests that belong to vns.
func (k *keyedReconciler) enqueueRequestsIn(ctx context.Context, q requestQueue, vns sharding.Set) error {
	if vns.Empty() {
		return nil
	}
	requests, err := k.keys.List(ctx)
	for _, req := range requests {
		if vns.Has(k.virtualNodeOf(req)) {
			q.Add(req)
		}
	}
	return err
}

// subtractShares returns the Virtual Nodes that are in shares, but are not in others with the same epoch. lastEpoch is the latest epoch
// that the returned Virtual Nodes have in shares.
func subtractShares(shares, others []sharding.Order) (vns sharding.Set, lastEpoch sharding.Epoch) {
	for _, share := range shares {
		remaining := share.VNs
		for _, other := range others {
			if other.Epoch == share.Epoch {
				remaining = remaining.Minus(other.VNs)
			}
		}
		if !remaining.Empty() {
			vns = vns.Union(remaining)
			lastEpoch = max(lastEpoch, share.Epoch)
		}
	}
	return vns, lastEpoch
}
