package sharded

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

var (
	_ membership.Caches       = (*caches)(nil)
	_ membership.NamedWatches = (*caches)(nil)
)

// caches holds one cache for each kind in the WatchGroup. They contain the objects that this member owns or is about to own. They are
// updated under the member's lock, so that they stay consistent with the sharding.Member.
type caches struct {
	*membership.Member
	mapping     mapping
	metrics     *metrics
	kinds       []*kind // sorted by resource
	byGroupKind map[schema.GroupKind]*kind
	// listWatches has those of all kinds, by the name that the sharding.Member has for them.
	listWatches map[sharding.Resource]*listWatch
	resync      Resync
	// serverHasFailed is true once the API server could not carry out a list.
	serverHasFailed atomic.Bool
	// lifetime ends when the manager's cache stops.
	lifetime context.Context
	stop     context.CancelFunc
	// transfers moves children to their parent's Virtual Node. It is nil if the WatchGroup's selector is "ShardRange".
	transfers *transfers

	// progress tracks the work queue of each controller that is sharded by object. The member's lock guards it.
	progress []*queueProgress
	// lossReporters has one element for each controller with Builder.OnLost. The member's lock guards it.
	lossReporters []*lossReporter
}

// newCaches creates an empty cache for each kind, and registers the caches with the member.
func newCaches(m *membership.Member, vnMapping mapping, kinds []*kind, resync Resync) *caches {
	c := &caches{
		Member:      m,
		mapping:     vnMapping,
		metrics:     newMetrics(m.Group().Name, m.Name()),
		kinds:       kinds,
		resync:      resync,
		byGroupKind: make(map[schema.GroupKind]*kind),
		listWatches: make(map[sharding.Resource]*listWatch),
	}
	c.lifetime, c.stop = context.WithCancel(context.Background())
	slices.SortFunc(kinds, func(a, b *kind) int { return cmp.Compare(a.resource, b.resource) })
	for _, k := range kinds {
		c.byGroupKind[k.gvk.GroupKind()] = k
		for _, lw := range k.listWatches {
			c.listWatches[lw.resource] = lw
		}
		k.caches = c
		k.store = newStore(c)
		k.holdsByKey = make(holdCounts[string])
		k.holdsByVN = make(holdCounts[sharding.VirtualNode])
		k.notifier = &notifier{kind: k, listeners: make(map[*listener]bool)}
	}
	m.Use(c)
	return c
}

// WatchNames implements membership.NamedWatches.
func (c *caches) WatchNames() []sharding.Resource { return slices.Collect(maps.Keys(c.listWatches)) }

func (c *caches) hasStarted() bool { return isClosed(c.Started()) }

// logWarnings logs, once for each kind, the settings with which a controller may not behave as it does with one replica.
func (c *caches) logWarnings() {
	for _, k := range c.kinds {
		_, usesLabels := c.mapping.(labelMapping)
		if usesLabels && k.isLimitedToNamespaces() && len(c.Spec.Namespaces) == 0 {
			c.Log.Info("warning: the cache is limited to namespaces, but the coordinator labels objects in all namespaces: "+
				"set spec.namespaces of the WatchGroup", "resource", k.resource)
		}
	}
}

// parentOf returns the kind and the key of the controller owner of obj. The kind is nil if obj has no controller owner, or if the
// member does not cache the owner's kind in that namespace.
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
	if k != nil && !k.covers(key.Namespace) {
		return nil, client.ObjectKey{}
	}
	return k, key
}

// ownsOrIsDraining reports whether the member owns a Virtual Node, or is still finishing its work there before a handoff.
func (c *caches) ownsOrIsDraining(vn sharding.VirtualNode) (held bool) {
	c.Look(func(m *sharding.Member) { held = vn != noVirtualNode && m.Held().Has(vn) })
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
		lw := c.listWatches[resource]
		lw.kind.store.forget(lw, vns)
		c.Record(history.Record{Kind: history.Dropped, Resource: resource, VNs: vns})
	}
	for _, l := range next.Lists {
		go c.listWatches[l.Resource].listIntoCache(c.Session(), l)
	}
	for _, w := range next.Watches {
		c.listWatches[w.Resource].restartWatch(w)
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
		k.notifier.repeatForTakeover(notifications)
	}
}

// Clear implements membership.Caches. It calls no event handlers, because no object was deleted.
func (c *caches) Clear() {
	for _, k := range c.kinds {
		k.store.clear()
	}
	for _, lw := range c.listWatches {
		lw.reset()
	}
}
