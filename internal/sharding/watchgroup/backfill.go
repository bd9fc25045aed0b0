package watchgroup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"golang.org/x/time/rate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/drover-sh/drover/internal/sharding"
)

// Backfill labels objects that take part and have no label: objects that were created while the group had no member or the
// webhook was down, and objects without an owner whose names the API server generates after admission. It watches only
// unlabelled objects, which costs nothing once all objects are labelled.
//
// An object is labelled after the objects that it owns: from then on a member reconciles it and must find its children. So the
// backfill labels nothing before it has listed the unlabelled objects of all resources of the group.
type Backfill struct {
	// Groups reads WatchGroups and the Leases of their members from a cache.
	Groups   client.Reader
	Metadata metadata.Interface
	Mapper   meta.RESTMapper
	Owners   *Owners
	Metrics  *Metrics
	// Limit bounds the writes per second.
	Limit *rate.Limiter
	// AuditPeriod is the time between two audits of all labels.
	AuditPeriod time.Duration
	// Changed is called when the result of states or of checkPolicy has changed; may be nil.
	Changed func()

	// woken makes the backfill read the groups before the next tick; may be nil.
	woken    chan struct{}
	queue    workqueue.TypedRateLimitingInterface[item]
	reported map[schema.GroupResource]state // the last result of states, for Changed

	mu      sync.Mutex
	schemes map[schema.GroupResource]scheme // replaced as a whole, never changed
	feeds   map[schema.GroupResource]*feed
	failed  map[schema.GroupResource]error // resources that cannot be watched
	// unprotected is the condition of that name for all groups; nil before the first check.
	unprotected *metav1.Condition
}

var (
	_ manager.Runnable               = &Backfill{}
	_ manager.LeaderElectionRunnable = &Backfill{}
)

// An item is an object in the queue.
type item struct {
	resource schema.GroupResource
	object   cache.ObjectName
}

// A feed watches the unlabelled objects of one resource. Backfill.mu guards the fields that change.
type feed struct {
	resource schema.GroupResource
	mapping  *meta.RESTMapping
	informer cache.SharedIndexInformer
	cancel   context.CancelFunc

	unlabelled map[string]int                 // number of objects in the informer, by namespace
	pending    map[cache.ObjectName]time.Time // creation times of the objects that take part
	delivered  string                         // the newest resourceVersion of an object that the watch has delivered
	lists      map[listKey]*childList
	audit      audit
	labelled   bool      // whether the resource had labelled objects at checked
	checked    time.Time // zero: not yet

	watchErr              error // the last one
	firstFailed, lastFail time.Time
	failedAt              string // the resourceVersion that the watch had reached at firstFailed
}

// count changes the number of unlabelled objects in the namespace of an object.
func (f *feed) count(o any, added int) {
	name, err := cache.DeletionHandlingObjectToName(o)
	if err != nil {
		return
	}
	if f.unlabelled == nil {
		f.unlabelled = make(map[string]int)
	}
	f.unlabelled[name.Namespace] += added
	if f.unlabelled[name.Namespace] == 0 {
		delete(f.unlabelled, name.Namespace)
	}
}

// watchFailed records an error of the watch.
func (f *feed) watchFailed(err error, now time.Time) {
	if version := f.informer.LastSyncResourceVersion(); f.watchErr == nil || version != f.failedAt {
		f.firstFailed = now
		f.failedAt = version
	}
	f.watchErr = err
	f.lastFail = now
}

// persistentError returns the error of a watch that makes no progress. A single error is not reported: the informer watches again
// from the same resourceVersion.
func (f *feed) persistentError() error {
	if f.watchErr == nil || f.informer.LastSyncResourceVersion() != f.failedAt ||
		(f.informer.HasSynced() && f.lastFail.Sub(f.firstFailed) < labelGrace) {
		return nil
	}
	return f.watchErr
}

