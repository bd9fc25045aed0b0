// Package publisher counts the cluster's demand, sends it to the autoscaler, and acknowledges the CapacityRequests in it. It never sends a
// part of the demand. Start reading at Setup, then Demand and sender.
package publisher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/uuid"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/tracing"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/delta"
	"github.com/drover-sh/drover/internal/removal/convert"
)

// sender sends the roll-up after changes, debounced, and periodically. At most one send is in flight.
type sender struct {
	// env is not embedded: controller-runtime would take the sender for a cache, and start it on every replica.
	env     operator.Env
	session string
	// term is that in which this process has become the leader. It may be nil.
	term   *fleetpb.LeaderTerm
	demand *Demand
	client *delta.Sender
	// acks has the requests to acknowledge.
	acks      operator.Queue[*request]
	omissions *omissions
	weights   omissions
	// refused and unread write the events about PodGroups of Volcano and KAI.
	refused, unread omissions
	failed          omissions
	currentAt       func() time.Time
	outage          fleetclient.Outage
	tracer          trace.Tracer

	sequence uint64
	// failures counts the sends in a row that have failed, since failingSince.
	failures        int
	failingSince    time.Time
	failureLoggedAt time.Time
	// lastSent is a request of the last roll-up that had new ones.
	lastSent *request
	// pending is the number of pending pods at the last send.
	pending int32
	// exceeded are the fields that exceeded their limit in the last roll-up.
	exceeded sets.Set[string]
}

const (
	// maxTraces bounds the links of a roll-up's span. It is OpenTelemetry's default limit.
	maxTraces = 128
	// burstPause is how long the number of pending pods must not grow for a burst to end.
	burstPause = 500 * time.Millisecond
	// staleAfter is the age of the cache from which it is no evidence that a Node is absent or dead.
	staleAfter = 30 * time.Second
	// syncPoll is how often the sender checks at its start whether the caches have synced.
	syncPoll = 50 * time.Millisecond
)

// Setup adds the sender to the manager, and returns the demand that it sends. tracer and currentAt are those of rollup.Options.
func Setup(ctx context.Context, env operator.Env, conn grpc.ClientConnInterface, feed *fleetclient.Feed, tracer trace.Tracer,
	currentAt func() time.Time) (*Demand, error) {
	d := newDemand()
	acks := operator.NewQueue[*request]("acknowledge")
	d.devices = env.Devices
	d.hasPods = hasPodsIn(context.WithoutCancel(ctx), env.GetClient())
	recorder := env.GetEventRecorder(operator.EventSource)
	feed.OnChange(d.onFeed)
	err := acks.AddWorkers(env, int(env.Config.RollUp.AcknowledgeConcurrency), func(ctx context.Context, r *request) error {
		return r.acknowledge(ctx, env.GetClient(), env.Metrics)
	})
	return d, errors.Join(err, d.watch(ctx, env.GetCache()), d.watchGangs(env), env.AddReadyzCheck("rollup", d.ready), env.Add(&sender{
		env: env, session: string(uuid.NewUUID()), demand: d, acks: acks,
		client:    newClient(conn, env.Config.RollUp.Timeout.Duration, feed, d),
		currentAt: currentAt, tracer: tracer, outage: fleetclient.NewOutage(env.Config.Autoscaler, env.GetLogger().WithName("rollup")),
		omissions: &omissions{kind: objectLeftOut, recorder: recorder, clock: env.Clock},
		failed:    omissions{kind: rollUpFailed, recorder: recorder, clock: env.Clock},
		refused:   omissions{kind: gangRefused, recorder: recorder, clock: env.Clock},
		unread:    omissions{kind: gangUnread, recorder: recorder, clock: env.Clock},
		weights:   omissions{kind: weightIgnored, recorder: recorder, clock: env.Clock},
	}))
}

// Start implements manager.Runnable.
func (s *sender) Start(ctx context.Context) error {
	s.term = s.readTerm(ctx)
	if s.demand.devices.TaintRules.Await(ctx) != nil { // the manager waits only for its own caches
		return nil
	}
	for s.demand.ready(nil) != nil {
		if !operator.Sleep(ctx, s.env.Clock, syncPoll) {
			return nil
		}
	}
	s.demand.signal()
	pause := s.env.Config.RollUp.Debounce.Duration
	for s.await(ctx, pause) {
		if s.term == nil {
			s.term = s.readTerm(ctx)
		}
		switch err := s.send(ctx); {
		case errors.Is(err, errRecounted):
			s.demand.signal()
		case err == nil:
			s.env.Metrics.Sends.WithLabelValues(operator.Success).Inc()
			s.outage.Succeeded()
			pause = s.env.Config.RollUp.Debounce.Duration
		case s.isSuperseded(ctx, err):
			s.outage.Log.Info("Another manager has become the leader, so this one sends no more demand reports")
			return nil
		case ctx.Err() == nil:
			s.env.Metrics.Sends.WithLabelValues(operator.Error).Inc()
			pause = s.outage.Failed(err, "the demand is sent when it is back")
			s.demand.signal() // send again even if nothing changes
		}
	}
	return nil
}

