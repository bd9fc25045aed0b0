package sharded

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding/listing"
)

// A form says how much of each object a full cache keeps.
type form int

const (
	wholeObjects form = iota
	onlyMetadata
	// onlyIndex keeps what a list selects by: the name, the labels, and the values of the field indexes.
	onlyIndex
	formCount
)

func (f form) String() string { return [formCount]string{"whole objects", "metadata", "index"}[f] }

// formOf returns the form that is enough for an object or a list of this Go type.
func formOf(like runtime.Object) form {
	switch like.(type) {
	case *metav1.PartialObjectMetadata, *metav1.PartialObjectMetadataList:
		return onlyMetadata
	default:
		return wholeObjects
	}
}

// formForList returns the form that has all that a list reads.
func (k *kind) formForList(dst client.ObjectList, options *client.ListOptions) form {
	if k.formForIndexes(indexNamesOf(options)) == wholeObjects {
		return wholeObjects
	}
	return formOf(dst)
}

// formForIndexes returns the form that some indexes read. An index may read any field, unless IndexField has got it for metadata.
func (k *kind) formForIndexes(names []string) form {
	for _, name := range names {
		if _, readsOnlyMetadata := k.metadataIndexes.Load(name); !readsOnlyMetadata {
			return wholeObjects
		}
	}
	return onlyMetadata
}

// indexNamesOf returns the names of the field indexes that a list uses.
func indexNamesOf(options *client.ListOptions) (names []string) {
	if options.FieldSelector == nil {
		return nil
	}
	for _, requirement := range options.FieldSelector.Requirements() {
		names = append(names, listing.FieldIndexName(requirement.Field))
	}
	return names
}

// A fullCache has an entry for each object of a listWatch: for those of every member, and for those without a label. It is an ordinary
// informer, and takes no part in handoffs. It starts when a list or a watch first needs it, and an index stops when it is replaced.
//
// The standard cache of controller-runtime cannot be used instead, because it does not tell which resourceVersion it has reached.
type fullCache struct {
	toolscache.SharedIndexInformer
	entries   *listing.Cache[*entry]
	listWatch *listWatch
	// running ends when the cache stops.
	running context.Context
	stop    context.CancelFunc
	form    form
	// fixedIndexes are the field indexes of a cache with the form onlyIndex. It cannot add others, because it has no objects.
	fixedIndexes []toolscache.IndexFunc

	// indexMu keeps two lists from adding the same index.
	indexMu sync.Mutex

	mu sync.Mutex
	// newest has the newest change that has arrived, for each Virtual Node.
	newest versionsByVN
}

// fullCaches has the full caches that have been needed so far.
type fullCaches struct {
	startMu sync.Mutex
	byForm  [formCount]atomic.Pointer[fullCache]
}

// anyFilled returns the filled cache that keeps the most, or nil.
func (c *fullCaches) anyFilled() *fullCache {
	for f := range formCount {
		if full := c.byForm[f].Load(); full != nil && full.HasSynced() {
			return full
		}
	}
	return nil
}

// fullCache returns the full cache of a form. The first call starts it. A cache of whole objects replaces the index.
func (lw *listWatch) fullCache(f form) *fullCache {
	all := &lw.fullCaches
	all.startMu.Lock()
	defer all.startMu.Unlock()
	if whole := all.byForm[wholeObjects].Load(); whole != nil && f == onlyIndex {
		return whole
	}
	if all.byForm[f].Load() == nil {
		all.byForm[f].Store(lw.startFullCache(f))
	}
	if index := all.byForm[onlyIndex].Load(); index != nil && f == wholeObjects {
		all.byForm[onlyIndex].Store(nil)
		index.stop()
	}
	return all.byForm[f].Load()
}

// isReplaced reports whether this is an index that a cache of whole objects has replaced.
func (f *fullCache) isReplaced() bool { return f.form == onlyIndex && f.running.Err() != nil }