const (
	backfillWorkers = 8
	// backfillPeriod is how often the backfill reads the WatchGroups, and checks which audits are due.
	backfillPeriod = time.Second
	// syncPeriod is how soon an object is processed again while unlabelled objects are still being listed.
	syncPeriod = 100 * time.Millisecond
	// byOwner and byUID index unlabelled objects by the UID of their controller owner, and by their own UID.
	byOwner = "owner"
	byUID   = "uid"
	// fieldManager names the coordinator in managedFields.
	fieldManager = "drover-watchgroup"
	// policyName is the name of the policies that protect the labels.
	policyName = "drover-watchgroup-label"
)

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (*Backfill) NeedLeaderElection() bool { return true }

// Start implements manager.Runnable. It runs until ctx ends.
func (b *Backfill) Start(ctx context.Context) error {
	b.queue = workqueue.NewTypedRateLimitingQueue(
		workqueue.NewTypedItemExponentialFailureRateLimiter[item](50*time.Millisecond, 30*time.Second))
	var workers sync.WaitGroup
	for range backfillWorkers {
		workers.Go(func() {
			for b.processNext(ctx) {
			}
		})
	}
	workers.Go(func() { wait.UntilWithContext(ctx, b.checkPolicy, checkPeriod) })
	workers.Go(func() { b.runAudits(ctx) })
	ticks := time.NewTicker(backfillPeriod)
	defer ticks.Stop()
	for {
		if err := b.readGroups(ctx); err != nil {
			log.FromContext(ctx).Error(err, "Backfill cannot read the WatchGroups")
		}
		b.reportChanges()
		select {
		case <-ctx.Done():
			b.queue.ShutDown()
			workers.Wait()
			return nil
		case <-ticks.C:
		case <-b.woken:
		}
	}
}

// wake makes the backfill read the groups at once.
func (b *Backfill) wake() {
	select {
	case b.woken <- struct{}{}:
	default:
	}
}

// readGroups starts and stops feeds so that there is one for each resource of the WatchGroups. A group without a member has feeds,
// too, so that its status shows a missing permission before the first member starts.
func (b *Backfill) readGroups(ctx context.Context) error {
	all, err := readSchemes(ctx, b.Groups)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.feeds
	b.feeds = make(map[schema.GroupResource]*feed)
	b.failed = make(map[schema.GroupResource]error)
	for gr := range all {
		f := before[gr]
		err := error(nil)
		if f == nil {
			f, err = b.open(ctx, gr)
		}
		if err != nil {
			b.failed[gr] = err
			continue
		}
		b.feeds[gr] = f
	}
	for gr, f := range before {
		if b.feeds[gr] == nil {
			f.cancel()
		}
	}
	if !reflect.DeepEqual(all, b.schemes) {
		b.schemes = all
		// Other objects may take part now, and the watches deliver no event for them.
		for _, f := range b.feeds {
			for _, o := range f.informer.GetStore().List() {
				b.enqueue(f, o)
			}
		}
	}
	return nil
}

// open starts to watch the unlabelled objects of a resource.
func (b *Backfill) open(ctx context.Context, gr schema.GroupResource) (*feed, error) {
	mapping, err := mappingOf(b.Mapper, gr)
	if err != nil {
		return nil, err
	}
	informer := metadatainformer.NewFilteredMetadataInformer(b.Metadata, mapping.Resource, metav1.NamespaceAll, 0,
		cache.Indexers{
			byOwner: indexBy(func(o metav1.Object) types.UID { return ownerOf(o).UID }),
			byUID:   indexBy(metav1.Object.GetUID),
		},
		func(o *metav1.ListOptions) { o.LabelSelector = "!" + sharding.LabelVirtualNode }).Informer()
	f := &feed{resource: gr, mapping: mapping, informer: informer, pending: make(map[cache.ObjectName]time.Time)}
	_, handled := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { b.delivered(f, o, 1) },
		UpdateFunc: func(_, o any) { b.delivered(f, o, 0) },
		DeleteFunc: func(o any) { b.removed(f, o) },
	})
	if err := errors.Join(handled, informer.SetTransform(stripManagedFields),
		informer.SetWatchErrorHandlerWithContext(func(_ context.Context, _ *cache.Reflector, err error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			f.watchFailed(err, time.Now())
		})); err != nil {
		return nil, fmt.Errorf("watching %s: %w", gr, err)
	}
	ctx, f.cancel = context.WithCancel(ctx)
	go informer.RunWithContext(ctx)
	return f, nil
}

