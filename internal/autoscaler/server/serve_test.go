package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/fake"
)

func loopbackConfig(state string) *configv1alpha1.AutoscalerConfiguration {
	cfg := &configv1alpha1.AutoscalerConfiguration{State: state, TLS: configv1alpha1.ServerTLS{Insecure: true},
		ListenAddress: "127.0.0.1:0", HealthProbeBindAddress: "0", MetricsBindAddress: "0"}
	cfg.Default()
	return cfg
}

// neverElected is a standby. It ends Serve when its election begins.
type neverElected struct{ ownership.Replicas }

func (neverElected) Owned() ([]ownership.Ownership, <-chan struct{}) { return nil, nil }
func (neverElected) Run(context.Context) error                       { return errors.New("the election has begun") }

func TestAReplicaThatCannotUseTheStateEndsBeforeTheElection(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "drover-move-in-progress"), []byte("mem://"), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := loopbackConfig("file://" + dir)
	cfg.Standby.Enabled = true
	standby := neverElected{ownership.NewTable(nil, logr.Discard())}
	err := Serve(t.Context(), cfg, "", fake.NewCloud(clock.RealClock{}).Provider(), standby, logr.Discard())
	if err == nil || !strings.Contains(err.Error(), "previousState") {
		t.Errorf("got the error %v, want one about the move", err)
	}
}

// probingOpener opens the source of a move. It fails with the answers to the probes at the URL's host.
type probingOpener struct{}

func init() { blob.DefaultURLMux().RegisterBucket("probing", probingOpener{}) }

func (probingOpener) OpenBucketURL(_ context.Context, u *url.URL) (*blob.Bucket, error) {
	var answers []string
	for _, path := range []string{"/healthz", "/readyz"} {
		response, err := http.Get("http://" + u.Host + path)
		if err != nil {
			return nil, err
		}
		_ = response.Body.Close()
		answers = append(answers, path, response.Status)
	}
	return nil, errors.New(strings.Join(answers, " "))
}

func TestDuringAMoveTheProcessIsAliveAndNotReady(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = free.Close()
	cfg := loopbackConfig("mem://")
	cfg.HealthProbeBindAddress = free.Addr().String()
	cfg.PreviousState = "probing://" + cfg.HealthProbeBindAddress
	err = Serve(t.Context(), cfg, "", fake.NewCloud(clock.RealClock{}).Provider(), nil, logr.Discard())
	if want := "/healthz 200 OK /readyz 503"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// loadFaults counts the loads of a store, and fails some of their requests.
type loadFaults struct {
	loads int
	// fault returns the error of a request in the load with this number, or nil.
	fault func(number int, r faultybucket.Request) error
}

func (f *loadFaults) intercept(r faultybucket.Request, do func() error) error {
	if r.Verb == faultybucket.List && r.Key == "v1/rollups/" { // each load begins with this list
		f.loads++
	} else if !r.Is(faultybucket.Read, "v1/machines/") {
		return do()
	}
	if err := f.fault(f.loads, r); err != nil {
		return err
	}
	return do()
}

// startLeader has to be called in a bubble of synctest. The state has the cluster east. The channel gets the result of the leader.
func startLeader(t *testing.T, faults *loadFaults) (*runner.Runner, <-chan error) {
	bucket := memblob.OpenBucket(nil)
	if err := store.New(bucket).SaveRecord(t.Context(), &checkpoint.Record{Version: checkpoint.Version, Cluster: "east"}); err != nil {
		t.Fatal(err)
	}
	state := store.New(faultybucket.New(bucket, faults.intercept))
	clk := clock.RealClock{}
	e := engine.New(scope.PolicyFrom(loopbackConfig("mem://").Policy), plan.Fleet, RandomID)
	r := runner.New(e, state, leaderQueue(clk), fake.NewCloud(clk).Provider(), nil, clk, logr.Discard(), prometheus.NewRegistry())
	ended := make(chan error, 1)
	go func() { ended <- runAsLeader(t.Context(), r, 10*time.Second) }()
	synctest.Wait()
	return r, ended
}

func TestALeaderThatCannotLoadIsNotReadyAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forbidden := errors.New("forbidden")
		s := &loadFaults{fault: func(int, faultybucket.Request) error { return forbidden }}
		r, ended := startLeader(t, s)
		if err := r.Replicas.Ready(); !errors.Is(err, forbidden) {
			t.Errorf("the readiness is %v, want the error of the load", err)
		}
		select {
		case err := <-ended:
			if !errors.Is(err, forbidden) || s.loads > 10 {
				t.Errorf("it ended with %v after %d loads, want the error of the load after at most 10", err, s.loads)
			}
		case <-time.After(time.Minute):
			t.Error("it still leads")
		}
	})
}

func TestALeaderRepeatsFailedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ended := startLeader(t, &loadFaults{fault: func(number int, r faultybucket.Request) error {
			// The first load fails as a whole, and the next two fail for east.
			if number == 1 || (number <= 3 && r.Verb == faultybucket.Read) {
				return errors.New("too many requests")
			}
			return nil
		}})
		for _, step := range []struct {
			after time.Duration
			held  bool
		}{{150 * time.Millisecond, true}, {time.Second, false}, {time.Minute, false}} {
			select {
			case err := <-ended:
				t.Fatalf("it ended with %v", err)
			case <-time.After(step.after):
			}
			r.Read(func(_ time.Time, e *engine.Engine) {
				if err := e.Refuses("east"); (err != nil) != step.held {
					t.Errorf("after a further %v, the cluster has the error %v", step.after, err)
				}
			})
			if err := r.Replicas.Ready(); err != nil || !r.Replicas.Loaded("west") {
				t.Errorf("after a further %v, other clusters are not served: %v", step.after, err)
			}
		}
	})
}
