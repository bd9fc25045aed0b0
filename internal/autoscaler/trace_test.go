package autoscaler

import (
	"testing"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const maxSpans = 100

func TestTheTraceOfARollUpHasItsPlanAndLaunches(t *testing.T) {
	for name, test := range map[string]struct {
		pods, launches int
	}{"all": {3, 3}, "up to the limit": {2 * maxSpans, maxSpans - 1}} {
		t.Run(name, func(t *testing.T) {
			spans := tracetest.NewSpanRecorder()
			w := newWorld(t, testPolicy(), small(1000))
			w.cloud.Latency = time.Second
			w.runner.Tracer = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("")
			o := w.operator("east")
			o.needs = []podneeds.Need{cpuNeed(10, int32(test.pods))}
			w.bind(o)
			rollUp, err := rollups.RollUpFromProto(o.message())
			if err != nil {
				t.Fatal(err)
			}
			rollUp.Trace = trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1},
				TraceFlags: trace.FlagsSampled})
			_ = w.engine().Accept(w.clock.Now(), rollUp)
			w.send("east") // a later roll-up, which is not traced, changes nothing
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: test.pods})

			names := map[string]int{}
			for _, span := range spans.Ended() {
				if span.Parent().TraceID() != rollUp.Trace.TraceID() {
					t.Errorf("%s is in the trace %v", span.Name(), span.Parent())
				}
				names[span.Name()]++
			}
			if names["Plan"] != 1 || names["Launch machine"] != test.launches {
				t.Errorf("got the spans %v, want 1 Plan and %d Launch machine", names, test.launches)
			}
		})
	}
}
