package sharded

import (
	"iter"
	"time"

	expiring "k8s.io/apimachinery/pkg/util/cache"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/listing"
)

const (
	// ownerIndex indexes objects by their controller owner. An object is indexed only if its owner's kind is in the WatchGroup.
	ownerIndex = "drover.sh/owner"
	// deletedTTL is how long the store remembers the Virtual Node of a deleted object. Controllers may still have requests for such an
	// object, so this is longer than the maximum back-off of a work queue.
	deletedTTL = time.Hour
	// createdTTL only frees memory. The resourceVersions of the caches decide when Get finds a new object, so this is longer than any delay
	// of a watch.
	createdTTL = time.Hour
)

// A transferStage is the progress of a cached object's transfer to another Virtual Node.
type transferStage int

const (
	notInTransit transferStage = iota
	// transferRequested means that the object has the annotation that requests a transfer.
	transferRequested
	// relabelStarted means that the transfer is requested, and that this member may already have changed the object's labels.
	relabelStarted
)

// A store has the objects of one kind, for the Virtual Nodes that this member owns or is about to own. Reads of the indexer need no lock.
// Every other access needs the member's lock, so that the store stays consistent with the sharding.Member.
type store struct {
	indexer toolscache.Indexer
	// Cache answers lists from the indexer.
	*listing.Cache[client.Object]
	// vnByKey has the Virtual Node of each object. The objects themselves do not have it, as the program must not see their labels.
	vnByKey map[string]sharding.VirtualNode
	// byVN has the same objects as the indexer, by Virtual Node and key. Handoffs use it, because it is faster than an index.
	byVN map[sharding.VirtualNode]map[string]client.Object
	// recentlyDeleted maps the key of a recently deleted object to the Virtual Node that the object was in.
	recentlyDeleted *expiring.Expiring
	// recentlyCreated maps the key of a new object to its creation: see created.go.
	recentlyCreated *expiring.Expiring
	// transferStages maps the key of each object in transit to the stage of its transfer.
	transferStages map[string]transferStage
}

func newStore(c *caches) *store {
	indexByOwner := func(obj any) ([]string, error) {
		parentKind, parentKey := c.parentOf(obj.(client.Object))
		if parentKind == nil {
			return nil, nil
		}
		return []string{parentKind.ownerIndexValue(storeKey(parentKey))}, nil
	}
	indexers := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc, ownerIndex: indexByOwner}
	indexer := toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, indexers)
	return &store{
		indexer:         indexer,
		vnByKey:         make(map[string]sharding.VirtualNode),
		recentlyCreated: expiring.NewExpiring(),
		Cache:           listing.OfObjects(indexer),
		byVN:            make(map[sharding.VirtualNode]map[string]client.Object),
		recentlyDeleted: expiring.NewExpiring(),
		transferStages:  make(map[string]transferStage),
	}
}

// storeKey returns the key of an object in a store. It is "namespace/name", or "name" for a cluster-scoped object.
func storeKey(key client.ObjectKey) string {
	if key.Namespace == "" {
		return key.Name
	}
	return key.Namespace + "/" + key.Name
}

func storeKeyOf(obj client.Object) string { return storeKey(client.ObjectKeyFromObject(obj)) }

func (s *store) get(key string) (client.Object, bool) {
	obj, ok, err := s.indexer.GetByKey(key)
	if err != nil || !ok {
		return nil, false
	}
	return obj.(client.Object), true
}

// hasIn reports whether the store has the object with this key in vn.
func (s *store) hasIn(vn sharding.VirtualNode, key string) bool { return s.byVN[vn][key] != nil }

// isInAny reports whether the store has the object with this key in one of vns.
func (s *store) isInAny(key string, vns sharding.Set) bool {
	vn, ok := s.vnByKey[key]
	return ok && vns.Has(vn)
}

// put stores obj in vn. It replaces an earlier version of the object, even if that version is in another Virtual Node. It also resets the
// object's transfer stage.
func (s *store) put(obj client.Object, vn sharding.VirtualNode) {
	key := storeKeyOf(obj)
	if oldVN, ok := s.vnByKey[key]; ok && oldVN != vn {
		s.removeFromVN(oldVN, key)
	}
	s.vnByKey[key] = vn
	if s.byVN[vn] == nil {
		s.byVN[vn] = make(map[string]client.Object)
	}
	s.byVN[vn][key] = obj
	_ = s.indexer.Update(obj) // fails only for objects without metadata
	s.recentlyDeleted.Delete(key)
	s.recentlyCreated.Delete(key)
	delete(s.transferStages, key)
}

// markRelabelStarted records that the member is about to change an object's labels to transfer it. It does nothing if the stored object has
// a different resourceVersion.
func (s *store) markRelabelStarted(obj client.Object) {
	cached, ok := s.get(storeKeyOf(obj))
	if ok && cached.GetResourceVersion() == obj.GetResourceVersion() {
		s.transferStages[storeKeyOf(obj)] = relabelStarted
	}
}

func (s *store) inTransit(key string) bool { return s.transferStages[key] != notInTransit }

// removeDeleted removes a deleted object, and remembers its Virtual Node for deletedTTL.
func (s *store) removeDeleted(obj client.Object, vn sharding.VirtualNode) {
	s.remove(obj, vn)
	s.recentlyDeleted.Set(storeKeyOf(obj), vn, deletedTTL)
}

// remove removes an object from the store. The object may still exist in the API server.
func (s *store) remove(obj client.Object, vn sharding.VirtualNode) {
	s.removeFromVN(vn, storeKeyOf(obj))
	delete(s.vnByKey, storeKeyOf(obj))
	_ = s.indexer.Delete(obj)
	delete(s.transferStages, storeKeyOf(obj))
}

func (s *store) removeFromVN(vn sharding.VirtualNode, key string) {
	delete(s.byVN[vn], key)
	if len(s.byVN[vn]) == 0 {
		delete(s.byVN, vn)
	}
}

// forget removes the objects of vns that lw has listed or watched, without remembering them as deleted.
func (s *store) forget(lw *listWatch, vns sharding.Set) {
	for vn, obj := range s.objectsIn(vns) {
		if lw.covers(obj.GetNamespace()) {
			s.remove(obj, vn)
		}
	}
}

func (s *store) clear() {
	clear(s.byVN)
	clear(s.vnByKey)
	s.recentlyCreated = expiring.NewExpiring()
	clear(s.transferStages)
	_ = s.indexer.Replace(nil, "")
}

// countIn returns the number of objects in vns.
func (s *store) countIn(vns sharding.Set) (count int) {
	for vn := range vns.All() {
		count += len(s.byVN[vn])
	}
	return count
}

// objectsIn iterates over the objects in vns, and yields each object with its Virtual Node. The caller may remove objects while it iterates.
func (s *store) objectsIn(vns sharding.Set) iter.Seq2[sharding.VirtualNode, client.Object] {
	return func(yield func(sharding.VirtualNode, client.Object) bool) {
		for vn := range vns.All() {
			for _, obj := range s.byVN[vn] {
				if !yield(vn, obj) {
					return
				}
			}
		}
	}
}
