package multikueue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/localconfig"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Program is one of Drover's programs.
type Program struct {
	group   *process.Group
	spec    process.Spec
	ready   string // URL of the readiness check
	process *process.Process
}

// Start starts the program, also after Kill, and waits until it is ready.
func (p *Program) Start(ctx context.Context) (err error) {
	if p.process, err = p.group.Start(p.spec); err != nil {
		return fmt.Errorf("%w; `make binaries` builds the programs", err)
	}
	return p.process.WaitReady(ctx, p.ready)
}

// Kill simulates a crash.
func (p *Program) Kill() error { return p.process.Kill() }

// object is a part of a configuration file.
type object = map[string]any

// setup writes the files of the programs, and collects the errors of that.
type setup struct {
	*Fleet
	err error
}

// configure writes certificates and configurations, and returns the programs.
func (f *Fleet) configure() ([]*Program, error) {
	s := &setup{Fleet: f}
	f.Autoscaler = s.autoscaler()
	f.Manager.Drover = s.manager(f.Manager, "", s.dispatcher())
	programs := []*Program{f.Autoscaler, f.Manager.Drover}
	for _, c := range f.Workers() {
		c.Drover = s.manager(c, f.options.WorkerManager, object{"enabled": true})
		programs = append(programs, c.Drover, s.scheduler(c))
	}
	return programs, s.err
}

func (s *setup) autoscaler() *Program {
	tls, err := s.access.server()
	s.err = errors.Join(s.err, err)
	provider := &configv1alpha1.KWOKProvider{OfferingsFile: s.offeringsFile(), LaunchLatency: &metav1.Duration{Duration: s.options.Provisioning}}
	for _, c := range s.Clusters() {
		provider.Clusters = append(provider.Clusters, configv1alpha1.KWOKCluster{ID: c.ID, Kubeconfig: c.ControlPlane.Kubeconfig()})
	}
	health := s.address()
	return s.program(process.Spec{Name: "drover-autoscaler", Path: s.bin("drover-autoscaler")}, "http://"+health+"/readyz", &configv1alpha1.AutoscalerConfiguration{
		TypeMeta: kind("AutoscalerConfiguration"), ListenAddress: s.access.address, TLS: tls, HealthProbeBindAddress: health, MetricsBindAddress: "0",
		State:    "file://" + filepath.ToSlash(filepath.Join(s.options.Dir, "state")) + "?create_dir=true",
		Provider: configv1alpha1.ProviderConfig{KWOK: provider}, Policy: s.options.Policy,
		Dispatchers: []configv1alpha1.DispatcherRight{{Name: dispatcherID, Clusters: []string{s.East.ID, s.West.ID}}},
	})
}

// dispatcher returns the section kueue of the configuration in the manager cluster.
func (s *setup) dispatcher() object {
	config := s.options.Dispatcher
	if !config.Enabled {
		return object{}
	}
	tls, err := s.access.dispatcher()
	config.TLS = tls
	s.err = errors.Join(s.err, err)
	return object{"enabled": true, "dispatcher": config}
}

// manager returns drover-manager, with the chart's configuration. olderProgram is the path of another version, or empty.
func (s *setup) manager(c *Cluster, olderProgram string, kueue object) *Program {
	tls, tlsErr := s.access.manager(c.ID)
	local, err := localconfig.Manager(c.ControlPlane.Kubeconfig(), localconfig.Connection{ClusterID: c.ID, Address: s.access.address, TLS: tls})
	if err := errors.Join(tlsErr, err); err != nil {
		s.err = errors.Join(s.err, err)
		return nil
	}
	local.Config["kueue"] = kueue
	path := s.bin("drover-manager")
	if olderProgram != "" {
		path = olderProgram
		delete(local.Config, "nodePoolFallback") // it would refuse this field
	}
	c.Metrics = local.Metrics
	return s.program(process.Spec{Name: c.ID + "-drover-manager", Path: path, Args: local.Flags}, local.Ready, local.Config)
}

// scheduler returns drover-scheduler, with the chart's configuration.
func (s *setup) scheduler(c *Cluster) *Program {
	local, err := localconfig.Scheduler(c.ControlPlane.Kubeconfig())
	if err != nil {
		s.err = errors.Join(s.err, err)
		return nil
	}
	return s.program(process.Spec{Name: c.ID + "-drover-scheduler", Path: s.bin("drover-scheduler"), Args: local.Flags}, local.Ready, local.Config)
}

// program writes a program's configuration. ready is the URL of its readiness check.
func (s *setup) program(spec process.Spec, ready string, config any) *Program {
	file := filepath.Join(s.options.Dir, spec.Name+".yaml")
	s.err = errors.Join(s.err, writeYAML(file, config))
	spec.Args = append(spec.Args, "--config="+file)
	return &Program{group: s.group, spec: spec, ready: ready}
}

func (s *setup) bin(program string) string { return filepath.Join(s.root, "bin", program) }

func (s *setup) address() string {
	address, err := freeAddress()
	s.err = errors.Join(s.err, err)
	return address
}

func freeAddress() (string, error) {
	port, err := process.FreePort()
	return "127.0.0.1:" + strconv.Itoa(port), err
}

func kind(name string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: name}
}

// writeYAML replaces a file atomically, as programs read it at any time.
func writeYAML(path string, content any) error {
	data, err := yaml.Marshal(content)
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
