package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/trace"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// Inbox takes the calls of clusters, and answers each once its effect is stored. The engine's lock guards its maps.
type Inbox struct {
	*env
	Hub   *Hub
	cache *rollUpCache
	// waiters get the answers to the calls that are not answered yet, by cluster.
	waiters map[string][]chan error
	// unknown are clusters that have a subscriber, but have never sent a roll-up.
	unknown map[string]bool
}

// ErrStopping is the error of calls that end because of a shutdown.
var ErrStopping = errors.New("the autoscaler is shutting down")

// InvalidError is the error of a message that the autoscaler will never accept.
type InvalidError struct{ error }

func newInbox(e *env) *Inbox {
	return &Inbox{env: e, Hub: NewHub(), cache: newRollUpCache(), waiters: map[string][]chan error{}, unknown: map[string]bool{}}
}

// RollUp gives a complete roll-up to the engine, and returns once it is stored.
func (in *Inbox) RollUp(ctx context.Context, needs *fleetpb.ClusterCapacityNeeds) error {
	return in.receive(ctx, needs.GetClusterId(), func(last delta.Received) (delta.Received, error) { return last.Replace(needs) })
}

// Change is RollUp for a change. Without its base, it returns delta.ErrGap, and the engine learns nothing of the call.
func (in *Inbox) Change(ctx context.Context, c *fleetpb.RollUpChange) error {
	return in.receive(ctx, c.GetClusterId(), func(last delta.Received) (delta.Received, error) { return last.Apply(c) })
}

// receive gives the engine the roll-up that next makes of the cluster's last one.
func (in *Inbox) receive(ctx context.Context, cluster string, next func(last delta.Received) (delta.Received, error)) error {
	count := func(result string) { in.Metrics.RollUps.WithLabelValues(result).Inc() }
	last, converted := in.cache.last(cluster)
	received, err := next(last)
	if errors.Is(err, delta.ErrGap) {
		count("gap")
		return err
	}
	if err != nil {
		count("invalid")
		return InvalidError{error: err}
	}
	if received.Repeats(last) && in.cache.repeat(in.clock.Now(), converted, received.Message.GetSequence()) {
		count("unchanged")
		in.tellProvider(cluster)
		return nil
	}
	rollUp, err := rollups.RollUpAfter(converted, received.Message)
	if err != nil {
		count("invalid")
		return InvalidError{error: err}
	}
	rollUp.Trace = trace.SpanContextFromContext(ctx)
	var entry *cachedRollUp
	var ignored error
	err = in.await(ctx, rollUp.Cluster, "roll-up", func(now time.Time) {
		in.cache.drain(in.engine.Seen)
		ignored = in.engine.Accept(now, rollUp)
		if ignored == nil {
			entry = in.cache.enter(received, rollUp)
		}
	})
	if errors.Is(ignored, rollups.ErrOtherSender) {
		count("refused")
		return ignored
	}
	if ignored != nil {
		count("late")
		in.Log.V(1).Info("Ignoring a late demand report", "cluster", rollUp.Cluster, "session", rollUp.Session, "sequence", rollUp.Sequence)
	}
	if err == nil && entry != nil {
		entry.stored.Store(true)
		in.tellProvider(rollUp.Cluster)
	}
	count(outcome(err, "stored", "unavailable"))
	return err
}

// rollUpObserver is a provider that has to know whether the demand of its clusters reaches the autoscaler.
type rollUpObserver interface {
	RollUpStored(cluster string)
}

func (in *Inbox) tellProvider(cluster string) {
	if o, is := in.provider.(rollUpObserver); is {
		o.RollUpStored(cluster)
	}
}

// Report gives observations to the engine, and returns once their effect is stored.
func (in *Inbox) Report(ctx context.Context, cluster string, observations []rollups.Observation) error {
	err := in.await(ctx, cluster, "report", func(now time.Time) { in.engine.Report(now, cluster, observations) })
	in.Metrics.Reports.WithLabelValues(outcome(err, "stored", "unavailable")).Inc()
	return err
}