func stripManagedFields(o any) (any, error) {
	if m, err := meta.Accessor(o); err == nil {
		m.SetManagedFields(nil)
	}
	return o, nil
}

// ownerOf returns the reference to the controller owner, an empty one if there is none.
func ownerOf(o metav1.Object) metav1.OwnerReference {
	if ref := metav1.GetControllerOfNoCopy(o); ref != nil {
		return *ref
	}
	return metav1.OwnerReference{}
}

func indexBy(uid func(metav1.Object) types.UID) cache.IndexFunc {
	return func(o any) ([]string, error) {
		m, err := meta.Accessor(o)
		if err != nil || uid(m) == "" {
			return nil, err
		}
		return []string{string(uid(m))}, nil
	}
}

func (b *Backfill) enqueue(f *feed, o any) {
	if name, err := cache.DeletionHandlingObjectToName(o); err == nil {
		b.queue.Add(item{resource: f.resource, object: name})
	}
}

// delivered handles an object that the watch has delivered. added is the change in the number of objects.
func (b *Backfill) delivered(f *feed, o any, added int) {
	b.mu.Lock()
	f.count(o, added)
	if m, err := meta.Accessor(o); err == nil && (f.delivered == "" || newer(m.GetResourceVersion(), f.delivered)) {
		f.delivered = m.GetResourceVersion()
	}
	b.mu.Unlock()
	b.enqueue(f, o)
}

// removed handles an object that has been labelled or deleted. Its owner may have waited for that. The objects that it owns may
// take part only now, if they have more than maxDepth owners.
func (b *Backfill) removed(f *feed, o any) {
	b.mu.Lock()
	f.count(o, -1)
	b.mu.Unlock()
	b.enqueue(f, o)
	if unknown, ok := o.(cache.DeletedFinalStateUnknown); ok {
		o = unknown.Obj
	}
	m, err := meta.Accessor(o)
	if err != nil {
		return
	}
	b.unlabelled(byOwner, m.GetUID(), b.enqueue)
	if owner := ownerOf(m).UID; owner != "" {
		b.unlabelled(byUID, owner, b.enqueue)
	}
}

// unlabelled calls do for the unlabelled objects that an index has for a UID.
func (b *Backfill) unlabelled(index string, uid types.UID, do func(*feed, any)) {
	b.mu.Lock()
	feeds := b.feeds
	b.mu.Unlock()
	for _, f := range feeds {
		objects, _ := f.informer.GetIndexer().ByIndex(index, string(uid))
		for _, o := range objects {
			do(f, o)
		}
	}
}

// processNext processes one object. It returns false when the queue is shut down.
func (b *Backfill) processNext(ctx context.Context) bool {
	it, shutdown := b.queue.Get()
	if shutdown {
		return false
	}
	defer b.queue.Done(it)
	switch again, err := b.process(ctx, it); {
	case err != nil:
		if ctx.Err() == nil && !apierrors.IsConflict(err) {
			log.FromContext(ctx).Error(err, "Object is not labelled", "resource", it.resource.String(), "object", it.object.String())
		}
		b.queue.AddRateLimited(it)
	case again > 0:
		b.queue.AddAfter(it, again)
	default:
		b.queue.Forget(it)
	}
	return true
}

