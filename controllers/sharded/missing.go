package sharded

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// claimIfMissing makes this member reconcile a request for an object that does not exist, if it owns the Virtual Node of the object's name.
// A handler may enqueue such a request so that the reconciler creates the object. No cache has it, so all members would drop it otherwise.
// The error is ErrBlocked if it is too early to decide.
func (g *guardedReconciler) claimIfMissing(ctx context.Context, key client.ObjectKey) error {
	k := g.kind
	if !k.covers(key.Namespace) {
		return nil
	}
	vn := k.caches.VirtualNodeOf(sharding.ObjectRef{Group: k.gvk.Group, Kind: k.gvk.Kind, Namespace: key.Namespace, Name: key.Name}.Key())
	var known, served, mayServeSoon bool
	k.caches.Look(func(m *sharding.Member) {
		_, _, known = k.locate(key)
		served = m.Served().Has(vn)
		mayServeSoon = m.Owned().Has(vn) || m.Served().Empty()
	})
	switch {
	case known:
		return nil
	case served:
		return g.claimIfNotFound(ctx, key, vn)
	case mayServeSoon:
		return ErrBlocked
	default:
		return nil
	}
}

// claimIfNotFound treats an object as deleted in vn if the API server does not have it.
func (g *guardedReconciler) claimIfNotFound(ctx context.Context, key client.ObjectKey, vn sharding.VirtualNode) error {
	k := g.kind
	exists, err := g.reader.exists(ctx, k, key)
	if err != nil || exists {
		return err
	}
	k.caches.DoWork(func(*sharding.Member) {
		if _, _, known := k.locate(key); !known {
			k.store.recentlyDeleted.Set(storeKey(key), vn, deletedTTL)
		}
	})
	return nil
}
