package vnaffinity

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=virtualnodeslices;watchgroups,verbs=list;watch

// memberSlice holds what the plugin needs from the VirtualNodeSlice of a member.
type memberSlice struct {
	owned, incoming, draining sharding.Set
	// virtualNodeCount is the number of Virtual Nodes that are owned or incoming.
	virtualNodeCount int64
	// leaving is true if the member is leaving its group.
	leaving bool
}

// groupCache caches WatchGroups and VirtualNodeSlices. It stays empty if their CRDs are not installed.
type groupCache struct {
	logger logr.Logger
	// listeners are called when a member's number of Virtual Nodes changes, when it starts or stops leaving its group, and when its slice is
	// deleted.
	listeners []func(group types.NamespacedName)

	mu sync.RWMutex
	// slices holds each member's slice, indexed by group and then by member name.
	slices map[types.NamespacedName]map[string]memberSlice
	// virtualNodes maps a group to its spec.virtualNodes.
	virtualNodes map[types.NamespacedName]int
}

func newGroupCache(logger logr.Logger) *groupCache {
	return &groupCache{
		logger:       logger,
		slices:       map[types.NamespacedName]map[string]memberSlice{},
		virtualNodes: map[types.NamespacedName]int{},
	}
}

// addListener registers a function in c.listeners. It must be called before the informers start.
func (c *groupCache) addListener(listener func(group types.NamespacedName)) {
	c.listeners = append(c.listeners, listener)
}

func (c *groupCache) notifyListeners(group types.NamespacedName) {
	for _, listener := range c.listeners {
		listener(group)
	}
}

func (c *groupCache) sliceOfMember(group types.NamespacedName, member string) (memberSlice, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	slice, ok := c.slices[group][member]
	return slice, ok
}

// virtualNodeCounts maps each member of the group to the number of Virtual Nodes that it owns or is about to get.
func (c *groupCache) virtualNodeCounts(group types.NamespacedName) map[string]int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	counts := make(map[string]int64, len(c.slices[group]))
	for member, slice := range c.slices[group] {
		counts[member] = slice.virtualNodeCount
	}
	return counts
}

// ownersOf maps each Virtual Node of the group to the member that owns it. During a handoff it returns the new owner, because a pod will
// outlast the handoff.
func (c *groupCache) ownersOf(group types.NamespacedName) map[sharding.VirtualNode]string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	sliceByMember := c.slices[group]
	members := slices.Sorted(maps.Keys(sliceByMember))
	owners := map[sharding.VirtualNode]string{}
	// If several slices list a Virtual Node, the first match wins: incoming before owned, and owned before draining.
	setOwner := func(member string, vns sharding.Set) {
		for vn := range vns.All() {
			if _, hasOwner := owners[vn]; !hasOwner {
				owners[vn] = member
			}
		}
	}
	for _, member := range members {
		setOwner(member, sliceByMember[member].incoming)
	}
	for _, member := range members {
		setOwner(member, sliceByMember[member].owned)
	}
	for _, member := range members {
		setOwner(member, sliceByMember[member].draining)
	}
	return owners
}

// totalVirtualNodes returns the group's number of Virtual Nodes. It returns 0 if the group does not exist.
func (c *groupCache) totalVirtualNodes(group types.NamespacedName) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.virtualNodes[group]
}

// setSlice handles a new or changed VirtualNodeSlice. It treats an invalid slice like a deleted one.
func (c *groupCache) setSlice(obj *lbv1alpha1.VirtualNodeSlice) {
	parsed, err := wire.Slice(obj)
	if err != nil {
		c.logger.Error(err, "A VirtualNodeSlice is invalid; its member counts as a new one")
		c.deleteSlice(obj)
		return
	}
	slice := memberSlice{
		owned:    parsed.Owned,
		incoming: virtualNodesIn(parsed.Incoming),
		draining: virtualNodesIn(parsed.Draining),
		leaving:  parsed.Status.Leaving,
	}
	slice.virtualNodeCount = int64(slice.owned.Union(slice.incoming).Len())
	group := types.NamespacedName{Namespace: obj.Namespace, Name: obj.Spec.WatchGroup}

	c.mu.Lock()
	if c.slices[group] == nil {
		c.slices[group] = map[string]memberSlice{}
	}
	oldSlice := c.slices[group][obj.Spec.Member]
	c.slices[group][obj.Spec.Member] = slice
	c.mu.Unlock()

	if oldSlice.virtualNodeCount != slice.virtualNodeCount || oldSlice.leaving != slice.leaving {
		c.notifyListeners(group)
	}
}