// await waits until a roll-up is due: some time after a change, or at the end of the period. It returns false if ctx ended.
func (s *sender) await(ctx context.Context, pause time.Duration) bool {
	period := s.env.Clock.NewTimer(s.demand.validFor(s.env.Clock.Now(), s.env.Config.RollUp.Period.Duration))
	defer period.Stop()
	select {
	case <-ctx.Done():
	case <-period.C():
	case <-s.demand.changed:
		s.awaitBurst(ctx, pause)
	}
	// The next snapshot has all changes up to here.
	select {
	case <-s.demand.changed:
	default:
	}
	return ctx.Err() == nil
}

// awaitBurst waits for the pause, and then while the number of pending pods grows, for at most burstDelay.
func (s *sender) awaitBurst(ctx context.Context, pause time.Duration) {
	for left := s.env.Config.RollUp.BurstDelay.Duration; operator.Sleep(ctx, s.env.Clock, pause); left, pause = left-burstPause, burstPause {
		last := s.pending
		s.demand.Use(func(r *podneeds.Rollup) { s.pending = r.Pending() })
		if s.pending <= last || left < burstPause {
			return
		}
	}
}

func (s *sender) send(ctx context.Context) error {
	current := s.currentAt()
	msg, included, omitted, exceeded := s.demand.snapshot(s.env.Clock.Now(), s.env.Config.Nominations.SchedulerNames)
	if s.env.Clock.Since(current) > staleAfter {
		convert.Retract(msg.Nodes)
	}
	s.showExceeded(append(exceeded, limitSurvey(msg)...))
	s.omissions.announce(omitted)
	s.weights.announce(s.demand.ignoredWeights())
	refused, unread := s.demand.gangOmissions()
	s.refused.announce(refused)
	s.unread.announce(unread)
	s.env.Metrics.LeftOut.Set(float64(len(omitted)))
	s.sequence++
	msg.ClusterId = s.env.Config.ClusterID
	msg.Period = durationpb.New(s.env.Config.RollUp.Period.Duration)
	msg.Session = s.session
	msg.Term = s.term
	msg.Sequence = s.sequence
	msg.Timestamp = timestamppb.New(s.env.Clock.Now())
	ctx, traced := s.trace(ctx, included, len(msg.Needs))
	answer, sent, err := s.client.Send(ctx, msg)
	traced(err)
	if errors.Is(err, errRecounted) {
		return err
	}
	if !answer.GetAcknowledged() {
		err = cmp.Or(err, fleetclient.ErrNotAcknowledged)
		s.showFailure(err, included)
		s.demand.setAsked(nil)
		return fmt.Errorf("sending demand report %d of %d rows: %w", s.sequence, len(msg.Needs), err)
	}
	s.failures = 0
	s.failed.announce(nil)
	s.demand.setAsked(msg)
	s.env.Metrics.Rows.Set(float64(len(msg.Needs)))
	s.env.Metrics.Bytes.Set(float64(proto.Size(sent)))
	s.env.Metrics.CurrentAt.Set(float64(current.UnixNano()) / float64(time.Second))
	s.env.Metrics.LastSuccess.Set(float64(s.env.Clock.Now().UnixNano()) / float64(time.Second))
	for _, r := range included {
		r.sent = true
		s.lastSent = r
		r.refusal.Store(nil)
		s.acks.Add(r)
	}
	return nil
}

// trace starts the span of a roll-up if it has traced requests that were not sent before. The caller calls the returned function with the
// result.
func (s *sender) trace(ctx context.Context, included []*request, rows int) (context.Context, func(error)) {
	var links []trace.Link
	for _, r := range included {
		if parent := r.object.Annotations[tracing.Annotation]; parent != "" && !r.sent && len(links) < maxTraces {
			if t := tracing.Parse(parent); t.IsSampled() {
				links = append(links, trace.Link{SpanContext: t})
			}
		}
	}
	if len(links) == 0 {
		return ctx, func(error) {}
	}
	start := s.env.Clock.Now()
	ctx, span := s.tracer.Start(ctx, "Send roll-up", trace.WithTimestamp(start), trace.WithLinks(links...),
		trace.WithAttributes(attribute.Int("drover.rows", rows), attribute.Int("drover.requests", len(included))))
	return ctx, func(err error) {
		now := s.env.Clock.Now()
		defer span.End(trace.WithTimestamp(now))
		if err != nil {
			span.SetStatus(codes.Error, err.Error())
			return
		}
		for _, link := range links {
			tracing.Record(s.tracer, link.SpanContext, "Send roll-up", start, now, trace.WithLinks(trace.Link{SpanContext: span.SpanContext()}))
		}
	}
}
