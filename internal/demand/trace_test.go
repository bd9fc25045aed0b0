package demand

import (
	"testing"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/tracing"
)

// tracedWrite returns a writer that has written the request of pod web-0, and its recorded spans.
func tracedWrite(t *testing.T) (*fakeAPI, *Writer, *tracetest.SpanRecorder) {
	t.Helper()
	spans := tracetest.NewSpanRecorder()
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) {
		o.Tracer = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("")
	})
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	return api, w, spans
}

func TestAPodsTraceLastsFromItsFailureToItsNode(t *testing.T) {
	api, w, spans := tracedWrite(t)
	w.Bound(pod("web-0", func(p *corev1.Pod) { p.Spec.NodeName = "node-1" }))

	ended := spans.Ended()
	if len(ended) != 2 || ended[0].Name() != "Write CapacityRequest" || ended[1].Name() != "Wait for capacity" {
		t.Fatalf("got %d spans: %v", len(ended), ended)
	}
	written := tracing.Parse(api.objects[Name("web-0", "uid-web-0")].Annotations[tracing.Annotation])
	wait := ended[1].SpanContext()
	if written.TraceID() != wait.TraceID() || written.SpanID() != wait.SpanID() || ended[0].Parent().SpanID() != wait.SpanID() {
		t.Errorf("the request has the span %v, and its write the parent %v, want %v", written, ended[0].Parent(), wait)
	}
	attributes := attribute.NewSet(ended[1].Attributes()...)
	if node, _ := attributes.Value("k8s.node.name"); node.AsString() != "node-1" {
		t.Errorf("the pod got the node %q, want node-1", node.AsString())
	}
}

// Without its first span, the rest of the pod's trace would have no parent.
func TestATraceEndsWithADeletedPodOrRequest(t *testing.T) {
	api, w, spans := tracedWrite(t)
	delete(api.objects, Name("web-0", "uid-web-0"))
	w.Verify(pod("web-0"))
	work(t, w)
	w.Forget(pod("web-0").UID)
	if started, ended := len(spans.Started()), len(spans.Ended()); started != 4 || ended != started {
		t.Errorf("%d spans have begun and %d have ended, want 4 and 4: each request's write, and its wait", started, ended)
	}
}

func TestRequestsOfUnsampledTracesAreNotAnnotated(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) {
		o.Tracer = sdktrace.NewTracerProvider(sdktrace.WithSampler(sdktrace.NeverSample())).Tracer("")
	})
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	if request := api.objects[Name("web-0", "uid-web-0")]; request == nil || len(request.Annotations) > 0 {
		t.Errorf("got %v, want a request without annotations", request)
	}
}
