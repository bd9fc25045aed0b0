package server

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"go.opentelemetry.io/otel/propagation"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/certexpiry"
	tracingprovider "github.com/drover-sh/drover/internal/base/tracing/provider"
	"github.com/drover-sh/drover/internal/base/version"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

const (
	// maxConnectionAge bounds how long a revoked or expired certificate is accepted: it is checked for each new connection.
	maxConnectionAge = 30 * time.Minute
	// maxHeader bounds the headers of a call.
	maxHeader = 16 << 10
	// drainTime is how long open calls may take at a shutdown.
	drainTime = 5 * time.Second
)

// Serve runs the autoscaler until ctx ends, and then shuts down gracefully. Changes of the policy in the file at configPath
// are applied at once; all others need a restart. Without replicas, it owns all clusters.
func Serve(ctx context.Context, cfg *configv1alpha1.AutoscalerConfiguration, configPath string, p provider.Interface, replicas ownership.Replicas,
	log logr.Logger) error {
	wrong := func(field string, err error) error {
		return fmt.Errorf("configuration file %s: %s: %w", configPath, field, err)
	}
	creds, replicaCreds, err := credentialsOf(cfg, replicas != nil)
	if err != nil {
		return fmt.Errorf("configuration file %s: %w", configPath, err)
	}
	// A move or a load may take longer than the liveness probe waits.
	probes, err := startProbes(cfg.HealthProbeBindAddress, log)
	if err != nil {
		return wrong("healthProbeBindAddress", err)
	}
	defer probes.stop()
	state, err := store.Open(ctx, cfg.State)
	if err != nil {
		return wrong("state", err)
	}
	defer func() {
		if err := state.Close(); err != nil {
			log.Error(err, "Closing the state store; no state is lost")
		}
	}()
	if cfg.PreviousState != "" {
		moved, err := state.MoveFrom(ctx, cfg.PreviousState)
		if err != nil {
			return wrong("previousState", err)
		}
		log.Info("Moved the previous state", "objects", moved)
	}
	clk := clock.RealClock{}
	calls := state.Queue(clk)
	if cfg.Standby.Enabled {
		// Only the leader loads the state. A replica that could not must not be elected, or become ready.
		if err := state.Check(ctx); err != nil {
			return wrong("state", err)
		}
		calls = leaderQueue(clk)
	}

	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), version.Metric())
	if with, has := p.(interface{ Metrics() prometheus.Collector }); has {
		registry.MustRegister(with.Metrics())
	}
	e := engine.New(scope.PolicyFrom(cfg.Policy), plan.Fleet, RandomID)
	if cfg.Provider.None != nil {
		log.Info("There is no provider: nothing is launched or terminated")
		e.RunWithoutProvider()
	}
	r := runner.New(e, state, calls, p, replicas, clk, log, registry)
	addCertificates(r.Metrics.Certificates, cfg, p)
	traces, err := tracingprovider.New(ctx, "drover-autoscaler", cfg.Tracing)
	if err != nil {
		return wrong("tracing", err)
	}
	defer traces.Close()
	r.Tracer = traces.Tracer("drover-autoscaler")
	service := New(r, clk, cfg.Feed.Debounce.Duration, cfg.Feed.Period.Duration, replicaCreds)
	defer service.others.close()
	service.dispatch.rights = cfg.Dispatchers
	streams := uint32(mtls.MaxCalls)
	if replicas != nil {
		if err := replicas.Register(registry); err != nil {
			return fmt.Errorf("registering metrics: %w", err)
		}
		streams = math.MaxUint32 // another replica forwards the calls of many clusters on one connection
	}
	if err := r.Restore(ctx); err != nil {
		return err
	}

	var options []grpc.ServerOption
	if cfg.Tracing != nil {
		options = append(options, grpc.StatsHandler(otelgrpc.NewServerHandler(
			otelgrpc.WithTracerProvider(traces), otelgrpc.WithPropagators(propagation.TraceContext{}))))
	}
	server := service.bounded(append(options, grpc.Creds(creds),
		grpc.MaxConcurrentStreams(streams), grpc.InTapHandle(mtls.LimitCalls), grpc.MaxHeaderListSize(maxHeader),
		grpc.ChainUnaryInterceptor(mtls.UnaryServerInterceptor),
		grpc.ChainStreamInterceptor(mtls.StreamServerInterceptor),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: maxConnectionAge,
			MaxConnectionAgeGrace: time.Minute, Time: 30 * time.Second, Timeout: 10 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}))...)
	service.Register(server)
	healthServer := health.NewServer()
	healthpb.RegisterHealthServer(server, healthServer)
	for _, service := range []string{fleetpb.InfrastructureAutoscaler_ServiceDesc.ServiceName, fleetpb.RollUpChanges_ServiceDesc.ServiceName,
		fleetpb.CapacityFeed_ServiceDesc.ServiceName, fleetpb.FleetDispatch_ServiceDesc.ServiceName} {
		healthServer.SetServingStatus(service, healthpb.HealthCheckResponse_SERVING)
	}
	reflection.Register(server)

	listener, err := mtls.Listen(cfg.ListenAddress, cfg.TLS)
	if err != nil {
		return wrong("listenAddress", err)
	}
	log.Info("Serving", "address", listener.Addr().String(), "mutualTLS", !cfg.TLS.Insecure)

	group, stopping := errgroup.WithContext(ctx)
	// A replica continues after a stop until others have taken over its clusters.
	ctx, ended := context.WithCancel(context.WithoutCancel(ctx))
	group.Go(func() error {
		defer ended()
		return r.Replicas.Run(stopping)
	})
	group.Go(func() error {
		if cfg.Standby.Enabled {
			return runAsLeader(ctx, r, cfg.Standby.RenewDeadline.Duration)
		}
		return r.Run(ctx)
	})
	group.Go(func() error { return server.Serve(listener) })
	group.Go(func() error {
		<-ctx.Done()
		healthServer.Shutdown()
		r.Hub.Close()
		defer time.AfterFunc(drainTime, server.Stop).Stop()
		server.GracefulStop()
		return nil
	})
	group.Go(func() error { return watchPolicy(ctx, configPath, clk, log, r) })
	group.Go(func() error { return watchOfferings(ctx, cfg.Provider, p, clk, r) })
	probes.setReady(r.Replicas.Ready)
	group.Go(func() error {
		if err := serveMetrics(ctx, cfg, registry, rest.InClusterConfig, log); err != nil {
			return wrong("metricsBindAddress", err)
		}
		return nil
	})
	return group.Wait()
}

// addCertificates adds the certificates of the autoscaler, and of a provider in another process, to the metric of their expiry.
func addCertificates(metric *certexpiry.Collector, cfg *configv1alpha1.AutoscalerConfiguration, p provider.Interface) {
	metric.AddChain("tls.certFile", cfg.TLS.CertFile)
	metric.AddAuthorities("tls.clientCAFile", cfg.TLS.ClientCAFile)
	if remote := cfg.Provider.GRPC; remote != nil {
		metric.AddChain("provider.grpc.tls.certFile", remote.TLS.CertFile)
		metric.AddAuthorities("provider.grpc.tls.caFile", remote.TLS.CAFile)
	}
	if remote, is := p.(interface{ ServerCertificateExpiry() time.Time }); is {
		metric.Add("provider.grpc.address", remote.ServerCertificateExpiry)
	}
}
