package sharded

import (
	"maps"
	"sync"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A continuousHandler makes the move of an event handler to another informer look like a new list of one informer. A program may count objects
// or keep their state. So it gets an update for each object that it knows already, and a deletion for each that the new informer lacks.
type continuousHandler struct {
	inner toolscache.ResourceEventHandler

	// mu keeps the old and the new informer from calling the handler at the same time.
	mu sync.Mutex
	// current is the only source whose events count.
	current *eventSource
	// known has the last state of each object that the handler has got, by store key. It is nil after the move.
	known map[string]any
	// unconfirmed has the known objects that the current source has not reported yet.
	unconfirmed map[string]any
}

func newContinuousHandler(inner toolscache.ResourceEventHandler) *continuousHandler {
	return &continuousHandler{inner: inner, known: make(map[string]any)}
}

// nextSource returns the handler for the next informer.
func (h *continuousHandler) nextSource() *eventSource {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unconfirmed = maps.Clone(h.known)
	h.current = &eventSource{h}
	return h.current
}

// An eventSource passes the events of one informer to a continuousHandler.
type eventSource struct {
	*continuousHandler
}

// pass records the state of an object, which is nil after its deletion, and calls deliver with the state before.
func (s *eventSource) pass(key string, state any, deliver func(known any)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != s {
		return
	}
	known := s.known[key]
	delete(s.known, key)
	delete(s.unconfirmed, key)
	if s.known != nil && state != nil {
		s.known[key] = state
	}
	deliver(known)
}

func keyOfEvent(obj any) string {
	key, _ := toolscache.DeletionHandlingMetaNamespaceKeyFunc(obj) // fails only for objects without metadata
	return key
}

// OnAdd implements toolscache.ResourceEventHandler.
func (s *eventSource) OnAdd(obj any, inInitialList bool) {
	s.pass(keyOfEvent(obj), obj, func(known any) {
		if known != nil && known.(client.Object).GetUID() == obj.(client.Object).GetUID() {
			s.inner.OnUpdate(known, obj)
			return
		}
		if known != nil {
			s.inner.OnDelete(toolscache.DeletedFinalStateUnknown{Key: keyOfEvent(known), Obj: known})
		}
		s.inner.OnAdd(obj, inInitialList)
	})
}

// OnUpdate implements toolscache.ResourceEventHandler.
func (s *eventSource) OnUpdate(oldObj, newObj any) {
	s.pass(keyOfEvent(newObj), newObj, func(any) { s.inner.OnUpdate(oldObj, newObj) })
}

// OnDelete implements toolscache.ResourceEventHandler.
func (s *eventSource) OnDelete(obj any) {
	s.pass(keyOfEvent(obj), nil, func(any) { s.inner.OnDelete(obj) })
}

// finishMove is called when the source has reported its initial objects.
func (s *eventSource) finishMove() {
	s.mu.Lock()
	for key, obj := range s.unconfirmed {
		s.inner.OnDelete(toolscache.DeletedFinalStateUnknown{Key: key, Obj: obj})
	}
	s.mu.Unlock()
	s.forget()
}

// forget makes the handler pass on all further events as they are.
func (h *continuousHandler) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.known = nil
	h.unconfirmed = nil
}
