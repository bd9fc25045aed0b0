package runner

import (
	"context"
	"errors"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// Hub has the latest feed of each cluster with subscribers. A subscriber gets the latest state when it can receive, so a
// slow one skips states and needs no buffer.
type Hub struct {
	mu     sync.Mutex
	topics map[string]*topic
	open   context.Context
	close  context.CancelCauseFunc
}

// MaxSubscribers bounds the subscriptions of a cluster. A manager needs one; former leaders may leave others behind.
const MaxSubscribers = 4

type topic struct {
	latest      *fleetpb.FeedState
	subscribers []*Subscriber // oldest first
}

// Subscriber is one subscription.
type Subscriber struct {
	// Context ends with the subscription. Its cause is the reason.
	context.Context
	// Changed has an element if there is a state that the subscriber has not taken.
	Changed chan struct{}
	cluster string
	end     context.CancelCauseFunc
}

// ErrTooManySubscribers ends the oldest subscription of a cluster.
var ErrTooManySubscribers = errors.New("too many newer subscriptions are open")

// NewHub returns a hub without subscribers.
func NewHub() *Hub {
	h := &Hub{topics: map[string]*topic{}}
	h.open, h.close = context.WithCancelCause(context.Background())
	return h
}

// Close ends all subscriptions, also later ones.
func (h *Hub) Close() { h.close(ErrStopping) }

// Subscribe adds a subscriber. If there are more than MaxSubscribers, the oldest one ends, so that a new leader can always subscribe.
func (h *Hub) Subscribe(cluster string) *Subscriber {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[cluster]
	if t == nil {
		t = &topic{}
		h.topics[cluster] = t
	}
	s := &Subscriber{cluster: cluster, Changed: make(chan struct{}, 1)}
	s.Context, s.end = context.WithCancelCause(h.open)
	if t.latest != nil {
		signal(s.Changed)
	}
	t.subscribers = append(t.subscribers, s)
	if len(t.subscribers) > MaxSubscribers {
		t.subscribers[0].end(ErrTooManySubscribers)
		t.subscribers = slices.Delete(t.subscribers, 0, 1)
	}
	return s
}

// Unsubscribe removes a subscriber.
func (h *Hub) Unsubscribe(s *Subscriber) {
	s.end(nil)
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[s.cluster]; t != nil {
		t.subscribers = slices.DeleteFunc(t.subscribers, func(o *Subscriber) bool { return o == s })
		if len(t.subscribers) == 0 {
			delete(h.topics, s.cluster)
		}
	}
}

func (h *Hub) end(gone func(cluster string) bool, why error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for cluster, t := range h.topics {
		if gone(cluster) {
			for _, s := range t.subscribers {
				s.end(why)
			}
			delete(h.topics, cluster)
		}
	}
}

func (h *Hub) subscribed(cluster string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.topics[cluster] != nil
}

// Subscribers returns the number of subscriptions.
func (h *Hub) Subscribers() (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range h.topics {
		n += len(t.subscribers)
	}
	return n
}

// Publish replaces a cluster's state, which must not be changed afterwards. An equal state is dropped, as the time of its
// message would reveal changes of other clusters.
func (h *Hub) Publish(state *fleetpb.FeedState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[state.GetClusterId()]
	if t == nil || proto.Equal(t.latest, state) {
		return
	}
	t.latest = state
	for _, s := range t.subscribers {
		signal(s.Changed)
	}
}

// Take returns the latest state; nil if there is none yet.
func (h *Hub) Take(s *Subscriber) *fleetpb.FeedState {
	h.mu.Lock()
	defer h.mu.Unlock()
	select {
	case <-s.Changed: // the state includes all changes until now
	default:
	}
	if t := h.topics[s.cluster]; t != nil {
		return t.latest
	}
	return nil
}
