package sharded

import (
	"context"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A sourceCache is the cache for one source of a controller. It gives the source only the member's own objects, if they are enough.
type sourceCache struct {
	*managerCache
	controller *managedController
	// position is the index of the source in controller.sources.
	position int
}

// GetInformer implements cache.Informers.
func (s sourceCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	mayChangeRole := s.controller.wasAddedByLeader && !isClosed(s.controller.isSharded)
	found, err := s.informerFor(ctx, obj, opts, func(member *groupCache) (cache.Informer, error) {
		if own := s.ownInformer(member, obj); own != nil && !mayChangeRole {
			return own, nil
		}
		return member.GetInformer(ctx, obj, opts...)
	})
	if err != nil || !mayChangeRole {
		return found, err
	}
	return leaderInformer{Informer: found, source: s, obj: obj, done: ctx}, nil
}

// ownInformer returns an informer of the member's own objects, or nil if the source needs all objects in the controller's current role.
func (s sourceCache) ownInformer(member *groupCache, obj client.Object) cache.Informer {
	k := member.kindOf(obj)
	if k == nil || !s.controller.currentRole().needsOnlyOwnObjects[s.position] {
		return nil
	}
	return k.newOwnInformer(obj)
}

// A leaderInformer is the informer of a controller that runs on the leader until other members have it. Then its handler moves to the member's
// own objects. Otherwise a new object could be enqueued before the member knows that it owns the object.
type leaderInformer struct {
	cache.Informer
	source sourceCache
	obj    client.Object
	// done ends when the source stops.
	done context.Context
}

// AddEventHandlerWithOptions implements cache.Informer. A source calls no other method to add its handler.
func (i leaderInformer) AddEventHandlerWithOptions(h toolscache.ResourceEventHandler, options toolscache.HandlerOptions) (
	toolscache.ResourceEventHandlerRegistration, error) {
	registration, err := i.Informer.AddEventHandlerWithOptions(h, options)
	if err == nil {
		go i.moveWhenSharded(h, registration)
	}
	return registration, err
}

func (i leaderInformer) moveWhenSharded(h toolscache.ResourceEventHandler, registration toolscache.ResourceEventHandlerRegistration) {
	c := i.source.controller
	if !toolscache.WaitFor(i.done, "", registration.HasSyncedChecker(), doneChecker{name: "role", done: c.isSharded}) {
		return
	}
	own := i.source.ownInformer(c.group.member(), i.obj)
	if own == nil {
		return
	}
	_, err := own.AddEventHandler(h)
	if err == nil {
		err = i.RemoveEventHandler(registration)
	}
	if err != nil {
		c.log.Error(err, "event handler not moved to the member's own objects")
	}
}
