package sharded

import (
	"context"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

// A relay passes the events of a full cache on to the handler of a complete informer. It leaves out the events of objects that the member
// serves. The handler gets these from the member's own cache, so that a reconcile finds the change there. Each change reaches the handler
// once. Only while an object changes its owner, a change may reach it twice.
type relay struct {
	full     *fullCache
	listener *listener
	// awaited has the events that were left out, and that the member's own cache has not reached yet, the oldest first. If the member loses
	// their Virtual Node, they are passed on after all. The member's lock guards it.
	awaited []notification
	// awaitedKeys has the keys of their objects.
	awaitedKeys map[string]bool
}

// startRelay passes events on until ctx ends. The result is done when all existing objects have been passed on.
func startRelay(ctx context.Context, full *fullCache, l *listener) (toolscache.DoneChecker, error) {
	r := &relay{full: full, listener: l, awaitedKeys: make(map[string]bool)}
	registration, err := full.AddEventHandler(r)
	if err != nil {
		return nil, err
	}
	go func() {
		r.followHandoffs(ctx)
		_ = full.RemoveEventHandler(registration) // fails only for a registration of another informer
	}()
	return registration.HasSyncedChecker(), nil
}

// OnAdd implements toolscache.ResourceEventHandler.
func (r *relay) OnAdd(obj any, inInitialList bool) {
	added := obj.(client.Object)
	r.handle(notification{newObj: added, version: versionOf(added), inInitialList: inInitialList})
}

// OnUpdate implements toolscache.ResourceEventHandler.
func (r *relay) OnUpdate(oldObj, newObj any) {
	updated := newObj.(client.Object)
	r.handle(notification{oldObj: oldObj.(client.Object), newObj: updated, version: versionOf(updated)})
}

// OnDelete implements toolscache.ResourceEventHandler.
func (r *relay) OnDelete(obj any) {
	if tombstone, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		r.handle(notification{oldObj: tombstone.Obj.(client.Object), version: r.full.version(), finalStateUnknown: true})
		return
	}
	deleted := obj.(client.Object)
	r.handle(notification{oldObj: deleted, version: versionOf(deleted)})
}

func (r *relay) handle(n notification) {
	lw := r.full.listWatch
	lw.kind.caches.DoWork(func(m *sharding.Member) {
		if !n.finalStateUnknown {
			lw.sawChange(n.version)
		}
		if !r.ownCacheReports(m, n) {
			if r.awaitedKeys[storeKeyOf(n.object())] {
				r.passOnAwaited(m) // keep the order of the object's events
			}
			r.listener.add(n)
		} else if lw.isBehind(m, n.version) {
			r.awaited = append(r.awaited, n)
			r.awaitedKeys[storeKeyOf(n.object())] = true
		}
	})
}

// ownCacheReports reports whether the member's own cache calls the handler for a change, as long as the member keeps its Virtual Nodes.
// The caller holds the member's lock.
func (r *relay) ownCacheReports(m *sharding.Member, n notification) bool {
	lw := r.full.listWatch
	for _, state := range []client.Object{n.oldObj, n.newObj} {
		if state != nil && !lw.kind.caches.isInAny(state, m.Served()) {
			return false
		}
	}
	return n.inInitialList || isOlder(lw.skippedUpTo, n.version)
}

// passOnAwaited passes on the awaited events that the member's own cache will not report any more, and forgets those that it has reported.
// The caller holds the member's lock.
func (r *relay) passOnAwaited(m *sharding.Member) {
	var remaining []notification
	clear(r.awaitedKeys)
	for _, n := range r.awaited {
		if !r.ownCacheReports(m, n) {
			r.listener.add(n)
		} else if r.full.listWatch.isBehind(m, n.version) {
			remaining = append(remaining, n)
			r.awaitedKeys[storeKeyOf(n.object())] = true
		}
	}
	r.awaited = remaining
}

// followHandoffs calls passOnAwaited after each change of the member, until ctx ends.
func (r *relay) followHandoffs(ctx context.Context) {
	for {
		// The read lock is enough: handle takes the write lock, and no other goroutine uses r.awaited.
		changed := r.full.listWatch.kind.caches.Look(r.passOnAwaited)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
