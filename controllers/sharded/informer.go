package sharded

import (
	"fmt"
	"sync"
	"time"

	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

var _ cache.Informer = informer{}

// An informer calls event handlers for the objects that the member serves. When the member starts to serve a Virtual
// Node, handlers are called for all objects there, as for an initial list, and then for every change. No handler is
// called when a Virtual Node moves to another member.
type informer struct {
	*notifier
	convert conversion // to the type of the informer
}

// A notifier has the event handlers of a kind.
type notifier struct {
	kind *kind

	mu        sync.Mutex
	listeners map[*listener]bool
	stopped   bool
}

// A notice is one call of an event handler: old is nil for an object that is new here, object for a deleted one.
type notice struct {
	old, object client.Object
	vn          sharding.VirtualNode
	version     sharding.Version // of the change
	initial     bool             // as in an initial list: controllers queue the object at low priority
	unseen      bool             // the deletion of old was missed: a later list did not have it
}

// notify queues notices for every handler. It does not block, as the member's lock is held.
func (n *notifier) notify(next []notice) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.listeners {
		l.queue.Add(&next)
	}
}

func (n *notifier) stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = true
	for l := range n.listeners {
		l.queue.ShutDown()
	}
	clear(n.listeners)
}

// AddEventHandler implements cache.Informer. The handler is also called for all objects that are already served.
func (i informer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	l := &listener{informer: i, handler: h, queue: workqueue.NewTyped[*[]notice](), synced: make(chan struct{})}
	var err error
	i.kind.caches.Look(func(m *sharding.Member) { // no object changes meanwhile
		i.mu.Lock()
		defer i.mu.Unlock()
		if i.stopped {
			err = fmt.Errorf("informer of %s has stopped", i.kind.resource)
			return
		}
		i.listeners[l] = true
		var notices []notice
		for _, obj := range i.kind.store.within(m.Served()) {
			notices = append(notices, notice{object: obj, initial: i.kind.initial(obj)})
		}
		notices = append(notices, notice{}) // marks the end of the initial notices
		l.queue.Add(&notices)
		go l.run()
	})
	return l, err
}

// AddEventHandlerWithResyncPeriod implements cache.Informer. The period is ignored: see Options.Resync.
func (i informer) AddEventHandlerWithResyncPeriod(h toolscache.ResourceEventHandler, _ time.Duration) (
	toolscache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandler(h)
}

// AddEventHandlerWithOptions implements cache.Informer. The resync period is ignored: see Options.Resync.
func (i informer) AddEventHandlerWithOptions(h toolscache.ResourceEventHandler, _ toolscache.HandlerOptions) (
	toolscache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandler(h)
}

// RemoveEventHandler implements cache.Informer.
func (i informer) RemoveEventHandler(handle toolscache.ResourceEventHandlerRegistration) error {
	l, ok := handle.(*listener)
	if !ok {
		return fmt.Errorf("informer of %s: %T is not one of its registrations", i.kind.resource, handle)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.listeners, l)
	l.queue.ShutDown()
	return nil
}

// AddIndexers implements cache.Informer.
func (i informer) AddIndexers(indexers toolscache.Indexers) error {
	return i.kind.addIndexers(indexers)
}

// HasSynced implements cache.Informer. It is true once the cache has started. The member owns nothing before, and
// gets objects at any time later.
func (i informer) HasSynced() bool { return toolscache.IsDone(i.HasSyncedChecker()) }

// HasSyncedChecker implements cache.Informer.
func (i informer) HasSyncedChecker() toolscache.DoneChecker {
	return done{name: "sharded cache of " + string(i.kind.resource), ch: i.kind.caches.Started()}
}

// IsStopped implements cache.Informer.
func (i informer) IsStopped() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.stopped
}

type done struct {
	name string
	ch   <-chan struct{}
}

func (d done) Name() string          { return d.name }
func (d done) Done() <-chan struct{} { return d.ch }

// A listener calls one handler for one notice at a time. Its queue is unbounded, as the member must not wait for a
// handler, and a handler may read from the cache.
type listener struct {
	informer informer
	handler  toolscache.ResourceEventHandler
	queue    workqueue.TypedInterface[*[]notice]
	synced   chan struct{}
}

func (l *listener) run() {
	<-l.informer.kind.caches.Started()
	for {
		notices, _ := l.queue.Get()
		if l.queue.ShuttingDown() {
			return
		}
		for _, n := range *notices {
			if l.queue.ShuttingDown() {
				return
			}
			l.call(n)
		}
		l.queue.Done(notices)
	}
}

func (l *listener) call(n notice) {
	switch {
	case n.old == nil && n.object == nil:
		close(l.synced)
	case n.old == nil:
		l.handler.OnAdd(l.convert(n.object), n.initial)
	case n.object != nil:
		l.handler.OnUpdate(l.convert(n.old), l.convert(n.object))
	case n.unseen:
		l.handler.OnDelete(toolscache.DeletedFinalStateUnknown{Key: keyOf(n.old), Obj: l.convert(n.old)})
	default:
		l.handler.OnDelete(l.convert(n.old))
	}
}

func (l *listener) convert(obj client.Object) client.Object {
	converted, err := l.informer.convert(obj)
	if err != nil {
		l.informer.kind.caches.Log.Error(err, "event handler called with the object as it is cached")
		return obj
	}
	return converted
}

// HasSynced implements toolscache.ResourceEventHandlerRegistration: the handler was called for all objects that were
// served when it was added.
func (l *listener) HasSynced() bool { return toolscache.IsDone(l.HasSyncedChecker()) }

// HasSyncedChecker implements toolscache.ResourceEventHandlerRegistration.
func (l *listener) HasSyncedChecker() toolscache.DoneChecker {
	return done{name: "event handler of " + string(l.informer.kind.resource), ch: l.synced}
}
