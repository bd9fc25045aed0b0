// Package fleetclient is the manager's connection to the autoscaler: it receives the feed, and sends reports about machines. It never
// reads or writes the cluster. Start reading at Feed, then Reporter.
package fleetclient

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// Feed subscribes to the autoscaler and keeps the last state received. Each state is complete and replaces the previous one. States that
// arrive late or twice are ignored: their sequence number is not higher than the last one of the session. A heartbeat counts as a
// new state with the same content, as listeners act on its age.
type Feed struct {
	clusterID string
	client    fleetpb.CapacityFeedClient
	clock     clock.WithDelayedExecution
	outage    Outage
	metrics   *operator.Metrics
	listeners []func(Change)

	// unimplemented is set while the last answer to a subscription is UNIMPLEMENTED.
	unimplemented atomic.Bool
	// seen is set from an answer of the feed until IsServed finds that there is none.
	seen atomic.Bool

	state atomic.Pointer[State]
	// sequences has the last sequence number of each recent session. session is the latest one.
	sequences *lru.Cache
	session   string
	// position is that of the last state.
	position fleetv1alpha1.FeedPosition
}

// Change is a new state of the feed.
type Change struct {
	*State
	// NewSession is set for the first state, and for the first one of another autoscaler process. Before is empty then.
	NewSession bool
	Before     *State
}

const (
	// maxSessions bounds the sessions that are remembered. Each autoscaler process has its own.
	maxSessions = 16
	// maxSilence is the longest time without a message before the feed reconnects. The autoscaler sends heartbeats more often.
	maxSilence = 2 * time.Minute
)

// Setup adds a Feed and a Reporter to the manager. They run on the leader.
func Setup(env operator.Env, conn grpc.ClientConnInterface) (*Feed, *Reporter, error) {
	client := fleetpb.NewCapacityFeedClient(conn)
	config := env.Config
	log := env.GetLogger()
	f := &Feed{clusterID: config.ClusterID, client: client, clock: env.Clock, metrics: env.Metrics,
		outage: NewOutage(config.Autoscaler, log.WithName("feed")), sequences: lru.New(maxSessions),
		position: fleetv1alpha1.FeedPosition{Session: rand.Text()}}
	r := &Reporter{clusterID: config.ClusterID, client: client, clock: env.Clock, metrics: env.Metrics,
		outage: NewOutage(config.Autoscaler, log.WithName("reports")), timeout: config.RollUp.Timeout.Duration, wake: make(chan struct{}, 1)}
	f.OnChange(func(c Change) {
		if c.NewSession { // that process may not have the latest reports
			r.repeat(func(reportKey) bool { return true })
		}
	})
	return f, r, errors.Join(env.Add(f), env.Add(r))
}

// OnChange adds a listener, before the manager starts. Listeners are called one at a time, in this order.
func (f *Feed) OnChange(listener func(Change)) { f.listeners = append(f.listeners, listener) }

// Current returns the last state; nil before the first.
func (f *Feed) Current() *State { return f.state.Load() }

// Start implements manager.Runnable.
func (f *Feed) Start(ctx context.Context) error {
	for ctx.Err() == nil {
		err := f.follow(ctx)
		f.unimplemented.Store(status.Code(err) == codes.Unimplemented)
		f.metrics.FeedConnected.Set(0)
		if ctx.Err() == nil {
			operator.Sleep(ctx, f.clock, f.outage.Failed(err, "its last state stays in effect"))
		}
	}
	return nil
}

// follow reads one stream to its end.
func (f *Feed) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stream, err := delta.Subscribe(ctx, f.client, f.clusterID)
	if err != nil {
		return fmt.Errorf("subscribing: %w", err)
	}
	silence := f.clock.AfterFunc(maxSilence, func() { cancel(fmt.Errorf("no message within %s", maxSilence)) })
	defer silence.Stop()
	for {
		msg, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return errors.New("the autoscaler closed the status stream")
		case err != nil:
			return fmt.Errorf("receiving: %w", cmp.Or(context.Cause(ctx), err))
		}
		silence.Reset(maxSilence)
		f.unimplemented.Store(false)
		f.seen.Store(true)
		if f.apply(msg) {
			f.outage.Succeeded()
		}
	}
}

// apply applies a message. It returns false if the message is for another cluster. Calls must not be concurrent.
func (f *Feed) apply(msg *fleetpb.FeedState) bool {
	if msg.GetClusterId() != f.clusterID {
		f.metrics.FeedStates.WithLabelValues("foreign").Inc()
		f.outage.Log.Error(nil, "The status stream sent another cluster's state; it is ignored",
			"cluster", msg.GetClusterId(), "want", f.clusterID)
		return false
	}
	f.metrics.FeedConnected.Set(1)
	newSession, late := f.register(msg.GetSession(), msg.GetSequence())
	if late {
		f.metrics.FeedStates.WithLabelValues("late").Inc()
		return true
	}
	state, problems := NewState(msg, f.Current(), f.clock.Now())
	for _, problem := range problems {
		f.metrics.FeedInvalid.Inc()
		f.outage.Log.Error(problem, "Ignoring an invalid entry of the status stream", "sequence", msg.GetSequence())
	}
	f.position.Sequence++
	state.SetPositions(f.position, f.Current())
	change := Change{State: state, NewSession: newSession, Before: f.state.Swap(state)}
	f.metrics.FeedStates.WithLabelValues("applied").Inc()
	if newSession {
		change.Before = &State{}
	}
	for _, listener := range f.listeners {
		listener(change)
	}
	return true
}

// register records the sequence number of a message. newSession: the previous message was of another session, or there was none.
func (f *Feed) register(session string, sequence uint64) (newSession, late bool) {
	last, known := f.sequences.Get(session)
	if known && sequence <= last.(uint64) {
		return false, true
	}
	newSession = !known || session != f.session
	f.sequences.Add(session, sequence)
	f.session = session
	return newSession, false
}
