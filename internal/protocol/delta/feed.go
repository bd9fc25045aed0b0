package delta

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// FeedEncoder turns the states of one stream into deltas. The zero value is ready for use.
type FeedEncoder struct{ last *fleetpb.FeedState }

// Encode returns the message for the next state, which must not be modified afterwards. The first one is complete.
func (e *FeedEncoder) Encode(state *fleetpb.FeedState) *fleetpb.FeedState {
	last := e.last
	e.last = state
	if last == nil {
		return state
	}
	changed := sets.New(feedFields.changed(last.ProtoReflect(), state.ProtoReflect())...)
	m := ShallowCopy(state)
	m.Delta = &fleetpb.FeedDelta{Base: last.GetSequence(), UnchangedFields: feedFields.leaveOut(m.ProtoReflect(), changed)}
	return m
}

// Subscription is a stream of the feed that accepts deltas.
type Subscription struct {
	stream fleetpb.CapacityFeed_SubscribeClient
	// last is the last result of Recv.
	last *fleetpb.FeedState
}

// Subscribe subscribes to the feed of a cluster. The subscription ends with ctx.
func Subscribe(ctx context.Context, client fleetpb.CapacityFeedClient, cluster string) (*Subscription, error) {
	stream, err := client.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: cluster, AcceptsDeltas: true})
	if err != nil {
		return nil, err
	}
	return &Subscription{stream: stream}, nil
}

// Recv returns the next state, which must not be modified. It is complete, also for a heartbeat. After an error, the caller has to end the
// subscription.
func (s *Subscription) Recv() (*fleetpb.FeedState, error) {
	state, err := s.stream.Recv()
	if err == nil && state.GetDelta() != nil {
		state, err = complete(s.last, state)
	}
	if err != nil {
		return nil, err
	}
	s.last = state
	return state, nil
}

// complete returns the state that follows last, for a message with a delta. last may be nil.
func complete(last, m *fleetpb.FeedState) (*fleetpb.FeedState, error) {
	sameSender := last != nil && m.GetClusterId() == last.GetClusterId() && m.GetSession() == last.GetSession()
	if base := m.GetDelta().GetBase(); !sameSender || base != last.GetSequence() {
		return nil, fmt.Errorf("delta.base: %d of session %.40q: must be the previous state of the stream", base, m.GetSession())
	}
	state := ShallowCopy(m)
	state.Delta = nil
	return state, feedFields.restore(last.ProtoReflect(), state.ProtoReflect(), m.GetDelta().GetUnchangedFields())
}
