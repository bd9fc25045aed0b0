package watchgroup

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"

	"github.com/drover-sh/drover/internal/sharding"
)

// Each resource has its own watch, and one watch may lag behind another: the backfill may process an owner before it has seen older
// objects that it owns. So before it labels an owner, it lists the unlabelled objects of the group's other resources in the
// namespace. One list is enough for all owners that the watch had delivered before the list began: if many objects take part at
// once, as after the start, there is one list for each namespace and resource.

// maxLists limits the lists that a feed remembers. If one is forgotten, it has to be repeated.
const maxLists = 1024

// A listKey is the resource and the namespace of a list of children.
type listKey struct {
	children  schema.GroupResource
	namespace string
}

// A childList is the result of the last such list.
type childList struct {
	mu sync.Mutex
	// delivered is the newest resourceVersion of an owner that the watch had delivered when the list began, "" before the first one.
	delivered string
	// unseen has the owners of objects that were in the list, but had not been delivered by a watch when it ended.
	unseen map[types.UID]bool
}

// newer compares resourceVersions of one resource. A version that cannot be parsed is newer than any other.
func newer(a, b string) bool {
	c, err := resourceversion.CompareResourceVersion(a, b)
	return err != nil || c > 0
}

// hasUnseenChildren reports whether an object of the feed owns unlabelled objects that no watch has delivered yet. Objects of its own
// resource cannot be among them, as their watch delivers objects in the order of their creation.
func (b *Backfill) hasUnseenChildren(ctx context.Context, f *feed, siblings map[schema.GroupResource]bool,
	object *metav1.PartialObjectMetadata) (bool, error) {
	for gr := range siblings {
		if gr == f.resource {
			continue
		}
		_, children := b.current(gr)
		if children == nil {
			return true, nil // its objects have not been listed yet
		}
		if object.Namespace != "" && children.mapping.Scope.Name() == meta.RESTScopeNameRoot {
			continue // a namespaced object cannot own a cluster-scoped one
		}
		if unseen, err := b.listChildren(ctx, f, children, object); unseen || err != nil {
			return unseen, err
		}
	}
	return false, nil
}

func (b *Backfill) listChildren(ctx context.Context, f, children *feed, object *metav1.PartialObjectMetadata) (bool, error) {
	l, _ := b.childList(f, listKey{children: children.resource, namespace: object.Namespace})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.delivered != "" && !newer(object.ResourceVersion, l.delivered) && !l.unseen[object.UID] {
		return false, nil
	}
	_, delivered := b.childList(f, listKey{children: children.resource, namespace: object.Namespace})
	unseen := make(map[types.UID]bool)
	unlabelled := metav1.ListOptions{LabelSelector: "!" + sharding.LabelVirtualNode}
	if err := b.pages(ctx, children.mapping, object.Namespace, unlabelled, func(o *metav1.PartialObjectMetadata) error {
		known, err := children.informer.GetIndexer().ByIndex(byUID, string(o.UID))
		if err == nil && len(known) == 0 {
			unseen[ownerOf(o).UID] = true
		}
		return err
	}); err != nil {
		return false, err
	}
	l.delivered = delivered
	l.unseen = unseen
	return unseen[object.UID], nil
}

// childList returns the last list for a key, and the newest resourceVersion that the feed has delivered.
func (b *Backfill) childList(f *feed, key listKey) (_ *childList, delivered string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.lists[key] == nil {
		if f.lists == nil || len(f.lists) >= maxLists {
			f.lists = make(map[listKey]*childList)
		}
		f.lists[key] = &childList{}
	}
	return f.lists[key], f.delivered
}

// waitsForChildren reports whether the object owns objects that have to be labelled first, and enqueues them. When one of them has
// been labelled, the object is enqueued again. It does not wait for its own owners: if objects own each other in a circle, each
// would wait for the others.
func (b *Backfill) waitsForChildren(ctx context.Context, all map[schema.GroupResource]scheme, f *feed,
	object *metav1.PartialObjectMetadata) (waits bool, err error) {
	var owners map[types.UID]bool
	b.unlabelled(byOwner, object.UID, func(children *feed, o any) {
		child, ok := o.(*metav1.PartialObjectMetadata)
		if !ok || err != nil || !all[f.resource].siblings[children.resource] {
			return
		}
		if owners == nil {
			owners = b.ownersOf(object)
		}
		if owners[child.UID] {
			return
		}
		if !waits { // if one child takes part, mostly all do: do not read the owner again for each
			_, waits, err = b.want(ctx, all, children, child)
		}
		if waits {
			b.enqueue(children, child)
		}
	})
	return waits, err
}

// ownersOf returns the UIDs of the object, its controller owner, the owner's owner, and so on, as far as they are unlabelled.
func (b *Backfill) ownersOf(object metav1.Object) map[types.UID]bool {
	owners := make(map[types.UID]bool)
	for object != nil && !owners[object.GetUID()] {
		owners[object.GetUID()] = true
		next := ownerOf(object).UID
		object = nil
		b.unlabelled(byUID, next, func(_ *feed, o any) { object, _ = o.(metav1.Object) })
	}
	return owners
}
