package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/component"
)

// serveMetrics serves /metrics until ctx ends. The metrics show each cluster's cost and the exact stock, so a client needs a token that the
// API server of ownCluster authorizes. Without such a server, they are off. MetricsInsecure serves them to all clients.
// The same applies to the profiles of EnableProfiling.
//
// The server of controller-runtime cannot be used here, as it serves only the global registry.
func serveMetrics(ctx context.Context, cfg *configv1alpha1.AutoscalerConfiguration, metrics prometheus.Gatherer,
	ownCluster func() (*rest.Config, error), log logr.Logger) error {
	if cfg.MetricsBindAddress == "0" {
		return nil
	}
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	if cfg.EnableProfiling {
		for path, handler := range component.ProfileHandlers() {
			mux.Handle(path, handler)
		}
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	if !cfg.MetricsInsecure {
		apiServer, err := ownCluster()
		if err != nil {
			log.Info("Metrics are off, as no API server can check the tokens of scrapers. Set metricsInsecure to serve them to all clients", "reason", err)
			return nil
		}
		if err := protect(server, apiServer, log); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", cfg.MetricsBindAddress)
	if err != nil {
		return err
	}
	if server.TLSConfig != nil {
		listener = tls.NewListener(listener, server.TLSConfig)
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// protect gives a server what the manager's metrics have: a self-signed certificate, and the filter of controller-runtime.
func protect(server *http.Server, apiServer *rest.Config, log logr.Logger) error {
	client, err := rest.HTTPClientFor(apiServer)
	if err != nil {
		return fmt.Errorf("creating a client of the API server: %w", err)
	}
	filter, err := filters.WithAuthenticationAndAuthorization(apiServer, client)
	if err != nil {
		return fmt.Errorf("creating the check of tokens: %w", err)
	}
	server.Handler, err = filter(log, server.Handler)
	if err != nil {
		return fmt.Errorf("adding the check of tokens: %w", err)
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", []net.IP{{127, 0, 0, 1}}, nil)
	if err != nil {
		return fmt.Errorf("creating a certificate: %w", err)
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return fmt.Errorf("reading the new certificate: %w", err)
	}
	server.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
	return nil
}
