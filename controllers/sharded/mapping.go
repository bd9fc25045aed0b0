package sharded

import (
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// A mapping finds the Virtual Node of an object, and builds the selectors for listing and watching Virtual Nodes. The selectors only save
// traffic: the member also checks each object that it receives, and drops those from other Virtual Nodes.
type mapping interface {
	// virtualNodeOf returns the Virtual Node of an object. It returns an error if the label, namespace or UID that determines the Virtual
	// Node is missing or invalid.
	virtualNodeOf(obj client.Object) (sharding.VirtualNode, error)
	// virtualNodeOfKey returns the Virtual Node of the object with this key. It returns false if the key is not enough to compute that.
	virtualNodeOfKey(key client.ObjectKey) (sharding.VirtualNode, bool)
	// usesUID reports whether the UID of an object decides its Virtual Node.
	usesUID() bool
	// queryFor returns a query that selects the objects of vns.
	queryFor(vns sharding.Set) (query, error)
}

func newMapping(spec lbv1alpha1.WatchGroupSpec) (mapping, error) {
	ranges, usesShardRange, err := wire.ShardRanges(spec)
	if err != nil {
		return nil, err
	}
	if usesShardRange {
		return hashMapping{ranges: ranges}, nil
	}
	return labelMapping{buckets: wire.Buckets(spec)}, nil
}

// virtualNodeOrNone returns the Virtual Node of an object as the API server has sent it, or noVirtualNode.
func (c *caches) virtualNodeOrNone(obj client.Object) sharding.VirtualNode {
	vn, err := c.mapping.virtualNodeOf(obj)
	if err != nil {
		return noVirtualNode
	}
	return vn
}

// A query holds the selectors for a list or watch request.
type query struct {
	// labelSelector is nil if the query does not filter by labels.
	labelSelector labels.Selector
	// shardSelector is empty if the query does not filter by hash ranges.
	shardSelector string
	// shardVNs are the Virtual Nodes that shardSelector selects.
	shardVNs sharding.Set
}

// listOptions combines the given options with the query's selectors, and returns them as options for the controller-runtime client.
func (q query) listOptions(raw metav1.ListOptions) *client.ListOptions {
	raw.ShardSelector = q.shardSelector
	return &client.ListOptions{LabelSelector: q.labelSelector, Limit: raw.Limit, Continue: raw.Continue, Raw: &raw}
}

// labelMapping reads the Virtual Node of an object from a label. It is used if the WatchGroup's selector is "Labels".
type labelMapping struct {
	buckets sharding.Buckets
}

func (m labelMapping) virtualNodeOf(obj client.Object) (sharding.VirtualNode, error) {
	return sharding.ParseVirtualNode(obj.GetLabels()[sharding.LabelVirtualNode], m.buckets.V)
}

func (labelMapping) virtualNodeOfKey(client.ObjectKey) (sharding.VirtualNode, bool) { return 0, false }

func (labelMapping) usesUID() bool { return false }

func (m labelMapping) queryFor(vns sharding.Set) (query, error) {
	selector, _ := m.buckets.Selector(vns)
	requirement, err := labels.NewRequirement(selector.Label, selection.In, selector.Values)
	if err != nil {
		return query{}, fmt.Errorf("selector for shards %s: %w", vns, err)
	}
	return query{labelSelector: labels.NewSelector().Add(*requirement)}, nil
}

// hashMapping computes the Virtual Node of an object from the hash of its namespace or UID. It is used if the WatchGroup's selector is
// "ShardRange".
type hashMapping struct {
	ranges sharding.HashRanges
}

func (m hashMapping) virtualNodeOf(obj client.Object) (sharding.VirtualNode, error) {
	value := obj.GetNamespace()
	if m.usesUID() {
		value = string(obj.GetUID())
	}
	if value == "" {
		return 0, fmt.Errorf("object %s has no %s", client.ObjectKeyFromObject(obj), m.ranges.Key)
	}
	return m.ranges.Of(value), nil
}

func (m hashMapping) virtualNodeOfKey(key client.ObjectKey) (sharding.VirtualNode, bool) {
	if m.ranges.Key != sharding.ShardByNamespace || key.Namespace == "" {
		return 0, false
	}
	return m.ranges.Of(key.Namespace), true
}

func (m hashMapping) usesUID() bool { return m.ranges.Key == sharding.ShardByUID }

func (m hashMapping) queryFor(vns sharding.Set) (query, error) {
	if vns.Empty() {
		return query{}, errors.New("selector for an empty set of shards")
	}
	selector, selectedVNs := m.ranges.Selector(vns)
	return query{shardSelector: selector, shardVNs: selectedVNs}, nil
}