// admit calls f with the locked engine, unless calls of the cluster have to be rejected.
func (in *Inbox) admit(cluster string, f func(now time.Time)) (err error) {
	in.With(func(now time.Time, e *engine.Engine) {
		if !in.Replicas.Loaded(cluster) {
			err = engine.ErrNotOwned
		} else if err = e.Refuses(cluster); err == nil {
			f(now)
		}
	})
	return err
}

// await gives an input of a cluster to the engine with apply, and returns once its effect is stored. what describes the input in errors.
func (in *Inbox) await(ctx context.Context, cluster, what string, apply func(time.Time)) error {
	in.loads.await(cluster)
	done := make(chan error, 1)
	if err := in.admit(cluster, func(now time.Time) {
		apply(now)
		in.waiters[cluster] = append(in.waiters[cluster], done)
	}); err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-in.Hub.open.Done():
		return ErrStopping
	case <-ctx.Done():
		return fmt.Errorf("waiting for the %s to be stored: %w", what, ctx.Err())
	}
}

// Subscribe adds a subscriber and schedules the cluster's feed. It adds no state for a cluster that has never sent a roll-up.
func (in *Inbox) Subscribe(cluster string) (sub *Subscriber, err error) {
	in.Read(func(_ time.Time, e *engine.Engine) {
		if e.HasOnlySummary(cluster) { // all clusters subscribe at once, so this starts no load
			sub = in.Hub.Subscribe(cluster)
		}
	})
	if sub != nil {
		return sub, nil
	}
	err = in.admit(cluster, func(time.Time) {
		sub = in.Hub.Subscribe(cluster)
		if in.engine.Knows(cluster) {
			in.engine.Publish(cluster)
		} else {
			in.unknown[cluster] = true
		}
	})
	return sub, err
}

// job is a cluster's Work, the calls that wait for it, and the feed to publish; nil if the cluster has no subscriber.
type job struct {
	engine.Work
	waiters []chan error
	feed    *fleetpb.FeedState
}

// jobs returns a job for each work. It also answers waiting calls of clusters whose state is stored already, and publishes
// the offerings to unknown clusters. The caller holds the lock.
func (in *Inbox) jobs(now time.Time, work []engine.Work) (jobs []job) {
	for _, w := range work {
		j := job{Work: w, waiters: in.waiters[w.Cluster]}
		if w.Feed && in.hasOfferings(w.Cluster) && in.Hub.subscribed(w.Cluster) {
			j.feed = in.engine.Feed(now, w.Cluster)
		} else if w.Record == nil && w.RollUp == nil && len(w.Calls) == 0 {
			in.engine.Done(now, w, nil)
			continue
		}
		delete(in.waiters, w.Cluster)
		jobs = append(jobs, j)
	}
	for id := range in.unknown {
		if in.engine.Knows(id) || !in.Hub.subscribed(id) {
			delete(in.unknown, id)
		} else if in.hasOfferings(id) {
			in.Hub.Publish(in.engine.Feed(now, id))
		}
	}
	in.answerIf(in.engine.Stored, nil)
	return jobs
}

// dropCalls ends the calls of clusters that the replica has lost or forgotten. The caller holds the lock.
func (in *Inbox) dropCalls(gone func(cluster string) bool) {
	in.answerIf(gone, engine.ErrNotOwned)
	in.cache.forget(gone)
	in.Hub.end(gone, engine.ErrNotOwned)
}

func (in *Inbox) answerIf(due func(cluster string) bool, err error) {
	for id, waiters := range in.waiters {
		if due(id) {
			answer(waiters, err)
			delete(in.waiters, id)
		}
	}
}

func answer(waiters []chan error, err error) {
	for _, done := range waiters {
		done <- err
	}
}
