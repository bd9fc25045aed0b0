package sharded

import (
	"fmt"
	"iter"

	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

// A kind is one resource of the group, with its cached objects and its event handlers.
type kind struct {
	resource   sharding.Resource
	gvk        schema.GroupVersionKind
	namespaced bool
	newList    func() client.ObjectList
	transform  toolscache.TransformFunc // nil for none

	caches    *caches
	listWatch *listWatch
	store     *store
	notifier  *notifier

	// The holds on single objects by key, and on all objects of a Virtual Node. The member's lock guards them.
	held    holds[string]
	allHeld holds[sharding.VirtualNode]

	// handled: at the last list, all members had handled all events up to this version; "" if unknown. The member's lock guards it.
	handled sharding.Version
}

// put caches an object, unless a newer one is cached, and calls event handlers if it is served.
func (k *kind) put(m *sharding.Member, vn sharding.VirtualNode, obj client.Object) {
	version := sharding.Version(obj.GetResourceVersion())
	old, had := k.store.get(keyOf(obj))
	if had && !older(sharding.Version(old.GetResourceVersion()), version) {
		return
	}
	if had && k.store.byVN[vn][keyOf(obj)] == nil {
		k.caches.transfers.considerChildren(k, keyOf(obj))
	}
	request := requestOf(obj) // a transform may remove annotations
	obj = k.transformed(obj)
	k.store.put(obj, vn)
	if request != "" && k.caches.transfers != nil {
		k.store.transit[keyOf(obj)] = requested
	}
	if obj.GetDeletionTimestamp() != nil {
		m.Deleted(k.resource, keyOf(obj), version)
	}
	if m.Served().Has(vn) {
		k.notify(notice{old: old, object: obj, vn: vn, version: version})
		k.caches.transfers.consider(k, obj, vn)
	}
}

// transformed applies the transform of the cache's options. If that fails, it returns obj.
func (k *kind) transformed(obj client.Object) client.Object {
	if k.transform == nil {
		return obj
	}
	out, err := k.transform(obj)
	if transformed, ok := out.(client.Object); ok && err == nil {
		return transformed
	}
	k.caches.Log.Error(err, "object not transformed", "resource", k.resource, "object", keyOf(obj), "type", fmt.Sprintf("%T", out))
	return obj
}

// remove removes a deleted object from the cache. obj is its last state, and version that of the
// deletion or of a list without it.
func (k *kind) remove(m *sharding.Member, obj client.Object, version sharding.Version, unseen bool) {
	old, had := k.store.get(keyOf(obj))
	if !had || !older(sharding.Version(old.GetResourceVersion()), version) {
		return
	}
	vn, err := k.caches.mapping.of(old)
	if err != nil {
		return
	}
	m.Deleted(k.resource, keyOf(obj), version)
	if k.wasTransferred(m, keyOf(old), vn) {
		k.left(old, vn)
		return
	}
	k.store.remove(old, vn)
	if m.Served().Has(vn) {
		k.notify(notice{old: obj, vn: vn, version: version, unseen: unseen})
	}
}

// wasTransferred reports whether an object that the watch reports as deleted may have gone to another Virtual Node.
func (k *kind) wasTransferred(m *sharding.Member, key string, vn sharding.VirtualNode) bool {
	if m.Held().Has(vn) {
		return k.store.transit[key] == relabelling
	}
	return k.store.inTransit(key)
}

// seenIn handles an object in a Virtual Node that the watch selects, but the member does not cache. The object may have
// been transferred there.
func (k *kind) seenIn(vn sharding.VirtualNode, obj client.Object) {
	old, had := k.store.get(keyOf(obj))
	if !had || old.GetUID() != obj.GetUID() {
		return
	}
	if !older(sharding.Version(old.GetResourceVersion()), sharding.Version(obj.GetResourceVersion())) {
		return
	}
	if before, err := k.caches.mapping.of(old); err == nil && before != vn {
		k.left(old, before)
	}
}

// left removes an object that has left vn from the cache.
func (k *kind) left(obj client.Object, vn sharding.VirtualNode) {
	k.store.drop(obj, vn)
	k.caches.transfers.considerChildren(k, keyOf(obj))
}

// notify calls the event handlers of the kind.
func (k *kind) notify(notices ...notice) {
	k.notifier.notify(notices)
	if !k.caches.Recording() {
		return
	}
	for _, n := range notices {
		obj := n.object
		if obj == nil {
			obj = n.old
		}
		k.caches.Record(history.Record{Kind: history.Delivered, Resource: k.resource, Object: keyOf(obj), VN: n.vn, Version: n.version})
	}
}

// initial reports whether to report a newly served object as one of an initial list. Controllers queue these at low
// priority, so objects that the previous owner has not handled are not initial.
func (k *kind) initial(obj client.Object) bool {
	return k.handled != "" && !older(k.handled, sharding.Version(obj.GetResourceVersion()))
}

// locate returns the Virtual Node of an object: from the object, from its key if that is enough, from its last state
// before a deletion, or from its children, which are in the same Virtual Node.
func (k *kind) locate(key client.ObjectKey) (client.Object, sharding.VirtualNode, bool) {
	name := nameOf(key)
	if obj, ok := k.store.get(name); ok {
		vn, err := k.caches.mapping.of(obj)
		return obj, vn, err == nil
	}
	if vn, ok := k.caches.mapping.at(key); ok {
		return nil, vn, true
	}
	if vn, ok := k.store.deleted.Get(name); ok {
		return nil, vn.(sharding.VirtualNode), true
	}
	for _, child := range k.cachedChildren(name) {
		if vn, err := k.caches.mapping.of(child); err == nil {
			return nil, vn, true
		}
	}
	return nil, 0, false
}

// knownOnlyByChildren reports whether the cache has children of an object, but has not seen the object itself.
func (k *kind) knownOnlyByChildren(key client.ObjectKey) bool {
	cached, _, located := k.locate(key)
	if cached != nil || !located {
		return false
	}
	_, deleted := k.store.deleted.Get(nameOf(key))
	return !deleted
}

// cachedChildren returns the cached objects whose controller has this name, with their kinds.
func (k *kind) cachedChildren(name string) iter.Seq2[*kind, client.Object] {
	return func(yield func(*kind, client.Object) bool) {
		for _, childKind := range k.caches.kinds {
			objs, _ := childKind.store.indexer.ByIndex(ownerIndex, k.ownerKey(name))
			for _, obj := range objs {
				if !yield(childKind, obj.(client.Object)) {
					return
				}
			}
		}
	}
}

// ownerKey is the value of ownerIndex for an owner of this kind.
func (k *kind) ownerKey(name string) string { return string(k.resource) + "/" + name }

// addIndexers adds indexes. It locks the member, as reads copy the indexers.
func (k *kind) addIndexers(indexers toolscache.Indexers) (err error) {
	k.caches.DoWork(func(*sharding.Member) { err = k.store.indexer.AddIndexers(indexers) })
	return err
}

func older(a, b sharding.Version) bool {
	n, err := membership.Compare(a, b)
	return err != nil || n < 0
}
