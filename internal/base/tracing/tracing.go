// Package tracing has functions for OpenTelemetry traces of pods, from the failed scheduling attempt to the node. They record sampled
// traces only.
package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Annotation is the annotation of a CapacityRequest with the span of its pod, in the format of the W3C header traceparent.
const Annotation = "fleet.lucy.sh/traceparent"

const header = "traceparent"

// Annotate adds the annotation with the span of ctx, if that is sampled.
func Annotate(ctx context.Context, object *metav1.ObjectMeta) {
	if trace.SpanContextFromContext(ctx).IsSampled() {
		carrier := propagation.MapCarrier{}
		propagation.TraceContext{}.Inject(ctx, carrier)
		metav1.SetMetaDataAnnotation(object, Annotation, carrier[header])
	}
}

// Parse returns the span in the value of Annotation. If the value is not valid, neither is the span.
func Parse(value string) trace.SpanContext {
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{header: value})
	return trace.SpanContextFromContext(ctx)
}

// Record adds a completed span to the trace of parent, if that is sampled.
func Record(tracer trace.Tracer, parent trace.SpanContext, name string, start, end time.Time, options ...trace.SpanStartOption) {
	if parent.IsSampled() {
		ctx := trace.ContextWithRemoteSpanContext(context.Background(), parent)
		_, span := tracer.Start(ctx, name, append(options, trace.WithTimestamp(start))...)
		span.End(trace.WithTimestamp(end))
	}
}
