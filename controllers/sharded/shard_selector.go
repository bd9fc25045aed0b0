package sharded

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// An API server ignores shard selectors if it does not support them, or if their feature gate is off. It then sends all objects. That only
// costs traffic, so the member keeps working. This file detects the case, and reports it in a log message and a metric.

// probeShardSelector checks whether the API server supports shard selectors. It lists with a selector that should match no object.
// It returns false if the request has failed.
func (lw *listWatch) probeShardSelector(ctx context.Context) (answered bool) {
	byHash, usesHash := lw.kind.caches.mapping.(hashMapping)
	if !usesHash {
		return true
	}
	selectNothing, _ := byHash.ranges.Selector(nil)
	q := query{shardSelector: selectNothing}
	list := lw.kind.newList()
	if err := lw.client.List(ctx, list, q.listOptions(metav1.ListOptions{Limit: 1}), client.InNamespace(lw.namespace)); err != nil {
		return false
	}
	lw.kind.caches.Do(func(m *sharding.Member) {
		if ctx.Err() == nil {
			lw.setUnfiltered(m, meta.LenList(list) > 0)
		}
	})
	return true
}

// retryProbe repeats the check for shard selector support with back-off, until the API server answers or ctx ends. Waiting for the next
// watch to repeat the check would take too long: the current watch may have connected to an API server that has just started, and can last
// for an hour.
func (lw *listWatch) retryProbe(ctx context.Context) {
	delay := membership.Longer(0)
	for membership.Sleep(ctx, delay) {
		if lw.probeShardSelector(ctx) {
			return
		}
		delay = membership.Longer(delay)
	}
}

// detectUnfiltered records that the API server ignores shard selectors, if it has sent an object that the query did not ask for. vn is the
// Virtual Node of the received object.
func (lw *listWatch) detectUnfiltered(m *sharding.Member, q query, vn sharding.VirtualNode) {
	if q.shardSelector != "" && !q.shardVNs.Has(vn) {
		lw.setUnfiltered(m, true)
	}
}

// setUnfiltered records whether the API server ignores shard selectors. When the value changes, it updates the metric. When it becomes
// true, it also logs a message.
func (lw *listWatch) setUnfiltered(m *sharding.Member, isUnfiltered bool) {
	// The watches of all namespaces have the same result, and the status of a slice has room for one of each kind.
	changed := m.SetUnfiltered(lw.kind.listWatches[0].resource, isUnfiltered)
	if !changed {
		return
	}
	value := 0.0
	if isUnfiltered {
		value = 1
		lw.kind.caches.Log.Info("the API server sends objects that were not selected: its feature gate ShardedListAndWatch is off, or it has none",
			"resource", lw.kind.resource)
	}
	lw.kind.caches.metrics.unfiltered(lw.kind.resource).Set(value)
}

// checkShardSelector returns an error if the list response shows that the API server applied a different shard selector from the requested
// one.
func checkShardSelector(q query, list client.ObjectList) error {
	applied := appliedShardSelector(list)
	if q.shardSelector == "" || applied == "" {
		return nil
	}
	if applied != q.shardSelector {
		return fmt.Errorf("the API server has selected %q and was asked for %q", applied, q.shardSelector)
	}
	return nil
}

// appliedShardSelector returns metadata.shardInfo.selector of a list, or "" if the list has none.
func appliedShardSelector(list client.ObjectList) string {
	switch l := list.(type) {
	case *unstructured.UnstructuredList:
		selector, _, _ := unstructured.NestedString(l.Object, "metadata", "shardInfo", "selector")
		return selector
	case metav1.ShardedListInterface:
		if info := l.GetShardInfo(); info != nil {
			return info.Selector
		}
	}
	return ""
}
