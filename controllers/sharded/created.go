package sharded

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// A program may list the children of an object, and create one if none exists. It then calls Get until that finds the child, to learn when its
// lists have the child, too. So Get must not ask the API server for such a child: it answers NotFound until a cache has it, as with one replica.

// A creation is an object that this member has created, and that the program has not seen in a read or an event yet.
type creation struct {
	vn      sharding.VirtualNode
	version sharding.Version
}

// expectCreated records that the member has created an object in vn, which may be noVirtualNode.
func (k *kind) expectCreated(obj client.Object, vn sharding.VirtualNode) {
	k.caches.DoWork(func(m *sharding.Member) {
		created := creation{vn: vn, version: versionOf(obj)}
		if k.listWatchOf(obj).lacks(m, created) {
			k.store.recentlyCreated.Set(storeKeyOf(obj), created, createdTTL)
		}
	})
}

// isOnItsWayIntoCache reports whether the member has created an object that its lists still lack. The caller holds the member's lock.
func (k *kind) isOnItsWayIntoCache(m *sharding.Member, key client.ObjectKey) bool {
	created, wasCreated := k.store.recentlyCreated.Get(storeKey(key))
	return wasCreated && k.listWatchIn(key.Namespace).lacks(m, created.(creation))
}

// lacks reports whether the cache from which lists take a new object has not got it yet. The caller holds the member's lock.
func (lw *listWatch) lacks(m *sharding.Member, created creation) bool {
	if created.vn != noVirtualNode && m.Held().Has(created.vn) {
		return lw.isBehind(m, created.version)
	}
	full := lw.fullCaches.anyFilled()
	return full != nil && !full.hasReached(created.version)
}
