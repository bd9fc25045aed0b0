package sharded

import (
	"context"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	"github.com/drover-sh/drover/internal/sharding/continuous"
)

// An informerChoice returns one of the member's informers for a kind of the group.
type informerChoice func(*groupCache) (cache.Informer, error)

// A movableInformer is an informer that the program has got before the process had a member. It embeds the standard one. If its kind turns
// out to be in the group, its handlers and indexes move to an informer of the member.
type movableInformer struct {
	cache.Informer
	cache    *managerCache
	gvk      schema.GroupVersionKind
	ofMember informerChoice
}

// current returns the informer that serves the kind now. The caller holds the cache's lock.
func (i *movableInformer) current() (cache.Informer, error) {
	if member := i.cache.member.Load(); member != nil && member.kindForGVK(i.gvk) != nil {
		return i.ofMember(member)
	}
	return i.Informer, nil
}

// IsStopped implements cache.Informer. The standard informer stops when the member replaces it.
func (i *movableInformer) IsStopped() bool {
	i.cache.mu.Lock()
	defer i.cache.mu.Unlock()
	current, err := i.current()
	return err != nil || current.IsStopped()
}

// AddIndexers implements cache.Informer.
func (i *movableInformer) AddIndexers(indexers toolscache.Indexers) error {
	i.cache.mu.Lock()
	defer i.cache.mu.Unlock()
	moveTo := func(member *groupCache) error { return member.kindForGVK(i.gvk).store.AddIndexes(indexers) }
	member := i.cache.member.Load()
	if member != nil && member.kindForGVK(i.gvk) != nil {
		return moveTo(member)
	}
	i.cache.indexes = append(i.cache.indexes, movable{gvk: i.gvk, moveTo: moveTo})
	return i.Informer.AddIndexers(indexers)
}

// AddEventHandler implements cache.Informer.
func (i *movableInformer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandlerWithOptions(h, toolscache.HandlerOptions{})
}

// AddEventHandlerWithResyncPeriod implements cache.Informer.
func (i *movableInformer) AddEventHandlerWithResyncPeriod(h toolscache.ResourceEventHandler, period time.Duration) (
	toolscache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandlerWithOptions(h, toolscache.HandlerOptions{ResyncPeriod: &period})
}

// AddEventHandlerWithOptions implements cache.Informer.
func (i *movableInformer) AddEventHandlerWithOptions(h toolscache.ResourceEventHandler, options toolscache.HandlerOptions) (
	toolscache.ResourceEventHandlerRegistration, error) {
	i.cache.mu.Lock()
	defer i.cache.mu.Unlock()
	r := &movableRegistration{handler: continuous.New(h), options: options, synced: make(chan struct{})}
	moveTo := func(*groupCache) error {
		if r.isRemoved {
			return nil
		}
		current, err := i.current()
		if err != nil {
			return err
		}
		return r.attach(current)
	}
	if err := moveTo(nil); err != nil {
		return nil, err
	}
	if i.cache.member.Load() == nil {
		i.cache.handlers = append(i.cache.handlers, movable{gvk: i.gvk, moveTo: moveTo})
	}
	return r, nil
}

// RemoveEventHandler implements cache.Informer.
func (i *movableInformer) RemoveEventHandler(handle toolscache.ResourceEventHandlerRegistration) error {
	r, ok := handle.(*movableRegistration)
	if !ok {
		return fmt.Errorf("informer of %s: %T is not one of its registrations", i.gvk.Kind, handle)
	}
	i.cache.mu.Lock()
	defer i.cache.mu.Unlock()
	r.isRemoved = true
	return r.detach()
}

// A movableRegistration is an event handler of a movableInformer.
type movableRegistration struct {
	handler *continuous.Handler
	options toolscache.HandlerOptions
	// synced is closed when the handler has got all objects of one informer.
	synced     chan struct{}
	syncedOnce sync.Once

	// The cache's lock guards the fields below.

	isRemoved bool
	// detach removes the handler from its informer. It is nil before the first attach.
	detach func() error
}

// attach moves the handler to an informer.
func (r *movableRegistration) attach(to cache.Informer) error {
	if r.detach != nil {
		if err := r.detach(); err != nil {
			return err
		}
	}
	events := r.handler.NextSource()
	ofMember, isOfMember := to.(informer)
	if isOfMember && !ofMember.isComplete() {
		events.Forget() // as after any handoff, the handler gets a Create for each own object
	}
	registration, err := to.AddEventHandlerWithOptions(events, r.options)
	if err != nil {
		return err
	}
	attached, cancel := context.WithCancel(context.Background())
	r.detach = func() error {
		cancel()
		return to.RemoveEventHandler(registration)
	}
	go func() {
		if toolscache.WaitFor(attached, "", registration.HasSyncedChecker()) {
			r.syncedOnce.Do(func() { close(r.synced) })
			if isOfMember {
				events.FinishMove()
			}
		}
	}()
	return nil
}

// HasSynced implements toolscache.ResourceEventHandlerRegistration.
func (r *movableRegistration) HasSynced() bool { return isClosed(r.synced) }

// HasSyncedChecker implements toolscache.ResourceEventHandlerRegistration.
func (r *movableRegistration) HasSyncedChecker() toolscache.DoneChecker {
	return doneChecker{name: "event handler", done: r.synced}
}
