package rollup

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/tracing"
)

// sender sends the complete roll-up after changes, debounced, and periodically. At most one send is in flight.
type sender struct {
	clusterID string
	session   string
	demand    *demand
	client    fleetpb.InfrastructureAutoscalerClient
	// acks is the acknowledger's queue.
	acks workqueue.TypedInterface[requestKey]
	// unplanned are the schedulers that do not read the plans of UpcomingNodes.
	unplanned []string
	omissions *omissions
	clock     clock.Clock
	currentAt func() time.Time
	outage    outage
	metrics   *Metrics

	debounce, burstDelay, period, timeout time.Duration

	sequence uint64
	// pending is the number of pending pods at the last send.
	pending int32

	tracer trace.Tracer
	// traces are those of requests that were not sent yet.
	traces []trace.SpanContext
}

// maxTraces bounds the links of a roll-up's span. It is OpenTelemetry's default limit.
const maxTraces = 128

// burstPause is how long the number of pending pods must not grow for a burst to end.
const burstPause = 500 * time.Millisecond

// syncPoll is how often the sender checks at its start whether the caches have synced.
const syncPoll = 50 * time.Millisecond

// Start implements manager.Runnable.
func (s *sender) Start(ctx context.Context) error {
	for !s.demand.synced() {
		if !sleep(ctx, s.clock, syncPoll) {
			return nil
		}
	}
	s.demand.signal()
	pause := s.debounce
	for {
		if !s.await(ctx, pause) {
			return nil
		}
		pause = s.debounce
		if err := s.send(ctx); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			s.metrics.Sends.WithLabelValues(resultError).Inc()
			pause = s.outage.failed(err, "the demand is sent when it is back")
			s.demand.signal() // send again even if nothing changes
			continue
		}
		s.metrics.Sends.WithLabelValues(resultSuccess).Inc()
		s.outage.succeeded()
	}
}

// await waits until a roll-up is due: some time after a change, or at the end of the period. It returns false if ctx ended.
func (s *sender) await(ctx context.Context, pause time.Duration) bool {
	period := s.clock.NewTimer(s.period)
	defer period.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-period.C():
	case <-s.demand.changed:
		if !sleep(ctx, s.clock, pause) || !s.awaitBurst(ctx) {
			return false
		}
	}
	// The next snapshot has all changes up to here.
	select {
	case <-s.demand.changed:
	default:
	}
	return ctx.Err() == nil
}

// awaitBurst waits while the number of pending pods grows, for at most burstDelay. It returns false if ctx ended.
func (s *sender) awaitBurst(ctx context.Context) bool {
	last := s.pending
	s.pending = s.demand.pending()
	for waited := burstPause; waited <= s.burstDelay && s.pending > last; waited += burstPause {
		if !sleep(ctx, s.clock, burstPause) {
			return false
		}
		last, s.pending = s.pending, s.demand.pending()
	}
	return true
}

func (s *sender) send(ctx context.Context) error {
	current := s.currentAt()
	snapshot, standing, included, omitted := s.demand.snapshot()
	s.omissions.announce(omitted)
	s.metrics.LeftOut.Set(float64(len(omitted)))
	s.sequence++
	msg := wire.SnapshotToProto(snapshot)
	msg.Standing, msg.IgnoresPlans = wire.StandingToProto(standing), s.demand.ignoresPlans(s.unplanned)
	msg.ClusterId = s.clusterID
	msg.Session, msg.Sequence, msg.Timestamp = s.session, s.sequence, timestamppb.New(s.clock.Now())
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	ctx, traced := s.trace(ctx, included, len(msg.Needs))
	answer, err := s.client.UpdateClusterNeeds(ctx, msg)
	traced(err)
	if err != nil {
		return fmt.Errorf("sending roll-up %d of %d rows: %w", s.sequence, len(msg.Needs), err)
	}
	if !answer.GetAcknowledged() {
		return fmt.Errorf("sending roll-up %d of %d rows: the autoscaler did not acknowledge it", s.sequence, len(msg.Needs))
	}
	s.metrics.sent(len(msg.Needs), proto.Size(msg), current, s.clock.Now())
	for _, key := range included {
		s.acks.Add(key)
	}
	return nil
}

// trace starts the span of a roll-up if it has traced requests that were not sent before. The caller calls the returned function with the
// result.
func (s *sender) trace(ctx context.Context, included []requestKey, rows int) (context.Context, func(error)) {
	s.traces = append(s.traces, s.demand.takeTraces(included)...)
	s.traces = s.traces[:min(len(s.traces), maxTraces)]
	if len(s.traces) == 0 {
		return ctx, func(error) {}
	}
	links := make([]trace.Link, len(s.traces))
	for i := range links {
		links[i].SpanContext = s.traces[i]
	}
	start := s.clock.Now()
	ctx, span := s.tracer.Start(ctx, "Send roll-up", trace.WithTimestamp(start), trace.WithLinks(links...),
		trace.WithAttributes(attribute.Int("drover.rows", rows), attribute.Int("drover.requests", len(included))))
	return ctx, func(err error) {
		now := s.clock.Now()
		defer span.End(trace.WithTimestamp(now))
		if err != nil {
			span.SetStatus(codes.Error, err.Error())
			return
		}
		for _, t := range s.traces {
			tracing.Record(s.tracer, t, "Send roll-up", start, now, trace.WithLinks(trace.Link{SpanContext: span.SpanContext()}))
		}
		s.traces = nil
	}
}

// sleep waits for d. It returns false if ctx ended.
func sleep(ctx context.Context, c clock.Clock, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := c.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C():
		return true
	}
}
