package server

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/harness/process"
)

func outsideAPod() (*rest.Config, error) { return nil, rest.ErrNotInCluster }

// inAPod starts an API server that knows the tokens "scraper", "profiler" and "tenant". The first may read metrics, and the second profiles.
func inAPod(t *testing.T) func() (*rest.Config, error) {
	mux := http.NewServeMux()
	mux.HandleFunc("/apis/authentication.k8s.io/v1/tokenreviews", review(t, func(r *authenticationv1.TokenReview) {
		r.Status.Authenticated = r.Spec.Token == "scraper" || r.Spec.Token == "profiler" || r.Spec.Token == "tenant"
		r.Status.User.Username = r.Spec.Token
	}))
	mux.HandleFunc("/apis/authorization.k8s.io/v1/subjectaccessreviews", review(t, func(r *authorizationv1.SubjectAccessReview) {
		prefix, hasRole := map[string]string{"scraper": "/metrics", "profiler": "/debug/pprof/"}[r.Spec.User]
		r.Status.Allowed = hasRole && strings.HasPrefix(r.Spec.NonResourceAttributes.Path, prefix)
	}))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return func() (*rest.Config, error) {
		return &rest.Config{Host: server.URL, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}, nil
	}
}

func review[T any](t *testing.T, decide func(*T)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var object T
		if err := json.NewDecoder(r.Body).Decode(&object); err != nil {
			t.Error(err)
		}
		decide(&object)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(object)
	}
}

// startMetrics serves the metric secret_cost, and returns the address.
func startMetrics(t *testing.T, insecure bool, ownCluster func() (*rest.Config, error)) string {
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "secret_cost"}))
	return startServer(t, func(address string) error {
		cfg := &configv1alpha1.AutoscalerConfiguration{MetricsBindAddress: address, MetricsInsecure: insecure}
		return serveMetrics(t.Context(), cfg, registry, ownCluster, logr.Discard())
	})
}

// startServer calls serve, which has to end with the test, and returns the address once it listens.
func startServer(t *testing.T, serve func(address string) error) string {
	address := fmt.Sprint("127.0.0.1:", must(process.FreePort()))
	ended := make(chan error, 1)
	go func() { ended <- serve(address) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	err := wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, 2*time.Minute, true, func(context.Context) (bool, error) {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// scrape returns the status code, and whether the answer has the metric.
func scrape(t *testing.T, url, token string) (code int, hasMetric bool) {
	code, body := fetch(t, url+"/metrics", token)
	return code, strings.Contains(body, "secret_cost")
}

func fetch(t *testing.T, url, token string) (code int, page string) {
	request := must(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // the certificate is self-signed
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // the server resets a connection that has no TLS
	return response.StatusCode, string(body)
}

func TestMetricsNeedHTTPSAndAnAuthorizedToken(t *testing.T) {
	address := startMetrics(t, false, inAPod(t))
	for _, test := range []struct {
		scheme, token string
		want          int
	}{
		{"http", "", http.StatusBadRequest},
		{"http", "scraper", http.StatusBadRequest},
		{"https", "", http.StatusUnauthorized},
		{"https", "tenant", http.StatusForbidden},
		{"https", "scraper", http.StatusOK},
	} {
		code, hasMetric := scrape(t, test.scheme+"://"+address, test.token)
		if code != test.want || hasMetric != (test.want == http.StatusOK) {
			t.Errorf("%s with the token %q: status %d, metric shown: %t; want status %d", test.scheme, test.token, code, hasMetric, test.want)
		}
	}
	if _, hasMetric := scrape(t, "https://"+address, "unknown"); hasMetric {
		t.Error("an unknown token reads the metrics")
	}
}

func TestProfilesAreOffByDefaultAndNeedTheirOwnRight(t *testing.T) {
	apiServer := inAPod(t)
	programs := map[string]func(ctx context.Context, address string, enabled bool) error{
		"autoscaler": func(ctx context.Context, address string, enabled bool) error {
			cfg := &configv1alpha1.AutoscalerConfiguration{MetricsBindAddress: address, EnableProfiling: enabled}
			cfg.Default()
			return serveMetrics(ctx, cfg, prometheus.NewRegistry(), apiServer, logr.Discard())
		},
		"manager and coordinator": func(ctx context.Context, address string, enabled bool) error {
			cfg := &configv1alpha1.ManagerConfiguration{}
			cfg.MetricsBindAddress = address
			cfg.EnableProfiling = enabled
			cfg.Default()
			options := component.Options("lease", &cfg.ComponentConfig, nil, logr.Discard())
			return must(metricsserver.NewServer(options.Metrics, must(apiServer()), http.DefaultClient)).Start(ctx)
		},
	}
	for name, serve := range programs {
		t.Run(name, func(t *testing.T) {
			off := startServer(t, func(address string) error { return serve(t.Context(), address, false) })
			on := startServer(t, func(address string) error { return serve(t.Context(), address, true) })
			for _, test := range []struct {
				address, token string
				want           int
			}{
				{off, "profiler", http.StatusNotFound},
				{on, "", http.StatusUnauthorized},
				{on, "scraper", http.StatusForbidden},
				{on, "profiler", http.StatusOK},
			} {
				for _, path := range []string{"", "heap", "cmdline", "trace?seconds=0.01"} {
					if code, _ := fetch(t, "https://"+test.address+"/debug/pprof/"+path, test.token); code != test.want {
						t.Errorf("%q with the token %q: status %d, want %d", path, test.token, code, test.want)
					}
				}
			}
		})
	}
}

func TestProfilesNeedTheServerOfTheMetrics(t *testing.T) {
	manager := &configv1alpha1.ManagerConfiguration{ComponentConfig: configv1alpha1.ComponentConfig{MetricsBindAddress: "0", EnableProfiling: true}}
	for _, cfg := range []configv1alpha1.Configuration{manager, &configv1alpha1.AutoscalerConfiguration{MetricsBindAddress: "0", EnableProfiling: true}} {
		cfg.Default()
		if errs := fmt.Sprint(cfg.Validate()); !strings.Contains(errs, "enableProfiling: Invalid value: true") {
			t.Errorf("%s: got %s", cfg.Kind(), errs)
		}
	}
}

func TestMetricsAreOffOutsideAPod(t *testing.T) {
	var logged string
	log := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	// Listening on this address would fail.
	cfg := &configv1alpha1.AutoscalerConfiguration{MetricsBindAddress: "127.0.0.1:65536"}
	if err := serveMetrics(t.Context(), cfg, prometheus.NewRegistry(), outsideAPod, log); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(logged, "metricsInsecure") {
		t.Errorf("the log does not name the field that turns them on: %s", logged)
	}
}

func TestInsecureMetricsNeedNoToken(t *testing.T) {
	if code, hasMetric := scrape(t, "http://"+startMetrics(t, true, outsideAPod), ""); !hasMetric {
		t.Errorf("status %d, and no metric", code)
	}
}

func TestOnlyTheLogSaysWhyAProbeFails(t *testing.T) {
	var logged string
	log := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	answer := httptest.NewRecorder()
	probe(func() error { return errors.New("reading s3://secret") }, log)(answer, nil)
	if answer.Code != http.StatusServiceUnavailable || strings.Contains(answer.Body.String(), "secret") || !strings.Contains(logged, "s3://secret") {
		t.Errorf("status %d, answer %q, log %q", answer.Code, answer.Body, logged)
	}
}
