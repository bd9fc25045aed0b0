package sharded

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/lifetime"
)

var _ shardedReconciler = (*guardedReconciler)(nil)

// A guardedReconciler calls the inner reconciler for objects that this member owns. It drops the requests for all other objects, because
// the members that own these objects have the same requests.
type guardedReconciler struct {
	inner     reconcile.Reconciler
	kind      *kind
	reader    *reader
	progress  queueProgress
	lifetimes lifetime.Contexts
	// losses is nil unless the controller has Builder.OnLost.
	losses *lossReporter
}

// newGuardedReconciler returns the reconciler for a controller of kind k. onLost may be nil.
func newGuardedReconciler(inner reconcile.Reconciler, k *kind, r *reader, onLost func(context.Context, reconcile.Request)) *guardedReconciler {
	guarded := &guardedReconciler{inner: inner, kind: k, reader: r}
	guarded.progress.runningReconciles = make(map[int]int)
	if onLost != nil {
		guarded.losses = newLossReporter(k, onLost)
	}
	return guarded
}

// followQueue implements shardedReconciler.
func (g *guardedReconciler) followQueue(ctx context.Context, q requestQueue) {
	g.kind.caches.trackProgress(&g.progress, g.kind, q)
	g.losses.start(ctx, q)
}

// Reconcile implements reconcile.Reconciler.
func (g *guardedReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if req == markerRequest {
		g.kind.caches.recordMarkerDequeued(&g.progress)
		return reconcile.Result{}, nil
	}
	key := req.NamespacedName
	if !g.kind.namespaced {
		key.Namespace = ""
	}
	g.losses.reportIfLost(ctx, key)
	err := g.claimIfMissing(ctx, key)
	if errors.Is(err, ErrBlocked) {
		return reconcile.Result{RequeueAfter: g.kind.caches.Policy.RetryPeriod}, nil
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	unowned, err := g.isUnownedParent(ctx, key)
	if err != nil || unowned {
		return reconcile.Result{}, err
	}
	reconcileRequest := func(ctx context.Context) (reconcile.Result, error) { return g.inner.Reconcile(ctx, req) }
	for {
		j, exists, err := g.beginJob(key)
		if err != nil {
			return requeueOrDrop(ctx, err, g.kind.caches.Policy.RetryPeriod)
		}
		result, err := j.run(ctx, &g.lifetimes, reconcileRequest)
		if !exists && err == nil && result.IsZero() && !j.wasInterrupted() {
			g.losses.forget(key) // the reconciler has handled the deletion
		} else if !exists {
			g.losses.reportIfLost(ctx, key) // another member may own a new object with this name
		}
		// If adopting a child failed with a conflict, retry immediately. Otherwise another parent could adopt the child while the request
		// waits in the queue.
		if !j.mustRepeat.Load() {
			return result, err
		}
	}
}

// isUnownedParent reports whether the member has children of an object in its cache, but may not work on the object itself.
//
// Children are usually in their parent's Virtual Node, with two exceptions. A newly adopted child stays in its old Virtual Node until it is
// transferred. And when a parent is transferred, its children arrive first.
func (g *guardedReconciler) isUnownedParent(ctx context.Context, key client.ObjectKey) (bool, error) {
	c := g.kind.caches
	knownOnlyByChildren := false
	c.Look(func(*sharding.Member) { knownOnlyByChildren = g.kind.isKnownOnlyByChildren(key) })
	if !knownOnlyByChildren || c.transfers == nil {
		return false, nil
	}
	parent, err := c.transfers.readLive(ctx, g.kind, key)
	if err != nil || parent == nil {
		return false, err
	}
	return parent.inTransit() || !c.ownsOrIsDraining(parent.vn), nil
}

// beginJob begins the reconcile of an object. It returns an error if the member may not reconcile the object now. exists is false if the
// object is not in the cache.
func (g *guardedReconciler) beginJob(key client.ObjectKey) (j *job, exists bool, err error) {
	g.kind.caches.DoWork(func(*sharding.Member) {
		j, err = g.beginJobLocked(key)
		_, exists = g.kind.store.get(storeKey(key))
	})
	return j, exists, err
}

// beginJobLocked does the work of beginJob. The caller holds the member's lock.
func (g *guardedReconciler) beginJobLocked(key client.ObjectKey) (*job, error) {
	k := g.kind
	_, vn, found := k.locate(key)
	if !found {
		return nil, ErrNotOwned
	}
	if k.store.inTransit(storeKey(key)) {
		return nil, errInTransit
	}
	work, err := k.caches.BeginIn(vn)
	if err != nil {
		return nil, err
	}
	j := &job{Work: work, caches: k.caches, kind: k, key: storeKey(key), progress: &g.progress, markersAtStart: g.progress.markersDequeued}
	j.resource = k.resourceIn(key.Namespace)
	g.losses.remember(key, j)
	g.progress.runningReconciles[j.markersAtStart]++
	k.holdsByKey.add(j.key)
	if _, wasDeleted := k.store.recentlyDeleted.Get(j.key); wasDeleted {
		k.store.recentlyDeleted.Set(j.key, vn, deletedTTL) // keep remembering the Virtual Node, because the request may be retried
	}
	k.caches.Record(history.Record{Kind: history.Started, Resource: j.resource, Object: j.key, VN: vn})
	return j, nil
}

// requeueOrDrop returns the result for a request whose reconcile could not begin because of err.
func requeueOrDrop(ctx context.Context, err error, retryDelay time.Duration) (reconcile.Result, error) {
	if errors.Is(err, ErrFenced) || errors.Is(err, errInTransit) {
		// Retry, because the member may be able to reconcile the object later: it may be about to renew its Lease for the first time, or
		// the transfer may be cancelled. If the object goes to another member, a later attempt drops the request.
		return reconcile.Result{RequeueAfter: retryDelay}, nil
	}
	ctrllog.FromContext(ctx).V(1).Info("request dropped", "reason", err.Error())
	return reconcile.Result{}, nil
}
