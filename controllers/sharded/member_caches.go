package sharded

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

var _ membership.Caches = (*caches)(nil)

// caches holds one cache for each kind in the WatchGroup. They contain the objects that this member owns or is about to own. They are
// updated under the member's lock, so that they stay consistent with the sharding.Member.
type caches struct {
	*membership.Member
	mapping     mapping
	metrics     *metrics
	kinds       []*kind // sorted by resource
	byGroupKind map[schema.GroupKind]*kind
	// transfers moves children to their parent's Virtual Node. It is nil if the WatchGroup's selector is "ShardRange".
	transfers *transfers

	// progress tracks the work queue of each controller that is sharded by object. The member's lock guards it.
	progress []*queueProgress
}

// newCaches creates an empty cache for each kind, and registers the caches with the member.
func newCaches(m *membership.Member, vnMapping mapping, kinds []*kind) *caches {
	c := &caches{
		Member:      m,
		mapping:     vnMapping,
		metrics:     newMetrics(m.Group().Name, m.Name()),
		kinds:       kinds,
		byGroupKind: make(map[schema.GroupKind]*kind),
	}
	slices.SortFunc(kinds, func(a, b *kind) int { return cmp.Compare(a.resource, b.resource) })
	for _, k := range kinds {
		c.byGroupKind[k.gvk.GroupKind()] = k
		k.caches = c
		k.store = newStore(c)
		k.holdsByKey = make(holdCounts[string])
		k.holdsByVN = make(holdCounts[sharding.VirtualNode])
		k.notifier = &notifier{kind: k, listeners: make(map[*listener]bool)}
	}
	m.Use(c)
	return c
}

func (c *caches) kindForResource(r sharding.Resource) *kind {
	i := slices.IndexFunc(c.kinds, func(k *kind) bool { return k.resource == r })
	return c.kinds[i]
}

// parentOf returns the kind and the key of the controller owner of obj. The kind is nil if obj has no controller owner, or if the
// owner's kind is not in the group.
func (c *caches) parentOf(obj client.Object) (*kind, client.ObjectKey) {
	owner := metav1.GetControllerOfNoCopy(obj)
	if owner == nil {
		return nil, client.ObjectKey{}
	}
	k := c.byGroupKind[schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind()]
	key := client.ObjectKey{Name: owner.Name}
	if k != nil && k.namespaced {
		key.Namespace = obj.GetNamespace()
	}
	return k, key
}

// ownsOrIsDraining reports whether the member owns a Virtual Node, or is still finishing its work there before a handoff.
func (c *caches) ownsOrIsDraining(vn sharding.VirtualNode) (held bool) {
	c.Look(func(m *sharding.Member) { held = m.Held().Has(vn) })
	return held
}

// isSettledIn reports whether the object with this key is cached in vn and is not being transferred.
func (c *caches) isSettledIn(k *kind, key string, vn sharding.VirtualNode) (settled bool) {
	c.Look(func(*sharding.Member) { settled = k.store.hasIn(vn, key) && !k.store.inTransit(key) })
	return settled
}

// Proceed implements membership.Caches. It carries out the decisions of the sharding.Member: it drops cached objects, starts lists and
// watches, and starts to serve Virtual Nodes.
func (c *caches) Proceed(next sharding.Ready) {
	for resource, vns := range next.Forget {
		c.kindForResource(resource).store.forget(vns)
		c.Record(history.Record{Kind: history.Dropped, Resource: resource, VNs: vns})
	}
	for _, l := range next.Lists {
		go c.kindForResource(l.Resource).listWatch.listIntoCache(c.Session(), l)
	}
	for _, w := range next.Watches {
		c.kindForResource(w.Resource).listWatch.restartWatch(w)
	}
	if !next.Serve.Empty() {
		c.startServing(next.Serve)
	}
}

// startServing calls the event handlers for all objects in vns, which the member has just begun to serve. It also queues the objects
// that may need a transfer.
func (c *caches) startServing(vns sharding.Set) {
	c.resetProgress()
	for _, k := range c.kinds {
		notifications := make([]notification, 0, k.store.countIn(vns))
		for vn, obj := range k.store.objectsIn(vns) {
			notifications = append(notifications, notification{newObj: obj, vn: vn, version: versionOf(obj), inInitialList: k.wasHandled(obj)})
			c.transfers.enqueueIfNeeded(k, obj, vn)
		}
		k.notify(notifications...)
	}
}

// Clear implements membership.Caches. It calls no event handlers, because no object was deleted.
func (c *caches) Clear() {
	for _, k := range c.kinds {
		k.store.clear()
		k.listWatch.listDelay = 0
	}
}

// isInAny reports whether obj belongs to one of the Virtual Nodes in vns.
func (c *caches) isInAny(obj client.Object, vns sharding.Set) bool {
	vn, err := c.mapping.virtualNodeOf(obj)
	return err == nil && vns.Has(vn)
}
