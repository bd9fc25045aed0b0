package publisher

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/tracing"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// An acknowledged roll-up is linked with the traces of its new requests, in both directions, once and up to a limit.
func TestARollUpIsLinkedWithTheTracesOfItsRequests(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	client := &sends{calls: make(chan *fleetpb.ClusterCapacityNeeds, 3), answers: make(chan error, 1)}
	s := &sender{env: operator.Env{Config: testConfig(), Clock: clock.RealClock{}, Metrics: m}, demand: newDemand(),
		client:    &delta.Sender{Complete: client},
		currentAt: time.Now, acks: operator.NewQueue[*request](""), omissions: &omissions{clock: clock.RealClock{}},
		tracer: sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("")}
	for i := range maxTraces + 10 {
		cr := builders.CapacityRequest("default", fmt.Sprint(i)).Requests("cpu", "1").Obj()
		cr.Annotations = map[string]string{tracing.Annotation: fmt.Sprintf("00-%032x-%016x-01", i+1, i+1)}
		s.demand.see(cr)
	}
	for _, err := range []error{errors.New("away"), nil, nil} {
		client.answers <- err
		if got := s.send(t.Context()); !errors.Is(got, err) {
			t.Fatalf("send: %v, want %v", got, err)
		}
	}

	ended := spans.Ended()
	if len(ended) != 2+maxTraces {
		t.Fatalf("got %d spans, want one for each of two tries, and one in each of %d traces", len(ended), maxTraces)
	}
	failed := ended[0]
	sent := ended[len(ended)-1]
	if failed.Status().Code != codes.Error || sent.Status().Code == codes.Error || len(sent.Links()) != maxTraces {
		t.Errorf("the tries ended in %v and %v, want an error and none; %d links", failed.Status(), sent.Status(), len(sent.Links()))
	}
	for _, span := range ended[1 : len(ended)-1] {
		if links := span.Links(); len(links) != 1 || !links[0].SpanContext.Equal(sent.SpanContext()) {
			t.Fatalf("a request's trace has the links %v, want one to %v", links, sent.SpanContext())
		}
	}
}