func (lw *listWatch) startFullCache(f form) *fullCache {
	k := lw.kind
	full := &fullCache{listWatch: lw, form: f, newest: make(versionsByVN)}
	indexers := toolscache.Indexers{toolscache.NamespaceIndex: func(e any) ([]string, error) { return []string{e.(*entry).namespaceName()}, nil }}
	watched := f
	resyncPeriod := max(k.caches.resync.Period, 0)
	if f == onlyIndex {
		watched = k.formForIndexes(full.fixIndexes(indexers))
		resyncPeriod = 0
	}
	if f == onlyIndex && k.hasOwnTransform {
		watched = wholeObjects // the transform may not accept metadata, and may set labels
	}
	source := &toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list := k.newListOf(watched)
			return list, lw.client.List(ctx, list, lw.narrow(query{}.listOptions(options)))
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return lw.client.Watch(ctx, k.newListOf(watched), lw.narrow(query{}.listOptions(options)))
		},
	}
	full.SharedIndexInformer = toolscache.NewSharedIndexInformer(source, k.newObjectOf(watched), resyncPeriod, indexers)
	full.entries = listing.New(full.GetIndexer(), (*entry).labelSet, (*entry).namespaceName)
	full.running, full.stop = context.WithCancel(k.caches.lifetime)
	_ = full.SetTransform(full.toEntry) // fails only after the start
	k.caches.Log.Info("watching all objects of a kind, for a list or a watch that is not limited to the member's own", "resource", lw.resource,
		"keeping", f.String())
	go func() {
		<-k.caches.Started()
		full.RunWithContext(full.running)
	}()
	return full
}

// fixIndexes sets fixedIndexes to the field indexes that the kind has now. It adds them to indexers, and returns their names.
func (f *fullCache) fixIndexes(indexers toolscache.Indexers) (names []string) {
	for name, index := range f.listWatch.kind.store.FieldIndexes() {
		position := len(f.fixedIndexes)
		indexers[name] = func(e any) ([]string, error) { return e.(*entry).indexValues[position], nil }
		f.fixedIndexes = append(f.fixedIndexes, index)
		names = append(names, name)
	}
	return names
}

// toEntry is the transform of the informer.
func (f *fullCache) toEntry(item any) (any, error) {
	obj, isObject := item.(client.Object)
	if !isObject {
		return item, nil // it is an entry already
	}
	vn := f.listWatch.kind.caches.virtualNodeOrNone(obj)
	f.mu.Lock()
	f.newest.raise(vn, versionOf(obj))
	f.mu.Unlock()
	obj = f.prepare(obj)
	e := newEntry(obj, vn)
	if f.form != onlyIndex {
		e.keep(obj)
	}
	for _, index := range f.fixedIndexes {
		values, err := index(obj)
		if err != nil {
			return nil, err
		}
		e.indexValues = append(e.indexValues, values)
	}
	return e, nil
}

func (f *fullCache) prepare(obj client.Object) client.Object {
	if f.form == wholeObjects {
		return f.listWatch.sharedOrPrepared(obj)
	}
	return f.listWatch.prepare(obj)
}

// sharedOrPrepared is like prepare. But if the member's own cache or a full cache has this version already, it returns that copy. So no
// object is in memory twice.
func (lw *listWatch) sharedOrPrepared(obj client.Object) client.Object {
	key := storeKeyOf(obj)
	if own, ok := lw.kind.store.get(key); ok && versionOf(own) == versionOf(obj) {
		return own
	}
	if full := lw.fullCaches.byForm[wholeObjects].Load(); full != nil {
		if e := full.entryFor(key); e != nil && e.version == versionOf(obj) {
			return e.object()
		}
	}
	return lw.prepare(obj)
}

func (f *fullCache) entryFor(key string) *entry {
	item, _, _ := f.GetIndexer().GetByKey(key) // an indexer returns no error
	e, _ := item.(*entry)
	return e
}

// newestChanges returns the newest change in each Virtual Node. No entry is newer.
func (f *fullCache) newestChanges() versionsByVN {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.newest)
}

// hasIndexes reports whether the cache has all the named indexes.
func (f *fullCache) hasIndexes(names []string) bool {
	return !slices.ContainsFunc(names, f.lacksIndex)
}

func (f *fullCache) lacksIndex(name string) bool { return !f.entries.HasIndex(name) }

// addIndexes copies the named indexes from the member's own cache.
func (f *fullCache) addIndexes(names []string) error {
	f.indexMu.Lock()
	defer f.indexMu.Unlock()
	for _, name := range names {
		if !f.lacksIndex(name) {
			continue
		}
		index := f.listWatch.kind.store.FieldIndexes()[name]
		if index == nil {
			return fmt.Errorf("no index with name %s exists", name)
		}
		ofEntry := func(e any) ([]string, error) { return index(e.(*entry).object()) }
		if err := f.entries.AddIndexes(toolscache.Indexers{name: ofEntry}); err != nil {
			return err
		}
	}
	return nil
}

// list returns the entries that match options, after the cache has caught up.
func (f *fullCache) list(ctx context.Context, options *client.ListOptions) ([]*entry, error) {
	if err := f.addIndexes(indexNamesOf(options)); err != nil {
		return nil, err
	}
	if err := f.catchUp(ctx); err != nil {
		return nil, err
	}
	if f.isReplaced() {
		return f.listWatch.fullCache(wholeObjects).list(ctx, options)
	}
	return f.entries.List(options)
}
