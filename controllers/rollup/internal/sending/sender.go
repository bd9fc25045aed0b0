// Package sending counts the cluster's demand, sends it to the autoscaler, and acknowledges the CapacityRequests in it. It never sends a
// part of the demand. Start reading at Setup, then Demand and sender.
package sending

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/controllers/rollup/internal/metrics"
	"github.com/drover-sh/drover/tracing"
)

// sender sends the complete roll-up after changes, debounced, and periodically. At most one send is in flight.
type sender struct {
	clusterID string
	session   string
	demand    *Demand
	client    fleetpb.InfrastructureAutoscalerClient
	// acks is the acknowledger's queue.
	acks workqueue.TypedInterface[*request]
	// unplanned are the schedulers that do not read the plans of UpcomingNodes.
	unplanned []string
	omissions *omissions
	clock     clock.Clock
	currentAt func() time.Time
	outage    connection.Outage
	metrics   *metrics.Metrics
	tracer    trace.Tracer

	debounce, burstDelay, period, timeout time.Duration

	sequence uint64
	// pending is the number of pending pods at the last send.
	pending int32
}

// maxTraces bounds the links of a roll-up's span. It is OpenTelemetry's default limit.
const maxTraces = 128

// burstPause is how long the number of pending pods must not grow for a burst to end.
const burstPause = 500 * time.Millisecond

// syncPoll is how often the sender checks at its start whether the caches have synced.
const syncPoll = 50 * time.Millisecond

// Setup adds the sender to the manager, and returns the demand that it sends. tracer and currentAt are those of rollup.Options.
func Setup(ctx context.Context, env control.Env, conn grpc.ClientConnInterface, feed *connection.Feed, tracer trace.Tracer,
	currentAt func() time.Time) (*Demand, error) {
	cfg, d, acks := env.Config.RollUp, newDemand(env.Config.Demand), control.NewQueue[*request]("acknowledge")
	d.devices = env.Devices
	feed.OnChange(d.onFeed)
	options := acks.Options(int(cfg.AcknowledgeConcurrency))
	options.Reconciler = acknowledger{env.GetClient(), env.Metrics}
	_, err := controller.NewTyped(acks.Name, env, options)
	return d, errors.Join(err, d.watch(ctx, env.GetCache()), env.AddReadyzCheck("rollup", d.ready), env.Add(&sender{
		clusterID: env.Config.ClusterID, session: string(uuid.NewUUID()), demand: d,
		client: fleetpb.NewInfrastructureAutoscalerClient(conn), acks: acks, clock: env.Clock, currentAt: currentAt,
		unplanned: env.Config.Nominations.SchedulerNames, tracer: tracer,
		omissions: &omissions{recorder: env.GetEventRecorder(control.EventSource), clock: env.Clock},
		outage:    connection.NewOutage(env.Config.Autoscaler, env.GetLogger().WithName("rollup")), metrics: env.Metrics,
		debounce: cfg.Debounce.Duration, burstDelay: cfg.BurstDelay.Duration, period: cfg.Period.Duration, timeout: cfg.Timeout.Duration,
	}))
}

// Start implements manager.Runnable.
func (s *sender) Start(ctx context.Context) error {
	for s.demand.ready(nil) != nil {
		if !control.Sleep(ctx, s.clock, syncPoll) {
			return nil
		}
	}
	s.demand.signal()
	pause := s.debounce
	for s.await(ctx, pause) {
		if err := s.send(ctx); err == nil {
			s.metrics.Sends.WithLabelValues(metrics.Success).Inc()
			s.outage.Succeeded()
			pause = s.debounce
		} else if ctx.Err() == nil {
			s.metrics.Sends.WithLabelValues(metrics.Error).Inc()
			pause = s.outage.Failed(err, "the demand is sent when it is back")
			s.demand.signal() // send again even if nothing changes
		}
	}
	return nil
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
		if !control.Sleep(ctx, s.clock, pause) || !s.awaitBurst(ctx) {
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
	grown := func() bool {
		last := s.pending
		s.demand.Use(func(r *capacity.Rollup) { s.pending = r.Pending() })
		return s.pending > last
	}
	for waited := burstPause; grown() && waited <= s.burstDelay; waited += burstPause {
		if !control.Sleep(ctx, s.clock, burstPause) {
			return false
		}
	}
	return true
}

func (s *sender) send(ctx context.Context) error {
	current := s.currentAt()
	msg, included, omitted := s.demand.snapshot(s.unplanned)
	s.omissions.announce(omitted)
	s.metrics.LeftOut.Set(float64(len(omitted)))
	s.sequence++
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
	s.metrics.Rows.Set(float64(len(msg.Needs)))
	s.metrics.Bytes.Set(float64(proto.Size(msg)))
	s.metrics.CurrentAt.Set(float64(current.UnixNano()) / float64(time.Second))
	s.metrics.LastSuccess.Set(float64(s.clock.Now().UnixNano()) / float64(time.Second))
	for _, r := range included {
		r.sent = true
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
		for _, link := range links {
			tracing.Record(s.tracer, link.SpanContext, "Send roll-up", start, now, trace.WithLinks(trace.Link{SpanContext: span.SpanContext()}))
		}
	}
}
