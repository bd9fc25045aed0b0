package sharded

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

const (
	// virtualNodeIndex finds objects by the number of their Virtual Node.
	virtualNodeIndex = "drover.sh/virtual-node"
	// ownerIndex finds objects by their controller owner, if its kind is in the group.
	ownerIndex = "drover.sh/owner"
	// deletedFor is how long the store keeps the Virtual Node of a deleted object, because controllers may still
	// reconcile the object. It is longer than the longest back-off of a queue.
	deletedFor = time.Hour
)

// A store has the objects of one kind in the Virtual Nodes that this member owns or is about to own. Reads need no
// lock. Writes hold the member's lock, so that the store is consistent with the sharding.Member.
type store struct {
	mapping mapping
	indexer toolscache.Indexer
	deleted *expiring.Expiring // the Virtual Nodes of deleted objects, by key
}

func newStore(c *caches) *store {
	return &store{mapping: c.mapping, deleted: expiring.NewExpiring(), indexer: toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{
		toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc,
		virtualNodeIndex: func(obj any) ([]string, error) {
			vn, err := c.mapping.of(obj.(client.Object))
			if err != nil {
				return nil, nil // put does not store such objects
			}
			return []string{vn.LabelValue()}, nil
		},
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
	})}
}

// ownerKey is the value of ownerIndex for an owner of this kind.
func (k *kind) ownerKey(name string) string { return string(k.resource) + "/" + name }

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

func (s *store) put(obj client.Object) {
	_ = s.indexer.Update(obj) // fails only for what has no metadata
	s.deleted.Delete(keyOf(obj))
}

func (s *store) remove(obj client.Object, vn sharding.VirtualNode) {
	_ = s.indexer.Delete(obj)
	s.deleted.Set(keyOf(obj), vn, deletedFor)
}

// forget removes the objects of vns from the store. They were not deleted.
func (s *store) forget(vns sharding.Set) {
	for _, obj := range s.within(vns) {
		_ = s.indexer.Delete(obj)
	}
}

func (s *store) clear() { _ = s.indexer.Replace(nil, "") }

// within returns the objects of vns.
func (s *store) within(vns sharding.Set) []client.Object {
	var found []client.Object
	if vns.Len() > 64 { // one pass over all objects is cheaper
		for _, obj := range s.indexer.List() {
			if vn, err := s.mapping.of(obj.(client.Object)); err == nil && vns.Has(vn) {
				found = append(found, obj.(client.Object))
			}
		}
		return found
	}
	for vn := range vns.All() {
		objs, _ := s.indexer.ByIndex(virtualNodeIndex, vn.LabelValue()) // fails only for an unknown index
		for _, obj := range objs {
			found = append(found, obj.(client.Object))
		}
	}
	return found
}

// locate returns the Virtual Node of an object: from the object, from its key if that is enough, from its last state
// before a deletion, or from its children, which are in the same Virtual Node.
func (c *caches) locate(k *kind, key client.ObjectKey) (client.Object, sharding.VirtualNode, bool) {
	name := nameOf(key)
	if obj, ok := k.store.get(name); ok {
		vn, err := c.mapping.of(obj)
		return obj, vn, err == nil
	}
	if vn, ok := c.mapping.at(key); ok {
		return nil, vn, true
	}
	if vn, ok := k.store.deleted.Get(name); ok {
		return nil, vn.(sharding.VirtualNode), true
	}
	for _, child := range c.kinds {
		objs, _ := child.store.indexer.ByIndex(ownerIndex, k.ownerKey(name))
		for _, obj := range objs {
			if vn, err := c.mapping.of(obj.(client.Object)); err == nil {
				return nil, vn, true
			}
		}
	}
	return nil, 0, false
}
