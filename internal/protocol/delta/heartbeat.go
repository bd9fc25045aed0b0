package delta

import (
	"context"
	"fmt"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// Heartbeat returns the message that stands for a state which is equal to the one that was sent with a sequence.
func Heartbeat(state *fleetpb.FeedState, repeats uint64) *fleetpb.FeedState {
	return &fleetpb.FeedState{ClusterId: state.GetClusterId(), Session: state.GetSession(), Sequence: state.GetSequence(),
		Timestamp: state.GetTimestamp(), Repeats: &repeats}
}

// Subscription is a stream of the feed that accepts heartbeats.
type Subscription struct {
	stream fleetpb.CapacityFeed_SubscribeClient
	// last is the last complete state.
	last *fleetpb.FeedState
}

// Subscribe subscribes to the feed of a cluster. The subscription ends with ctx.
func Subscribe(ctx context.Context, client fleetpb.CapacityFeedClient, cluster string) (*Subscription, error) {
	stream, err := client.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: cluster, AcceptsHeartbeats: true})
	if err != nil {
		return nil, err
	}
	return &Subscription{stream: stream}, nil
}

// Recv returns the next state, which must not be modified. It is complete, also for a heartbeat. After an error, the caller has to end the
// subscription.
func (s *Subscription) Recv() (*fleetpb.FeedState, error) {
	m, err := s.stream.Recv()
	switch {
	case err != nil:
		return nil, err
	case m.Repeats == nil:
		s.last = m
		return m, nil
	case s.last == nil, m.GetClusterId() != s.last.GetClusterId(), m.GetSession() != s.last.GetSession(), m.GetRepeats() != s.last.GetSequence():
		return nil, fmt.Errorf("repeats: %d of session %.40q: must be the last complete state of the stream", m.GetRepeats(), m.GetSession())
	}
	state := ShallowCopy(s.last)
	state.Sequence = m.GetSequence()
	state.Timestamp = m.GetTimestamp()
	return state, nil
}
