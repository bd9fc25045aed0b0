package schedulers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/apiserver"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// waitTimeout ends the wait for a scheduler that is stuck.
	waitTimeout = 3 * time.Minute
	// A scheduler is idle if it uses less than idleCPU in idleTime.
	idleTime = 50 * time.Millisecond
	idleCPU  = time.Millisecond
)

var requestKind = fleetv1alpha1.GroupVersion.WithKind("CapacityRequest")

// Scheduler is the process of a side, with an API server of its own.
type Scheduler struct {
	Side
	server  *apiserver.Server
	group   *process.Group
	process *process.Process
	url     string
	client  *http.Client
}

// Start returns when the scheduler has read the cluster. dir is for its files and its log.
func Start(ctx context.Context, side Side, cluster *Cluster, dir string) (*Scheduler, error) {
	group, err := process.NewGroup(dir)
	if err != nil {
		return nil, err
	}
	s := &Scheduler{
		Side: side, group: group,
		server: apiserver.Start(requestKind, upcomingNodeKind, podGroupKind, fleetv1alpha1.GroupVersion.WithKind("AvailableCapacity")),
		client: &http.Client{Timeout: waitTimeout, Transport: &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // our child process, on the loopback interface
		}},
	}
	if err := s.launch(ctx, cluster, dir); err != nil {
		return nil, errors.Join(fmt.Errorf("starting the side %s: %w", side.Name, err), s.Stop())
	}
	return s, nil
}

func (s *Scheduler) launch(ctx context.Context, cluster *Cluster, dir string) error {
	if err := s.server.Put(cluster.objects()...); err != nil {
		return err
	}
	kubeconfig := filepath.Join(dir, "kubeconfig")
	if err := clientcmd.WriteToFile(s.server.Kubeconfig(), kubeconfig); err != nil {
		return err
	}
	program, err := s.localProgram(kubeconfig)
	if err != nil {
		return err
	}
	config, err := yaml.Marshal(program.Config)
	if err != nil {
		return err
	}
	configFile := filepath.Join(dir, "scheduler.yaml")
	if err := os.WriteFile(configFile, config, 0o600); err != nil {
		return err
	}
	s.url = strings.TrimSuffix(program.Ready, "/readyz")
	s.process, err = s.group.Start(process.Spec{
		Name: string(s.Name), Path: s.program,
		Args: append(program.Flags, "--config="+configFile, "--authorization-always-allow-paths=/readyz,/metrics,/debug/pprof/*"),
		Env:  []string{fmt.Sprint("GOGC=", s.gogc), "GOMEMLIMIT=off"}, // the Makefile sets both
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	return s.process.WaitReady(ctx, program.Ready)
}

// Stop ends the scheduler and its API server.
func (s *Scheduler) Stop() error {
	defer s.server.Stop()
	return s.group.Stop(0)
}

func (s *Scheduler) cpuTime() (time.Duration, error) { return process.CPUTime(s.process.PID()) }

// awaitIdle waits for the work that the API server does not show, such as the retries of pending pods and a garbage collection.
func (s *Scheduler) awaitIdle(ctx context.Context) error {
	for {
		used, err := s.cpuTimeOf(func() error { return pause(ctx, idleTime) })
		if err != nil {
			return fmt.Errorf("waiting until the scheduler is idle: %w", err)
		}
		if used < idleCPU {
			return nil
		}
	}
}

// cpuTimeOf returns the CPU time that the scheduler uses while do runs.
func (s *Scheduler) cpuTimeOf(do func() error) (time.Duration, error) {
	before, err := s.cpuTime()
	if err != nil {
		return 0, err
	}
	if err := do(); err != nil {
		return 0, err
	}
	after, err := s.cpuTime()
	return after - before, err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// get reads a page of the scheduler.
func (s *Scheduler) get(path string) ([]byte, error) {
	response, err := s.client.Get(s.url + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("reading %s: status %s", path, response.Status)
	}
	return io.ReadAll(response.Body)
}

// CPUProfile returns a profile of the next seconds.
func (s *Scheduler) CPUProfile(seconds int) ([]byte, error) {
	return s.get(fmt.Sprint("/debug/pprof/profile?seconds=", seconds))
}
