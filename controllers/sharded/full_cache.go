package sharded

import (
	"context"
	"fmt"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// A form says how much of each object a full cache has.
type form int

const (
	wholeObjects form = iota
	onlyMetadata
)

// formOf returns the form that is enough for an object or a list of this Go type.
func formOf(like runtime.Object) form {
	switch like.(type) {
	case *metav1.PartialObjectMetadata, *metav1.PartialObjectMetadataList:
		return onlyMetadata
	default:
		return wholeObjects
	}
}

// formForList returns the form that a list needs. An index may read any field, unless IndexField has got it for metadata.
func (k *kind) formForList(dst client.ObjectList, options *client.ListOptions) form {
	if options.FieldSelector == nil {
		return formOf(dst)
	}
	for _, requirement := range options.FieldSelector.Requirements() {
		if _, readsOnlyMetadata := k.metadataIndexes.Load(requirement.Field); !readsOnlyMetadata {
			return wholeObjects
		}
	}
	return formOf(dst)
}

// A fullCache has all objects of a kind in the namespace of a listWatch: those of every member, and those without a label. It is an ordinary
// informer, and takes no part in handoffs. It starts when Options.CompleteReads first needs it, and runs until the manager stops.
//
// The standard cache of controller-runtime cannot be used instead, because it does not tell which resourceVersion it has reached.
type fullCache struct {
	toolscache.SharedIndexInformer
	listWatch *listWatch
	// indexMu keeps two lists from adding the same index.
	indexMu sync.Mutex
}

// fullCaches has the full caches that have been needed so far.
type fullCaches struct {
	mu     sync.Mutex
	byForm map[form]*fullCache
}

// fullCache returns the full cache of a form. The first call starts it.
func (lw *listWatch) fullCache(f form) *fullCache {
	lw.fullCaches.mu.Lock()
	defer lw.fullCaches.mu.Unlock()
	if lw.fullCaches.byForm == nil {
		lw.fullCaches.byForm = make(map[form]*fullCache)
	}
	if lw.fullCaches.byForm[f] == nil {
		lw.fullCaches.byForm[f] = lw.startFullCache(f)
	}
	return lw.fullCaches.byForm[f]
}

func (lw *listWatch) startFullCache(f form) *fullCache {
	k := lw.kind
	newList := k.newList
	example := k.newObject()
	if f == onlyMetadata {
		newList = k.newMetadataList
		example = k.newMetadata()
	}
	source := &toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list := newList()
			return list, lw.client.List(ctx, list, query{}.listOptions(options), client.InNamespace(lw.namespace))
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return lw.client.Watch(ctx, newList(), query{}.listOptions(options), client.InNamespace(lw.namespace))
		},
	}
	informer := toolscache.NewSharedIndexInformer(source, example, 0, toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc})
	_ = informer.SetTransform(func(obj any) (any, error) { // fails only after the start
		if o, ok := obj.(client.Object); ok {
			return k.applyTransform(o), nil
		}
		return obj, nil
	})
	k.caches.Log.Info("caching all objects of a kind, for a list or a watch that is not limited to the member's own", "resource", lw.resource,
		"onlyMetadata", f == onlyMetadata)
	go func() {
		<-k.caches.Started()
		informer.RunWithContext(k.caches.lifetime)
	}()
	return &fullCache{SharedIndexInformer: informer, listWatch: lw}
}

// addIndexesFor copies the indexes that a field selector needs from the member's cache. selector may be nil.
func (f *fullCache) addIndexesFor(selector fields.Selector) error {
	if selector == nil {
		return nil
	}
	k := f.listWatch.kind
	f.indexMu.Lock()
	defer f.indexMu.Unlock()
	for _, requirement := range selector.Requirements() {
		name := fieldIndexName(requirement.Field)
		if f.GetIndexer().GetIndexers()[name] != nil {
			continue
		}
		var index toolscache.IndexFunc
		k.caches.Look(func(*sharding.Member) { index = k.store.indexer.GetIndexers()[name] })
		if index == nil {
			return fmt.Errorf("field selector %s: no index with name %s exists", selector, name)
		}
		if err := f.AddIndexers(toolscache.Indexers{name: index}); err != nil {
			return err
		}
	}
	return nil
}

// list returns the objects that match options, after the cache has caught up.
func (f *fullCache) list(ctx context.Context, options *client.ListOptions) ([]client.Object, error) {
	if err := f.addIndexesFor(options.FieldSelector); err != nil {
		return nil, err
	}
	if err := f.catchUp(ctx); err != nil {
		return nil, err
	}
	return selectObjects(f.GetIndexer(), options, func(client.Object) bool { return true })
}