// process labels an object if it takes part and all objects that it owns are labelled.
func (b *Backfill) process(ctx context.Context, it item) (again time.Duration, err error) {
	all, f := b.current(it.resource)
	if f == nil {
		return 0, nil
	}
	o, exists, err := f.informer.GetIndexer().GetByKey(it.object.String())
	if err != nil {
		return 0, err
	}
	object, ok := o.(*metav1.PartialObjectMetadata)
	if !exists || !ok {
		b.setPending(f, it.object, time.Time{})
		return 0, nil
	}
	if !b.synced(all[it.resource].siblings) {
		return syncPeriod, nil
	}
	want, takes, err := b.want(ctx, all, f, object)
	if err != nil {
		return 0, err
	}
	if !takes {
		b.setPending(f, it.object, time.Time{})
		return 0, nil
	}
	b.setPending(f, it.object, object.CreationTimestamp.Time)
	if unseen, err := b.hasUnseenChildren(ctx, f, all[it.resource].siblings, object); unseen || err != nil {
		return syncPeriod, err
	}
	if waits, err := b.waitsForChildren(ctx, all, f, object); waits || err != nil {
		return 0, err
	}
	if err := b.label(ctx, f.mapping, object, want); err != nil {
		return 0, err
	}
	b.Metrics.Late.WithLabelValues(it.resource.String()).Observe(time.Since(object.CreationTimestamp.Time).Seconds())
	return 0, nil
}

// current returns the schemes, and the feed of a resource, nil if there is none.
func (b *Backfill) current(gr schema.GroupResource) (map[schema.GroupResource]scheme, *feed) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.schemes, b.feeds[gr]
}

// synced reports whether the unlabelled objects of these resources have been listed.
func (b *Backfill) synced(resources map[schema.GroupResource]bool) bool {
	for gr := range resources {
		if _, f := b.current(gr); f == nil || !f.informer.HasSynced() {
			return false
		}
	}
	return true
}

// setPending records the creation time of an object that has to be labelled; zero: it does not have to be.
func (b *Backfill) setPending(f *feed, object cache.ObjectName, created time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if created.IsZero() {
		delete(f.pending, object)
	} else {
		f.pending[object] = created
	}
}

// want returns the labels that an object has to have, and false if it does not take part.
func (b *Backfill) want(ctx context.Context, all map[schema.GroupResource]scheme, f *feed,
	object *metav1.PartialObjectMetadata) (labels, bool, error) {
	s := all[f.resource]
	owner, err := b.Owners.lineage(ctx, all, s, object.Namespace, object)
	if err != nil || !takesPart(s, object, owner) {
		return labels{}, false, err
	}
	kind := f.mapping.GroupVersionKind
	want, ok := labelled(s, object, sharding.ObjectRef{Group: kind.Group, Kind: kind.Kind, Namespace: object.Namespace, Name: object.Name}, owner)
	return want, ok, nil
}

// label writes the two labels if the object has not changed since it was read.
func (b *Backfill) label(ctx context.Context, mapping *meta.RESTMapping, object *metav1.PartialObjectMetadata, want labels) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{
		"uid": object.UID, "resourceVersion": object.ResourceVersion,
		"labels": map[string]string{sharding.LabelVirtualNode: want.virtualNode, sharding.LabelBucket: want.bucket},
	}})
	if err != nil {
		return err
	}
	if err := b.Limit.Wait(ctx); err != nil {
		return err
	}
	patched, err := b.Metadata.Resource(mapping.Resource).Namespace(object.Namespace).Patch(ctx, object.Name,
		types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err == nil && read(patched) != want {
		err = fmt.Errorf("the API server has removed the labels; MutatingAdmissionPolicy %s must exempt the coordinator's user", policyName)
	}
	if err != nil {
		return fmt.Errorf("labelling %s %s/%s: %w", mapping.Resource.GroupResource(), object.Namespace, object.Name, err)
	}
	return nil
}
