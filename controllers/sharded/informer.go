package sharded

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

var _ cache.Informer = informer{}

// An informer calls event handlers for the objects that the member serves. When the member starts to serve a Virtual Node, the handlers
// are called for all objects of that Virtual Node, as for an initial list. After that, they are called for every change. No handler is
// called when a Virtual Node moves to another member.
//
// A complete informer calls them for all objects instead, from the full caches: see relay.go.
type informer struct {
	*notifier
	// convert converts a cached object to the Go type that the handlers expect.
	convert conversion
	// fullCaches is empty unless the informer is complete.
	fullCaches []*fullCache
	// synced is closed when the member has started, and fullCaches are filled.
	synced <-chan struct{}
}

// newOwnInformer returns an informer for the member's own objects. Its handlers get objects of the same Go type as like, which may be nil.
func (k *kind) newOwnInformer(like client.Object) informer {
	return informer{notifier: k.notifier, convert: k.conversionTo(like), synced: k.caches.Started()}
}

// newCompleteInformer is like newOwnInformer, for the objects of all members.
func (k *kind) newCompleteInformer(like client.Object) informer {
	i := k.newOwnInformer(like)
	var checkers []toolscache.DoneChecker
	for _, lw := range k.listWatches {
		full := lw.fullCache(formOf(like))
		i.fullCaches = append(i.fullCaches, full)
		checkers = append(checkers, full.HasSyncedChecker())
	}
	synced := make(chan struct{})
	i.synced = synced
	k.caches.whenDone(checkers, func() { close(synced) })
	return i
}

func (i informer) isComplete() bool { return len(i.fullCaches) > 0 }

// whenDone calls f in another goroutine when all checkers are done, unless the caches stop first.
func (c *caches) whenDone(checkers []toolscache.DoneChecker, f func()) {
	go func() {
		if toolscache.WaitFor(c.lifetime, "", checkers...) {
			f()
		}
	}()
}

// A notifier passes the events of one kind to all event handlers of that kind.
type notifier struct {
	kind *kind

	mu        sync.Mutex
	listeners map[*listener]bool
	stopped   bool
}

// A notification describes one call of an event handler. A notification without any object marks the end of the initial list.
type notification struct {
	// oldObj is nil if the object is new to this member.
	oldObj client.Object
	// newObj is nil if the object was deleted.
	newObj client.Object
	vn     sharding.VirtualNode
	// version is the resourceVersion of the change.
	version sharding.Version
	// inInitialList is passed to the handler's OnAdd. If it is true, controllers queue the object at low priority.
	inInitialList bool
	// finalStateUnknown is true if the watch missed the deletion, which was only noticed because a later list lacked the object.
	finalStateUnknown bool
}

// object returns the latest state of the object.
func (n notification) object() client.Object {
	if n.newObj != nil {
		return n.newObj
	}
	return n.oldObj
}

// notify queues the notifications for the handlers of all informers that are not complete. It must not block, because the caller holds the
// member's lock.
func (n *notifier) notify(notifications []notification) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.listeners {
		if !l.informer.isComplete() {
			l.queue.Add(&notifications)
		}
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

// AddEventHandler implements cache.Informer. The handler is also called for all objects that the member already serves.
func (i informer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	l := &listener{informer: i, handler: h, queue: workqueue.NewTyped[*[]notification](), synced: make(chan struct{})}
	ctx, cancel := context.WithCancel(i.kind.caches.lifetime)
	l.stopRelays = cancel
	l.relayed = make(map[string]client.Object)
	var err error
	// The member's lock keeps the objects from changing while the listener is added.
	i.kind.caches.Look(func(m *sharding.Member) { err = i.startListener(l, m.Served()) })
	if err != nil {
		return l, err
	}
	endOfInitialList := notification{}
	if !i.isComplete() {
		l.add(endOfInitialList)
		return l, nil
	}
	var relays []toolscache.DoneChecker
	for _, full := range i.fullCaches {
		synced, err := startRelay(ctx, full, l)
		if err != nil {
			return l, errors.Join(err, i.RemoveEventHandler(l))
		}
		relays = append(relays, synced)
	}
	i.kind.caches.whenDone(relays, func() { l.add(endOfInitialList) })
	return l, nil
}

// startListener registers a listener and starts its goroutine. Unless its informer is complete, the listener first receives all objects in
// the Virtual Nodes that the member serves. The caller holds the member's lock.
func (n *notifier) startListener(l *listener, served sharding.Set) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopped {
		return fmt.Errorf("informer of %s has stopped", n.kind.resource)
	}
	n.listeners[l] = true
	go l.run()
	if l.informer.isComplete() {
		return nil
	}
	var notifications []notification
	for _, obj := range n.kind.store.objectsIn(served) {
		notifications = append(notifications, notification{newObj: obj, inInitialList: n.kind.wasHandled(obj)})
	}
	l.add(notifications...)
	return nil
}

