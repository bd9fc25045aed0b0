package manager

import (
	"context"
	"fmt"

	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"google.golang.org/grpc"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/tracing/provider"
)

// tracers are the manager's OpenTelemetry tracers. The zero value records no traces.
type tracers struct {
	// pods samples traces of pods, which the back-stop starts.
	pods trace.Tracer
	// rollUps records every span: only roll-ups with a sampled pod have one.
	rollUps trace.Tracer
	// dial sends the trace context with a roll-up.
	dial []grpc.DialOption

	providers []provider.Provider
}

func newTraces(ctx context.Context, config *configv1alpha1.TracingConfig) (t tracers, err error) {
	if config == nil {
		return t, nil
	}
	all := *config
	everything := int32(1_000_000)
	all.SamplingRatePerMillion = &everything
	for _, c := range []*configv1alpha1.TracingConfig{config, &all} {
		p, err := provider.New(ctx, LeaseName, c)
		if err != nil {
			return t, fmt.Errorf("tracing: %w", err)
		}
		t.providers = append(t.providers, p)
	}
	t.pods = t.providers[0].Tracer(LeaseName)
	t.rollUps = t.providers[1].Tracer(LeaseName)
	t.dial = []grpc.DialOption{grpc.WithStatsHandler(otelgrpc.NewClientHandler(
		otelgrpc.WithTracerProvider(noop.NewTracerProvider()), otelgrpc.WithPropagators(propagation.TraceContext{})))}
	return t, nil
}

func (t tracers) close() {
	for _, p := range t.providers {
		p.Close()
	}
}
