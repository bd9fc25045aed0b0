package sharded

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/lifetime"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// Keys divide the requests of a controller among the members, using keys that the controller computes. Use Keys if the objects are not
// labelled, or if one member has to reconcile several objects that have no common owner. The controller's kinds must not be in the
// WatchGroup.
//
// Each key has one owner at any time, and writes with the context of Reconcile fail once the member may not write. However, every member
// caches all objects in the standard cache of controller-runtime. That cache may not have the previous owner's last writes yet. If this
// matters, wait for these writes in Takeover.
type Keys struct {
	// Of returns the hash key of a request. All requests with the same key belong to one member.
	Of func(reconcile.Request) string
	// List returns all requests, from the manager's cache. When the member is granted Virtual Nodes, it calls List and enqueues the
	// requests that belong to these Virtual Nodes.
	List func(context.Context) ([]reconcile.Request, error)
	// Takeover, if set, is called before each reconcile, with the epoch in which the member was granted the key. A new epoch means that
	// another member may have owned the key before. The request is requeued until Takeover returns true.
	Takeover func(context.Context, Epoch) (done bool, err error)
	// Lost, if set, is called after the member has lost Virtual Nodes. isLost reports whether a request belongs to one of them. lastEpoch
	// is the latest epoch in which any of them was granted. By the time of the call, the member may own them again, with a later epoch.
	Lost func(ctx context.Context, lastEpoch Epoch, isLost func(reconcile.Request) bool)
}

// An Epoch is an integer that numbers the changes of a WatchGroup's assignment. It only increases.
type Epoch = sharding.Epoch

// takeoverRetryDelay is the delay with which a request is requeued when Takeover returns false.
const takeoverRetryDelay = 50 * time.Millisecond

// ByKey divides the controller's requests by keys. The group's spec.handoff must be Exclusive. The kind passed to For must not be in the
// group.
func (b *Builder) ByKey(keys Keys) *Builder {
	b.choices.keys = &keys
	return b
}

// roleByKeys returns the role of a controller that is called only for the requests whose key this member owns.
func (c *managedController) roleByKeys(member *groupCache) (role, error) {
	if c.choices.onLost != nil {
		return role{}, errors.New("controller by keys: OnLost is for the objects of a kind of the group: use Keys.Lost")
	}
	if handoff := member.caches.Spec.Handoff; handoff != lbv1alpha1.HandoffExclusive {
		return role{}, fmt.Errorf("controller by keys: WatchGroup %s: spec.handoff: %q is not %q, so that a key could have two owners",
			member.caches.Group(), handoff, lbv1alpha1.HandoffExclusive)
	}
	if c.choices.hasFor {
		if k := member.kindOf(c.sources[0].Object); k != nil {
			return role{}, fmt.Errorf("controller of %s: its kind is in WatchGroup %s, which divides it by labels, not by keys",
				k.resource, member.caches.Group())
		}
	}
	return role{sharded: &keyedReconciler{inner: c.reconciler, caches: member.caches, keys: *c.choices.keys}}, nil
}

var _ shardedReconciler = (*keyedReconciler)(nil)

// A keyedReconciler calls the inner reconciler for requests whose key this member owns. It drops all other requests.
type keyedReconciler struct {
	inner     reconcile.Reconciler
	caches    *caches
	keys      Keys
	lifetimes lifetime.Contexts
}

// Reconcile implements reconcile.Reconciler.
func (k *keyedReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	work, err := k.caches.Begin(k.keys.Of(req))
	if err != nil {
		return requeueOrDrop(ctx, err, k.caches.Policy.RetryPeriod)
	}
	j := &job{Work: work, caches: k.caches}
	return j.run(ctx, &k.lifetimes, func(ctx context.Context) (reconcile.Result, error) {
		return k.takeOverAndReconcile(ctx, req, work.Epoch)
	})
}

// followQueue implements shardedReconciler.
func (k *keyedReconciler) followQueue(ctx context.Context, q requestQueue) {
	go k.watchOwnership(ctx, q)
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

// watchOwnership reacts to changes in the member's Virtual Nodes until ctx ends. When the member gains Virtual Nodes, it enqueues their
// requests. When the member loses some, it calls Keys.Lost.
func (k *keyedReconciler) watchOwnership(ctx context.Context, q requestQueue) {
	// Each sharding.Order below is a set of Virtual Nodes that the member serves, with the epoch in which they were granted.
	var servedBefore []sharding.Order        // as of the previous iteration
	var servedAtLastEnqueue []sharding.Order // as of the last time that requests were enqueued successfully
	var retryDelay time.Duration
	for {
		var servedNow []sharding.Order
		changed := k.caches.Look(func(m *sharding.Member) { servedNow = m.Shares() }) // the served Virtual Nodes, grouped by epoch
		k.reportLost(ctx, servedBefore, servedNow)
		servedBefore = servedNow

		gained, _ := subtractByEpoch(servedNow, servedAtLastEnqueue)
		if err := k.enqueueRequestsIn(ctx, q, gained); err != nil {
			k.caches.Log.Error(err, "requests of new shards not listed: trying again")
			retryDelay = membership.Longer(retryDelay)
			if !membership.Sleep(ctx, retryDelay) {
				return
			}
			continue
		}
		servedAtLastEnqueue = servedNow
		retryDelay = 0

		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// reportLost calls Keys.Lost if the member has lost Virtual Nodes. The two slices list the Virtual Nodes that it served before and serves
// now, grouped by the epoch of their grant.
func (k *keyedReconciler) reportLost(ctx context.Context, servedBefore, servedNow []sharding.Order) {
	lost, lastEpoch := subtractByEpoch(servedBefore, servedNow)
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

// subtractByEpoch returns the Virtual Nodes that are in a but not in b. A Virtual Node counts as being in both only if it was granted in
// the same epoch. lastEpoch is the latest epoch in a among the returned Virtual Nodes.
func subtractByEpoch(a, b []sharding.Order) (vns sharding.Set, lastEpoch sharding.Epoch) {
	for _, inA := range a {
		remaining := inA.VNs
		for _, inB := range b {
			if inB.Epoch == inA.Epoch {
				remaining = remaining.Minus(inB.VNs)
			}
		}
		if !remaining.Empty() {
			vns = vns.Union(remaining)
			lastEpoch = max(lastEpoch, inA.Epoch)
		}
	}
	return vns, lastEpoch
}
