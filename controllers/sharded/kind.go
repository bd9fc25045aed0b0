package sharded

import (
	"iter"
	"sync"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A kind is one resource of the group, with its cached objects and its event handlers.
type kind struct {
	resource   sharding.Resource
	gvk        schema.GroupVersionKind
	namespaced bool
	// hasOwnTransform is true if cache.Options.ByObject has a transform for the kind. Unlike a default one, it may expect a Go type.
	hasOwnTransform bool
	// optIn says which objects of the kind take part in the group.
	optIn     lbv1alpha1.OptInPolicy
	newList   func() client.ObjectList
	newObject func() client.Object

	caches *caches
	// listWatches has one element for each namespace if the cache is limited to namespaces, and otherwise one for all of them.
	listWatches []*listWatch
	store       *store
	notifier    *notifier
	// metadataIndexes has, as its keys, the names of the indexes for which IndexField has got only metadata.
	metadataIndexes sync.Map
	// fetchLimiter limits the requests that lists send in place of a cache of the whole kind: see list_index.go.
	fetchLimiter *rate.Limiter

	// The member's lock guards the fields below.

	// holdsByKey counts the reconciles and writes that are using each object. An object in use is not transferred: see hold.go.
	holdsByKey holdCounts[string]
	// holdsByVN counts the running DeleteAllOf requests in each Virtual Node. They delay the transfer of all objects of this kind there.
	holdsByVN holdCounts[sharding.VirtualNode]
}

// put adds obj to the cache or updates it there. It calls the event handlers if the member serves vn. It does nothing if the cache
// already has this version of the object, or a newer version.
func (k *kind) put(m *sharding.Member, vn sharding.VirtualNode, obj client.Object) {
	version := versionOf(obj)
	old, wasCached := k.store.get(storeKeyOf(obj))
	if wasCached && !isOlder(versionOf(old), version) {
		return
	}
	changedVirtualNode := wasCached && !k.store.hasIn(vn, storeKeyOf(obj))
	if changedVirtualNode {
		k.caches.transfers.enqueueChildren(k, storeKeyOf(obj))
		k.caches.checkForLoss(k, storeKeyOf(obj))
	}
	hasTransferRequest := transferRequestOf(obj) != "" // read before the transform, which may remove annotations
	obj = k.listWatchOf(obj).sharedOrPrepared(obj)
	k.store.put(obj, vn)
	k.listWatchOf(obj).sawChange(version)
	if hasTransferRequest && k.caches.transfers != nil {
		k.store.transferStages[storeKeyOf(obj)] = transferRequested
	}
	if obj.GetDeletionTimestamp() != nil {
		m.Deleted(k.listWatchOf(obj).resource, storeKeyOf(obj), version)
	}
	if m.Served().Has(vn) {
		k.notify(notification{oldObj: old, newObj: obj, vn: vn, version: version})
		k.caches.transfers.enqueueIfNeeded(k, obj, vn)
	}
}

// remove removes a deleted object from the cache, and calls the event handlers if the member serves the object. It takes the last state of
// the object and the resourceVersion of the deletion. If the watch missed the deletion, finalStateUnknown is true, and the resourceVersion
// comes from the list in which the object was missing.
func (k *kind) remove(m *sharding.Member, obj client.Object, version sharding.Version, finalStateUnknown bool) {
	old, wasCached := k.store.get(storeKeyOf(obj))
	if !wasCached || !isOlder(versionOf(old), version) {
		return
	}
	vn := k.store.vnByKey[storeKeyOf(old)]
	m.Deleted(k.listWatchOf(old).resource, storeKeyOf(obj), version)
	if !finalStateUnknown {
		k.listWatchOf(old).sawChange(version)
	}
	if k.mayHaveBeenTransferred(m, storeKeyOf(old), vn) {
		k.removeTransferred(old, vn)
		return
	}
	k.store.removeDeleted(old, vn)
	if m.Served().Has(vn) {
		k.notify(notification{oldObj: obj, vn: vn, version: version, finalStateUnknown: finalStateUnknown})
	}
}

// replace replaces the cached objects in vns with the result of a list request of lw.
func (k *kind) replace(m *sharding.Member, lw *listWatch, vns sharding.Set, listed []client.Object, listVersion sharding.Version) {
	listedKeys := make(map[string]bool, len(listed))
	for _, obj := range listed {
		vn, err := k.caches.mapping.virtualNodeOf(obj)
		if err == nil && vns.Has(vn) {
			listedKeys[storeKeyOf(obj)] = true
			k.put(m, vn, obj)
		}
	}
	const finalStateUnknown = true
	for _, cached := range k.store.objectsIn(vns) {
		if lw.covers(cached.GetNamespace()) && !listedKeys[storeKeyOf(cached)] {
			k.remove(m, cached, listVersion, finalStateUnknown)
		}
	}
}

// mayHaveBeenTransferred reports whether an object that the watch reports as deleted may instead have moved to another Virtual Node.
// A watch reports both cases in the same way.
func (k *kind) mayHaveBeenTransferred(m *sharding.Member, key string, vn sharding.VirtualNode) bool {
	if m.Held().Has(vn) {
		return k.store.transferStages[key] == relabelStarted // no other member relabels objects in this member's Virtual Nodes
	}
	return k.store.inTransit(key)
}

// removeIfTransferredTo removes an object from the cache if a watch event shows that it was transferred to vn. That is the case if the
// cache has an older version of the object in a different Virtual Node. Such events arrive because a watch can select more Virtual Nodes
// than the member caches.
func (k *kind) removeIfTransferredTo(vn sharding.VirtualNode, obj client.Object) {
	old, wasCached := k.store.get(storeKeyOf(obj))
	if !wasCached || old.GetUID() != obj.GetUID() {
		return
	}
	if !isOlder(versionOf(old), versionOf(obj)) {
		return
	}
	if oldVN := k.store.vnByKey[storeKeyOf(old)]; oldVN != vn {
		k.removeTransferred(old, oldVN)
	}
}

// removeTransferred removes an object from the cache after its transfer out of vn. It also queues the object's children, which may need to
// be transferred too.
func (k *kind) removeTransferred(obj client.Object, vn sharding.VirtualNode) {
	k.store.remove(obj, vn)
	k.caches.checkForLoss(k, storeKeyOf(obj))
	k.caches.transfers.enqueueChildren(k, storeKeyOf(obj))
}

// notify queues the notifications for the kind's event handlers, and reports each one to Options.Record.
func (k *kind) notify(notifications ...notification) {
	k.notifier.notify(notifications)
	if !k.caches.Recording() {
		return
	}
	for _, n := range notifications {
		obj := n.object()
		k.caches.Record(history.Record{Kind: history.Delivered, Resource: k.listWatchOf(obj).resource, Object: storeKeyOf(obj), VN: n.vn, Version: n.version})
	}
}

// wasHandled reports whether the previous owner is known to have handled the last change to obj. Only such objects may be queued at low
// priority, which controllers do for objects that are marked as part of an initial list.
func (k *kind) wasHandled(obj client.Object) bool {
	handled := k.listWatchOf(obj).handledByAll
	return handled != "" && !isOlder(handled, versionOf(obj))
}

// locate finds the Virtual Node of the object with this key, without asking the API server. It also returns the object if it is cached. It
// tries these sources in order:
//
//  1. the cached object
//  2. the key, if the group shards by namespace
//  3. the Virtual Node that the object had before it was deleted
//  4. the object's cached children, which are in the same Virtual Node
func (k *kind) locate(key client.ObjectKey) (cached client.Object, vn sharding.VirtualNode, found bool) {
	if !k.covers(key.Namespace) {
		return nil, 0, false
	}
	name := storeKey(key)
	if obj, ok := k.store.get(name); ok {
		return obj, k.store.vnByKey[name], true
	}
	if vn, ok := k.caches.mapping.virtualNodeOfKey(key); ok {
		return nil, vn, true
	}
	if vn, ok := k.store.recentlyDeleted.Get(name); ok {
		return nil, vn.(sharding.VirtualNode), true
	}
	for childKind, child := range k.cachedChildren(name) {
		return nil, childKind.store.vnByKey[storeKeyOf(child)], true
	}
	return nil, 0, false
}

// isKnownOnlyByChildren reports whether the cache has children of an object, but has not seen the object itself.
func (k *kind) isKnownOnlyByChildren(key client.ObjectKey) bool {
	cached, _, found := k.locate(key)
	if cached != nil || !found {
		return false
	}
	_, wasDeleted := k.store.recentlyDeleted.Get(storeKey(key))
	return !wasDeleted
}

// cachedChildren iterates over the cached children of the object with the given key, and yields each child with its kind. A child is an
// object that names this object as its controller owner.
func (k *kind) cachedChildren(parentKey string) iter.Seq2[*kind, client.Object] {
	return func(yield func(*kind, client.Object) bool) {
		for _, childKind := range k.caches.kinds {
			children, _ := childKind.store.indexer.ByIndex(ownerIndex, k.ownerIndexValue(parentKey))
			for _, child := range children {
				if !yield(childKind, child.(client.Object)) {
					return
				}
			}
		}
	}
}

// ownerIndexValue returns the value to look up in ownerIndex to find the children of the object with this key.
func (k *kind) ownerIndexValue(key string) string { return string(k.resource) + "/" + key }

func versionOf(obj client.Object) sharding.Version { return sharding.Version(obj.GetResourceVersion()) }

// isOlder reports whether version a is older than version b. It also returns true if the versions cannot be compared.
func isOlder(a, b sharding.Version) bool {
	order, err := membership.Compare(a, b)
	return err != nil || order < 0
}
