// Package provider has the TracerProvider of a program. It is separate, so that package tracing needs no exporter.
package provider

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/sdk/resource"
	semconv "go.opentelemetry.io/otel/semconv/v1.17.0"
	"k8s.io/component-base/tracing"
	tracingv1 "k8s.io/component-base/tracing/api/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Provider is a TracerProvider that has to be closed.
type Provider struct{ tracing.TracerProvider }

// New returns the TracerProvider of a program. If config is nil, there are no traces.
func New(ctx context.Context, program string, config *configv1alpha1.TracingConfig) (Provider, error) {
	p, err := tracing.NewProvider(ctx, (*tracingv1.TracingConfiguration)(config), nil,
		[]resource.Option{resource.WithAttributes(semconv.ServiceName(program))})
	return Provider{TracerProvider: p}, err
}

// Close sends the remaining spans, for at most a second.
func (p Provider) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = p.Shutdown(ctx)
}
