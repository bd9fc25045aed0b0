package sharded

import (
	"iter"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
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

// A store has the objects of one kind in the Virtual Nodes that this member owns or is about to own. Reads of the
// indexer need no lock. Everything else holds the member's lock, so that the store is consistent with the sharding.Member.
type store struct {
	mapping mapping
	indexer toolscache.Indexer
	// byVN has the same objects by Virtual Node and key. Handoffs read it, because it is faster than an index.
	byVN    map[sharding.VirtualNode]map[string]client.Object
	deleted *expiring.Expiring // the Virtual Nodes of deleted objects, by key
}

func newStore(c *caches) *store {
	s := &store{mapping: c.mapping, byVN: make(map[sharding.VirtualNode]map[string]client.Object), deleted: expiring.NewExpiring()}
	s.indexer = toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{
		toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc,
		ownerIndex: func(obj any) ([]string, error) {
			o := obj.(client.Object)
			owner := metav1.GetControllerOf(o)
			if owner == nil {
				return nil, nil
			}
			k := c.byKind[schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind()]
			if k == nil {
				return nil, nil
			}
			key := client.ObjectKey{Name: owner.Name}
			if k.namespaced {
				key.Namespace = o.GetNamespace()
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
}

func (s *store) remove(obj client.Object, vn sharding.VirtualNode) {
	s.removeFromVN(vn, keyOf(obj))
	_ = s.indexer.Delete(obj)
	s.deleted.Set(keyOf(obj), vn, deletedFor)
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
		for _, obj := range s.byVN[vn] {
			_ = s.indexer.Delete(obj)
		}
		delete(s.byVN, vn)
	}
}

func (s *store) clear() {
	clear(s.byVN)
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
