// Package continuous moves an event handler from one informer to another without a gap. It does not register the handler: its caller does.
package continuous

import (
	"maps"
	"sync"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A Handler makes the move of an event handler to another informer look like a new list of one informer. A program may count objects
// or keep their state. So it gets an update for each object that it knows already, and a deletion for each that the new informer lacks.
type Handler struct {
	inner toolscache.ResourceEventHandler

	// mu keeps the old and the new informer from calling the handler at the same time.
	mu sync.Mutex
	// current is the only source whose events count.
	current *Source
	// known has the last state of each object that the handler has got, by store key. It is nil after the move.
	known map[string]any
	// unconfirmed has the known objects that the current source has not reported yet.
	unconfirmed map[string]any
}

// New returns a Handler that calls inner.
func New(inner toolscache.ResourceEventHandler) *Handler {
	return &Handler{inner: inner, known: make(map[string]any)}
}

// NextSource returns the handler for the next informer.
func (h *Handler) NextSource() *Source {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unconfirmed = maps.Clone(h.known)
	h.current = &Source{h}
	return h.current
}

// A Source passes the events of one informer to a Handler.
type Source struct {
	*Handler
}

// pass records the state of an object, which is nil after its deletion, and calls deliver with the state before.
func (s *Source) pass(key string, state any, deliver func(known any)) {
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
func (s *Source) OnAdd(obj any, inInitialList bool) {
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
func (s *Source) OnUpdate(oldObj, newObj any) {
	s.pass(keyOfEvent(newObj), newObj, func(any) { s.inner.OnUpdate(oldObj, newObj) })
}

// OnDelete implements toolscache.ResourceEventHandler.
func (s *Source) OnDelete(obj any) {
	s.pass(keyOfEvent(obj), nil, func(any) { s.inner.OnDelete(obj) })
}

// FinishMove is called when the source has reported its initial objects.
func (s *Source) FinishMove() {
	s.mu.Lock()
	for key, obj := range s.unconfirmed {
		s.inner.OnDelete(toolscache.DeletedFinalStateUnknown{Key: key, Obj: obj})
	}
	s.mu.Unlock()
	s.Forget()
}

// Forget makes the handler pass on all further events as they are.
func (h *Handler) Forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.known = nil
	h.unconfirmed = nil
}
