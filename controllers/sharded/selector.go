package sharded

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/wire"
)

// A mapping returns the Virtual Node of an object, and the selector for Virtual Nodes. Selectors only save traffic:
// received objects of other Virtual Nodes are dropped.
type mapping interface {
	// of returns the Virtual Node of an object.
	of(obj client.Object) (sharding.VirtualNode, error)
	// at returns the Virtual Node of the object with a key, or false if the key is not enough to compute it.
	at(key client.ObjectKey) (sharding.VirtualNode, bool)
	// needs names the field that determines the Virtual Node of an object, for errors.
	needs() string
	// byUID reports whether that field is the UID.
	byUID() bool
	// query selects vns.
	query(vns sharding.Set) (query, error)
}

func mappingOf(spec lbv1alpha1.WatchGroupSpec) (mapping, error) {
	ranges, ok, err := wire.ShardRanges(spec)
	if err != nil {
		return nil, err
	}
	if ok {
		return byHash{ranges: ranges}, nil
	}
	return byLabel{buckets: wire.Buckets(spec)}, nil
}

// A query is the selector of a list or watch.
type query struct {
	labels labels.Selector // nil for all
	shard  string          // "" for all
	// selected are the Virtual Nodes that shard selects.
	selected sharding.Set
}

// options returns raw with the query's selectors.
func (q query) options(raw metav1.ListOptions) *client.ListOptions {
	raw.ShardSelector = q.shard
	return &client.ListOptions{LabelSelector: q.labels, Limit: raw.Limit, Continue: raw.Continue, Raw: &raw}
}

// byLabel is the mapping of a group with selector Labels.
type byLabel struct {
	buckets sharding.Buckets
}

func (m byLabel) of(obj client.Object) (sharding.VirtualNode, error) {
	return sharding.ParseVirtualNode(obj.GetLabels()[sharding.LabelVirtualNode], m.buckets.V)
}

func (byLabel) needs() string { return "label " + sharding.LabelVirtualNode }

func (byLabel) byUID() bool { return false }

func (byLabel) at(client.ObjectKey) (sharding.VirtualNode, bool) { return 0, false }

func (m byLabel) query(vns sharding.Set) (query, error) {
	s, _ := m.buckets.Selector(vns)
	r, err := labels.NewRequirement(s.Label, selection.In, s.Values)
	if err != nil {
		return query{}, fmt.Errorf("selector for Virtual Nodes %s: %w", vns, err)
	}
	return query{labels: labels.NewSelector().Add(*r)}, nil
}

// byHash is the mapping of a group with selector ShardRange.
type byHash struct {
	ranges sharding.HashRanges
}

func (m byHash) of(obj client.Object) (sharding.VirtualNode, error) {
	value := obj.GetNamespace()
	if m.byUID() {
		value = string(obj.GetUID())
	}
	if value == "" {
		return 0, fmt.Errorf("object %s has no %s", client.ObjectKeyFromObject(obj), m.ranges.Key)
	}
	return m.ranges.Of(value), nil
}

func (m byHash) needs() string { return string(m.ranges.Key) }

func (m byHash) byUID() bool { return m.ranges.Key == sharding.ShardByUID }

func (m byHash) at(key client.ObjectKey) (sharding.VirtualNode, bool) {
	if m.ranges.Key != sharding.ShardByNamespace || key.Namespace == "" {
		return 0, false
	}
	return m.ranges.Of(key.Namespace), true
}

func (m byHash) query(vns sharding.Set) (query, error) {
	if vns.Empty() {
		return query{}, errors.New("shard selector for no Virtual Nodes")
	}
	shard, selected := m.ranges.Selector(vns)
	return query{shard: shard, selected: selected}, nil
}

// An API server without support for shard selectors, or with the feature gate off, ignores them and sends all
// objects. That only costs traffic, and is reported to the operator.

// probe checks whether the API server supports shard selectors, with one that selects nothing. It returns false if the request has failed.
func (lw *listWatch) probe(ctx context.Context) bool {
	hash, ok := lw.kind.caches.mapping.(byHash)
	if !ok {
		return true
	}
	list := lw.kind.newList()
	nothing := query{}
	nothing.shard, _ = hash.ranges.Selector(nil)
	if err := lw.source.List(ctx, list, nothing.options(metav1.ListOptions{Limit: 1})); err != nil {
		return false
	}
	lw.kind.caches.Do(func(m *sharding.Member) {
		if ctx.Err() == nil {
			lw.unfiltered(m, meta.LenList(list) > 0)
		}
	})
	return true
}

// probeAgain repeats a probe that has failed, until ctx ends. The watch after it may reach a server that has just started, and last for an hour.
func (lw *listWatch) probeAgain(ctx context.Context) {
	for delay := membership.Longer(0); membership.Sleep(ctx, delay); delay = membership.Longer(delay) {
		if lw.probe(ctx) {
			return
		}
	}
}

// sawObject reports an object in vn that the API server has sent.
func (lw *listWatch) sawObject(m *sharding.Member, q query, vn sharding.VirtualNode) {
	if q.shard != "" && !q.selected.Has(vn) {
		lw.unfiltered(m, true)
	}
}

func (lw *listWatch) unfiltered(m *sharding.Member, is bool) {
	if !m.SetUnfiltered(lw.kind.resource, is) {
		return
	}
	value := 0.0
	if is {
		value = 1
		lw.kind.caches.Log.Info("the API server sends objects that were not selected: its feature gate ShardedListAndWatch is off, or it has none",
			"resource", lw.kind.resource)
	}
	lw.kind.caches.metrics.unfiltered(string(lw.kind.resource)).Set(value)
}

// checkShard returns an error if the API server has used another selector than the requested one.
func checkShard(q query, list client.ObjectList) error {
	selected := ""
	switch l := list.(type) {
	case *unstructured.UnstructuredList:
		selected, _, _ = unstructured.NestedString(l.Object, "metadata", "shardInfo", "selector")
	case metav1.ShardedListInterface:
		if info := l.GetShardInfo(); info != nil {
			selected = info.Selector
		}
	}
	if q.shard != "" && selected != "" && selected != q.shard {
		return fmt.Errorf("the API server has selected %q and was asked for %q", selected, q.shard)
	}
	return nil
}
