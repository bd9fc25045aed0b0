package sharded

import (
	"context"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/drover-sh/drover/internal/sharding"
)

// A relay passes the events of a full cache on to the handler of a complete informer. The handler gets no events from the member's own
// cache, so it gets the changes of each object once, and in their order.
type relay struct {
	full     *fullCache
	listener *listener
}

// startRelay passes events on until ctx ends. The result is done when all existing objects have been passed on.
func startRelay(ctx context.Context, full *fullCache, l *listener) (toolscache.DoneChecker, error) {
	registration, err := full.AddEventHandler(relay{full: full, listener: l})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() {
		_ = full.RemoveEventHandler(registration) // fails only for a registration of another informer
	})
	return registration.HasSyncedChecker(), nil
}

// OnAdd implements toolscache.ResourceEventHandler.
func (r relay) OnAdd(obj any, inInitialList bool) {
	added := obj.(*entry)
	r.passOn(notification{newObj: added.object(), vn: added.vn, version: added.version, inInitialList: inInitialList})
}

// OnUpdate implements toolscache.ResourceEventHandler.
func (r relay) OnUpdate(oldObj, newObj any) {
	updated := newObj.(*entry)
	r.passOn(notification{oldObj: oldObj.(*entry).object(), newObj: updated.object(), vn: updated.vn, version: updated.version})
}

// OnDelete implements toolscache.ResourceEventHandler.
func (r relay) OnDelete(obj any) {
	if tombstone, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		r.passOn(notification{oldObj: tombstone.Obj.(*entry).object(), finalStateUnknown: true})
		return
	}
	deleted := obj.(*entry)
	r.passOn(notification{oldObj: deleted.object(), vn: deleted.vn, version: deleted.version})
}

// passOn queues the call of the handler. First it records the change, so that the reconcile that follows reads nothing older.
func (r relay) passOn(n notification) {
	lw := r.full.listWatch
	lw.kind.caches.DoWork(func(*sharding.Member) {
		if !n.finalStateUnknown {
			lw.sawElsewhere(n.object(), n.vn, n.version)
		}
		if n.newObj == nil {
			delete(r.listener.relayed, storeKeyOf(n.oldObj))
		} else {
			r.listener.relayed[storeKeyOf(n.newObj)] = n.newObj
		}
		r.listener.add(n)
	})
}

// repeatForTakeover calls the handlers of complete informers again for the objects that the member takes over, because the member has
// dropped their earlier requests. A handler gets each object in the state that it already knows. The caller holds the member's lock.
func (n *notifier) repeatForTakeover(takenOver []notification) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.listeners {
		if !l.informer.isComplete() {
			continue
		}
		var repeated []notification
		for _, own := range takenOver {
			if known := l.relayed[storeKeyOf(own.newObj)]; known != nil {
				repeated = append(repeated, notification{newObj: known, inInitialList: own.inInitialList})
			}
		}
		l.add(repeated...)
	}
}