func (c *groupCache) deleteSlice(obj *lbv1alpha1.VirtualNodeSlice) {
	group := types.NamespacedName{Namespace: obj.Namespace, Name: obj.Spec.WatchGroup}

	c.mu.Lock()
	_, existed := c.slices[group][obj.Spec.Member]
	delete(c.slices[group], obj.Spec.Member)
	if len(c.slices[group]) == 0 {
		delete(c.slices, group)
	}
	c.mu.Unlock()

	if existed {
		c.notifyListeners(group)
	}
}

// virtualNodesIn returns all Virtual Nodes that appear in the given entries of a VirtualNodeSlice.
func virtualNodesIn(orders []sharding.Order) sharding.Set {
	var vns sharding.Set
	for _, order := range orders {
		vns = vns.Union(order.VNs)
	}
	return vns
}

func (c *groupCache) setGroup(group *lbv1alpha1.WatchGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := types.NamespacedName{Namespace: group.Namespace, Name: group.Name}
	c.virtualNodes[key] = int(group.Spec.WithDefaults().VirtualNodes)
}

func (c *groupCache) deleteGroup(group *lbv1alpha1.WatchGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.virtualNodes, types.NamespacedName{Namespace: group.Namespace, Name: group.Name})
}

// informerQPS is the rate limit of the informers' client.
const informerQPS = 10

// newInformers creates the informers that fill the cache for the enabled roles. It returns a run function for each informer.
func (c *groupCache) newInformers(config *rest.Config, args *configv1alpha1.VNAffinityArgs) ([]func(context.Context), error) {
	client, err := demand.RESTClientOf(lbv1alpha1.GroupVersion, lbv1alpha1.AddToScheme, config, informerQPS, informerQPS)
	if err != nil {
		return nil, err
	}
	// The Members role needs the slices of all namespaces. The Objects role only needs the slices of one group.
	sliceNamespace := metav1.NamespaceAll
	if args.Members == nil {
		sliceNamespace = args.Objects.Namespace
	}
	var informers []func(context.Context)
	needsOwners := args.Objects != nil && args.Objects.Mode == configv1alpha1.ObjectsNearOwners
	if args.Members != nil || needsOwners {
		informers = append(informers, newInformer(client, "virtualnodeslices", sliceNamespace, c.setSlice, c.deleteSlice))
	}
	if needsOwners {
		informers = append(informers, newInformer(client, "watchgroups", args.Objects.Namespace, c.setGroup, c.deleteGroup))
	}
	return informers, nil
}

// objectPointer is a pointer to the API type T.
type objectPointer[T any] interface {
	*T
	runtime.Object
}

// newInformer returns a function that runs an informer for the resource. The informer calls onSet for a new or changed object, and onDelete
// for a deleted one.
func newInformer[T any, P objectPointer[T]](client rest.Interface, resource, namespace string, onSet, onDelete func(P)) func(context.Context) {
	_, controller := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, resource, namespace, fields.Everything()),
		ObjectType:    P(new(T)),
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(obj any) { onSet(obj.(P)) },
			UpdateFunc: func(_, newObj any) { onSet(newObj.(P)) },
			DeleteFunc: func(obj any) {
				if tombstone, ok := obj.(cache.DeletedFinalStateUnknown); ok {
					obj = tombstone.Obj
				}
				if deleted, ok := obj.(P); ok {
					onDelete(deleted)
				}
			},
		},
	})
	return controller.RunWithContext
}
