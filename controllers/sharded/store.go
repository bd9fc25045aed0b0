package sharded

import (
	"iter"
	"time"

	expiring "k8s.io/apimachinery/pkg/util/cache"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

const (
	// ownerIndex finds objects by their controller owner, if its kind is in the group.
	ownerIndex = "drover.sh/owner"
	// deletedFor is how long the store keeps the Virtual Node of a deleted object, because controllers may still
	// reconcile the object. It is longer than the longest back-off of a queue.
	deletedFor = time.Hour
)

// A stage is how far the transfer of a cached object has come.
type stage int

const (
	atRest      stage = iota
	requested         // the object has a request
	relabelling       // also, this member may have changed its labels
)

// A store has the objects of one kind in the Virtual Nodes that this member owns or is about to own. Reads of the
// indexer need no lock. Everything else holds the member's lock, so that the store is consistent with the sharding.Member.
type store struct {
	mapping mapping
	indexer toolscache.Indexer
	// byVN has the same objects by Virtual Node and key. Handoffs read it, because it is faster than an index.
	byVN    map[sharding.VirtualNode]map[string]client.Object
	deleted *expiring.Expiring // the Virtual Nodes of deleted objects, by key
	transit map[string]stage   // of the objects in transit, by key
}

func newStore(c *caches) *store {
	s := &store{mapping: c.mapping, byVN: make(map[sharding.VirtualNode]map[string]client.Object), deleted: expiring.NewExpiring(),
		transit: make(map[string]stage)}
	s.indexer = toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{
		toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc,
		ownerIndex: func(obj any) ([]string, error) {
			k, key := c.parentOf(obj.(client.Object))
			if k == nil {
				return nil, nil
			}
			return []string{k.ownerKey(nameOf(key))}, nil
		},
	})
	return s
}

// nameOf returns the store's key: "namespace/name", or "name" of a cluster-scoped object.
func nameOf(key client.ObjectKey) string {
	if key.Namespace == "" {
		return key.Name
	}
	return key.Namespace + "/" + key.Name
}

func keyOf(obj client.Object) string { return nameOf(client.ObjectKeyFromObject(obj)) }

func (s *store) get(key string) (client.Object, bool) {
	obj, ok, err := s.indexer.GetByKey(key)
	if err != nil || !ok {
		return nil, false
	}
	return obj.(client.Object), true
}

func (s *store) put(obj client.Object, vn sharding.VirtualNode) {
	key := keyOf(obj)
	if old, ok := s.get(key); ok {
		if before, err := s.mapping.of(old); err == nil && before != vn {
			s.removeFromVN(before, key)
		}
	}
	if s.byVN[vn] == nil {
		s.byVN[vn] = make(map[string]client.Object)
	}
	s.byVN[vn][key] = obj
	_ = s.indexer.Update(obj) // fails only for objects without metadata
	s.deleted.Delete(key)
	delete(s.transit, key)
}

// relabelling records that the labels of an object in transit are about to be changed, if it is cached in this version.
func (s *store) relabelling(obj client.Object) {
	cached, ok := s.get(keyOf(obj))
	if ok && cached.GetResourceVersion() == obj.GetResourceVersion() {
		s.transit[keyOf(obj)] = relabelling
	}
}

func (s *store) inTransit(key string) bool { return s.transit[key] != atRest }

// remove removes a deleted object.
func (s *store) remove(obj client.Object, vn sharding.VirtualNode) {
	s.drop(obj, vn)
	s.deleted.Set(keyOf(obj), vn, deletedFor)
}

// drop removes an object that may still exist.
func (s *store) drop(obj client.Object, vn sharding.VirtualNode) {
	s.removeFromVN(vn, keyOf(obj))
	_ = s.indexer.Delete(obj)
	delete(s.transit, keyOf(obj))
}

func (s *store) removeFromVN(vn sharding.VirtualNode, key string) {
	delete(s.byVN[vn], key)
	if len(s.byVN[vn]) == 0 {
		delete(s.byVN, vn)
	}
}

// forget removes the objects of vns from the store. They were not deleted.
func (s *store) forget(vns sharding.Set) {
	for vn := range vns.All() {
		for key, obj := range s.byVN[vn] {
			_ = s.indexer.Delete(obj)
			delete(s.transit, key)
		}
		delete(s.byVN, vn)
	}
}

func (s *store) clear() {
	clear(s.byVN)
	clear(s.transit)
	_ = s.indexer.Replace(nil, "")
}

// count returns the number of objects in vns.
func (s *store) count(vns sharding.Set) (n int) {
	for vn := range vns.All() {
		n += len(s.byVN[vn])
	}
	return n
}

// within returns the objects of vns, with their Virtual Nodes. The caller may remove objects while it iterates.
func (s *store) within(vns sharding.Set) iter.Seq2[sharding.VirtualNode, client.Object] {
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
