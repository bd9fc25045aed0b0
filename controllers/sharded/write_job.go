package sharded

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// jobForWrite returns the job in which a write is sent, and a function to call after the write. Usually it returns j, the job of the
// current reconcile. If the member owns obj in a different Virtual Node, it starts a new job there, so that the next owner of obj sees
// the write. It fails only if there is no reconcile, and the member does not own obj.
func (g *guard) jobForWrite(ctx context.Context, j *job, k *kind, obj client.Object, w write) (writeJob *job, done func(), err error) {
	if k == nil {
		return j, func() {}, nil
	}
	vn, known := g.virtualNodeOfWrite(k, obj, w)
	if j != nil && (!known || vn == j.Ticket.VN) {
		return j, func() {}, nil
	}
	if !known {
		if vn, err = g.askForVirtualNode(ctx, k, obj, w); err != nil {
			return nil, nil, err
		}
	}
	g.caches.DoWork(func(*sharding.Member) { writeJob, err = g.caches.beginWriteJob(vn) })
	switch {
	case err == nil:
		return writeJob, writeJob.end, nil
	case j != nil:
		return j, func() {}, nil
	default:
		return nil, nil, err
	}
}

// virtualNodeOfWrite returns w.vn if it is set, and otherwise the Virtual Node of the written object, as far as the member knows it.
func (g *guard) virtualNodeOfWrite(k *kind, obj client.Object, w write) (vn sharding.VirtualNode, known bool) {
	if w.hasVN || w.isDeleteAllOf {
		return w.vn, w.hasVN
	}
	// The label in a copy of an existing object may be outdated.
	if usesLabels := g.caches.transfers != nil; usesLabels && !w.isCreate {
		return g.cachedVirtualNodeOf(k, obj)
	}
	if vn, err := g.caches.mapping.virtualNodeOf(obj); err == nil {
		return vn, true
	}
	if parentKind, parentKey := g.caches.parentOf(obj); parentKind != nil {
		g.caches.Look(func(*sharding.Member) { vn, known = parentKind.store.vnByKey[storeKey(parentKey)] })
	}
	return vn, known
}

// askForVirtualNode reads the Virtual Node of an object that is not cached from the API server, if the write depends on it.
func (g *guard) askForVirtualNode(ctx context.Context, k *kind, obj client.Object, w write) (sharding.VirtualNode, error) {
	writesExistingObject := !w.isCreate && !w.isDeleteAllOf
	if t := g.caches.transfers; t != nil && !g.mayWriteUnowned(ctx) && writesExistingObject {
		current, err := t.readLive(ctx, k, client.ObjectKeyFromObject(obj))
		if err != nil {
			return noVirtualNode, err
		}
		if current != nil {
			return current.vn, nil
		}
	}
	return noVirtualNode, fmt.Errorf("a write of a kind of the group needs the context of Reconcile, or an object of this member: %w", ErrNotOwned)
}
