package manager

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2/textlogger"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// asManager is the manager's configuration file. If it is set, the test binary runs the manager.
const asManager = "DROVER_TEST_AS_MANAGER"

func TestMain(m *testing.M) {
	file := os.Getenv(asManager)
	if file == "" {
		os.Exit(m.Run())
	}
	var config configv1alpha1.ManagerConfiguration
	err := configv1alpha1.Load(file, &config)
	if err == nil {
		log := textlogger.NewLogger(textlogger.NewConfig())
		ctrl.SetLogger(log)
		err = Run(ctrl.SetupSignalHandler(), &config, os.Getenv("KUBECONFIG"), log)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// rollUps is an autoscaler that stores the last roll-up.
type rollUps struct {
	fleetpb.UnimplementedInfrastructureAutoscalerServer
	mu    sync.Mutex
	count int
	last  *fleetpb.ClusterCapacityNeeds
}

func (r *rollUps) UpdateClusterNeeds(_ context.Context, m *fleetpb.ClusterCapacityNeeds) (*fleetpb.Acknowledgement, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	r.last = m
	return &fleetpb.Acknowledgement{Acknowledged: true}, nil
}

// has reports whether the last roll-up has a need with this cpu request.
func (r *rollUps) has(cpu string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, need := range r.last.GetNeeds() {
		if need.Resources["cpu"] == cpu {
			return true
		}
	}
	return false
}

func (r *rollUps) sent() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count
}

func startAutoscaler(t *testing.T) (_ *rollUps, address string) {
	t.Helper()
	autoscaler := &rollUps{}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	fleetpb.RegisterInfrastructureAutoscalerServer(server, autoscaler)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return autoscaler, listener.Addr().String()
}

// While the API server is unavailable, the manager sends the last demand again, and the demand's timestamp does not change.
func TestAPIServerOutage(t *testing.T) {
	cp, c := startAPIServer(t)
	autoscaler, address := startAutoscaler(t)
	demandTimestamp := startManager(t, cp.Kubeconfig(), address)

	if err := c.Create(t.Context(), builders.CapacityRequest("default", "before").Requests("cpu", "1").Obj()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first request is sent", func() bool { return autoscaler.has("1") })
	if err := cp.StopAPIServer(t.Context()); err != nil {
		t.Fatal(err)
	}
	var stale float64
	eventually(t, "the metric does not change while roll-ups are sent", func() bool {
		before := demandTimestamp()
		sent := autoscaler.sent()
		eventually(t, "the manager sends more roll-ups", func() bool { return autoscaler.sent() >= sent+3 })
		stale = demandTimestamp()
		return stale == before
	})
	if err := cp.RestartAPIServer(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.Create(t.Context(), builders.CapacityRequest("default", "after").Requests("cpu", "7").Obj()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new request is sent", func() bool { return autoscaler.has("7") })
	eventually(t, "the metric changes again", func() bool { return demandTimestamp() > stale })
}

// managerCommand returns the command that runs a manager in a process of its own.
func managerCommand(t *testing.T, kubeconfig, autoscaler string, change func(*configv1alpha1.ManagerConfiguration)) *exec.Cmd {
	t.Helper()
	config := &configv1alpha1.ManagerConfiguration{
		TypeMeta:  metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "ManagerConfiguration"},
		ClusterID: "cluster-1",
		ComponentConfig: configv1alpha1.ComponentConfig{
			MetricsBindAddress: "0", MetricsInsecure: true, HealthProbeBindAddress: "0",
			// A leader exits when it cannot renew its Lease.
			LeaderElection: configv1alpha1.LeaderElectionConfig{LeaderElect: ptr.To(false)},
		},
	}
	config.Autoscaler.Address = autoscaler
	config.Autoscaler.TLS.Insecure = true
	config.RollUp.Period = &metav1.Duration{Duration: 100 * time.Millisecond}
	change(config)
	data, err := yaml.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "manager.yaml")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	manager := exec.Command(self)
	manager.Env = append(os.Environ(), asManager+"="+file, "KUBECONFIG="+kubeconfig)
	return manager
}

// startManager runs a manager, and returns a function that reads drover_rollup_demand_timestamp_seconds.
func startManager(t *testing.T, kubeconfig, autoscaler string) (demandTimestamp func() float64) {
	t.Helper()
	port, err := process.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	metrics := fmt.Sprintf("127.0.0.1:%d", port)
	manager := managerCommand(t, kubeconfig, autoscaler, func(c *configv1alpha1.ManagerConfiguration) { c.MetricsBindAddress = metrics })
	var log bytes.Buffer
	manager.Stdout = &log
	manager.Stderr = &log
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = manager.Process.Signal(syscall.SIGTERM)
		if err := manager.Wait(); err != nil || t.Failed() {
			t.Errorf("the manager ended with %v:\n%s", err, log.String())
		}
	})
	return func() float64 {
		response, err := http.Get("http://" + metrics + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if value, ok := strings.CutPrefix(line, "drover_rollup_demand_timestamp_seconds "); ok {
				seconds, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
				if err != nil {
					t.Fatal(err)
				}
				return seconds
			}
		}
		t.Fatal("the metric is missing")
		return 0
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	poller := polling.Poller{Interval: 20 * time.Millisecond, Timeout: 2 * time.Minute}
	poller.UntilTrue(t, what, holds)
}