// AddEventHandlerWithResyncPeriod implements cache.Informer. It ignores the period: see Options.Resync.
func (i informer) AddEventHandlerWithResyncPeriod(h toolscache.ResourceEventHandler, _ time.Duration) (
	toolscache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandler(h)
}

// AddEventHandlerWithOptions implements cache.Informer. It ignores the resync period: see Options.Resync.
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
	l.stopRelays()
	l.queue.ShutDown()
	return nil
}

// AddIndexers implements cache.Informer.
func (i informer) AddIndexers(indexers toolscache.Indexers) error {
	return i.kind.store.AddIndexes(indexers)
}

// HasSynced implements cache.Informer. It does not wait for the member's own objects: the
// member owns nothing before the start, and may get objects at any later time.
func (i informer) HasSynced() bool { return toolscache.IsDone(i.HasSyncedChecker()) }

// HasSyncedChecker implements cache.Informer.
func (i informer) HasSyncedChecker() toolscache.DoneChecker {
	return doneChecker{name: "sharded cache of " + string(i.kind.resource), done: i.synced}
}

// IsStopped implements cache.Informer.
func (i informer) IsStopped() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.stopped
}

// doneChecker implements toolscache.DoneChecker for a channel.
type doneChecker struct {
	name string
	done <-chan struct{}
}

func (d doneChecker) Name() string          { return d.name }
func (d doneChecker) Done() <-chan struct{} { return d.done }

// A listener calls one event handler, for one notification at a time. Its queue is unbounded to avoid a deadlock: notifications are queued
// under the member's lock, and the handler needs the same lock to read from the cache.
type listener struct {
	informer informer
	handler  toolscache.ResourceEventHandler
	queue    workqueue.TypedInterface[*[]notification]
	// synced is closed when the handler has been called for all objects of the initial list.
	synced chan struct{}
	// stopRelays ends the events from the informer's fullCaches.
	stopRelays context.CancelFunc
	// relayed has the last state of each object that these events have had, by store key. The member's lock guards it.
	relayed map[string]client.Object
}

// add queues calls of the handler.
func (l *listener) add(notifications ...notification) { l.queue.Add(&notifications) }

// run waits until the member has started. It then calls the handler for each queued notification, until the queue is shut down.
func (l *listener) run() {
	<-l.informer.kind.caches.Started()
	for {
		batch, _ := l.queue.Get()
		if l.queue.ShuttingDown() {
			return
		}
		for _, n := range *batch {
			if l.queue.ShuttingDown() {
				return
			}
			l.callHandler(n)
		}
		l.queue.Done(batch)
	}
}

func (l *listener) callHandler(n notification) {
	switch {
	case n.oldObj == nil && n.newObj == nil: // the end of the initial list
		close(l.synced)
	case n.oldObj == nil:
		l.handler.OnAdd(l.convert(n.newObj), n.inInitialList)
	case n.newObj != nil:
		l.handler.OnUpdate(l.convert(n.oldObj), l.convert(n.newObj))
	case n.finalStateUnknown:
		l.handler.OnDelete(toolscache.DeletedFinalStateUnknown{Key: storeKeyOf(n.oldObj), Obj: l.convert(n.oldObj)})
	default:
		l.handler.OnDelete(l.convert(n.oldObj))
	}
}

// convert converts obj to the Go type that the handler expects. If the conversion fails, it logs the error and returns obj.
func (l *listener) convert(obj client.Object) client.Object {
	converted, err := l.informer.convert(obj)
	if err != nil {
		l.informer.kind.caches.Log.Error(err, "event handler called with the object as it is cached")
		return obj
	}
	return converted
}

// HasSynced implements toolscache.ResourceEventHandlerRegistration. It returns true once the handler has been called for all objects
// that the member served when the handler was added, and for all other objects if the informer is complete.
func (l *listener) HasSynced() bool { return toolscache.IsDone(l.HasSyncedChecker()) }

// HasSyncedChecker implements toolscache.ResourceEventHandlerRegistration.
func (l *listener) HasSyncedChecker() toolscache.DoneChecker {
	return doneChecker{name: "event handler of " + string(l.informer.kind.resource), done: l.synced}
}
