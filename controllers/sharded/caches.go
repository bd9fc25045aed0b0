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

// caches hold the objects of the group's kinds that this member owns or is about to own. They are updated under the
// member's lock, together with the sharding.Member.
type caches struct {
	*membership.Member
	mapping mapping
	metrics *metrics
	kinds   []*kind // ascending by resource
	byKind  map[schema.GroupKind]*kind
	// transfers is nil with selector ShardRange.
	transfers *transfers

	// The member's lock guards the fields below.
	progress []*progress // of the controllers
}

func newCaches(m *membership.Member, by mapping, kinds []*kind) *caches {
	c := &caches{Member: m, mapping: by, metrics: newMetrics(m.Group().Name, m.Name()), kinds: kinds, byKind: make(map[schema.GroupKind]*kind)}
	slices.SortFunc(kinds, func(a, b *kind) int { return cmp.Compare(a.resource, b.resource) })
	for _, k := range kinds {
		c.byKind[k.gvk.GroupKind()] = k
		k.caches = c
		k.store = newStore(c)
		k.held = make(holds[string])
		k.allHeld = make(holds[sharding.VirtualNode])
		k.notifier = &notifier{kind: k, listeners: make(map[*listener]bool)}
	}
	m.Use(c)
	return c
}

func (c *caches) kind(r sharding.Resource) *kind {
	return c.kinds[slices.IndexFunc(c.kinds, func(k *kind) bool { return k.resource == r })]
}

// parentOf returns the kind and key of an object's controller. The kind is nil if there is none of a kind of the group.
func (c *caches) parentOf(obj client.Object) (*kind, client.ObjectKey) {
	owner := metav1.GetControllerOfNoCopy(obj)
	if owner == nil {
		return nil, client.ObjectKey{}
	}
	k := c.byKind[schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind()]
	key := client.ObjectKey{Name: owner.Name}
	if k != nil && k.namespaced {
		key.Namespace = obj.GetNamespace()
	}
	return k, key
}

// holdsVN reports whether the member owns a Virtual Node, or is draining it.
func (c *caches) holdsVN(vn sharding.VirtualNode) (held bool) {
	c.Look(func(m *sharding.Member) { held = m.Held().Has(vn) })
	return held
}

// cachedIn reports whether the cache has an object in vn, and it is not in transit.
func (c *caches) cachedIn(k *kind, key string, vn sharding.VirtualNode) (cached bool) {
	c.Look(func(*sharding.Member) { cached = k.store.byVN[vn][key] != nil && !k.store.inTransit(key) })
	return cached
}

// Proceed implements membership.Caches.
func (c *caches) Proceed(next sharding.Ready) {
	for r, vns := range next.Forget {
		c.kind(r).store.forget(vns)
		c.Record(history.Record{Kind: history.Dropped, Resource: r, VNs: vns})
	}
	for _, l := range next.Lists {
		go c.kind(l.Resource).listWatch.fill(c.Session(), l)
	}
	for _, w := range next.Watches {
		c.kind(w.Resource).listWatch.rewatch(w)
	}
	if next.Serve.Empty() {
		return
	}
	c.inherit()
	for _, k := range c.kinds {
		notices := make([]notice, 0, k.store.count(next.Serve))
		for vn, obj := range k.store.within(next.Serve) {
			notices = append(notices, notice{object: obj, vn: vn, version: sharding.Version(obj.GetResourceVersion()), initial: k.initial(obj)})
			c.transfers.consider(k, obj, vn)
		}
		k.notify(notices...)
	}
}

// Clear implements membership.Caches. Event handlers are not called: no object was deleted.
func (c *caches) Clear() {
	for _, k := range c.kinds {
		k.store.clear()
		k.listWatch.listDelay = 0
	}
}
