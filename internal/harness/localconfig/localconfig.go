// Package localconfig configures the schedulers and the manager as processes on this machine. It reads the chart's files without Helm, and
// replaces only the settings in one table. It starts no process.
//
// Start reading at overrides.go.
package localconfig

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Program is what a process needs to start.
type Program struct {
	// Config is the content of the file for the flag --config.
	Config map[string]any
	// Flags are the other flags.
	Flags []string
	// Ready and Metrics are the URLs of the readiness check and of the metrics.
	Ready, Metrics string
}

// Connection says how a manager connects to the autoscaler.
type Connection struct {
	ClusterID string
	Address   string
	TLS       configv1alpha1.ClientTLS
}

// Scheduler returns drover-scheduler with the chart's configuration, for a cluster without another scheduler: it has no webhook.
func Scheduler(kubeconfig string) (*Program, error) { return SchedulerWithWebhook(kubeconfig, "") }

// SchedulerWithWebhook returns drover-scheduler as the chart installs it. certDir has the files of a certificate for 127.0.0.1.
func SchedulerWithWebhook(kubeconfig, certDir string) (*Program, error) {
	config, err := readChartFile("manifests/chart/config/scheduler.yaml")
	if err != nil {
		return nil, err
	}
	return newScheduler(config, local{kubeconfig: kubeconfig, webhookCertDir: certDir})
}

// KubeScheduler returns kube-scheduler with its default configuration.
func KubeScheduler(kubeconfig string) (*Program, error) {
	config := map[string]any{"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
	return newScheduler(config, local{kubeconfig: kubeconfig})
}

func newScheduler(config map[string]any, l local) (*Program, error) {
	port, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	server := "https://" + address(port)
	p := &Program{Config: config, Ready: server + "/readyz", Metrics: server + "/metrics"}
	l.metricsPort = port
	return p, p.apply(scheduler, l)
}

// Manager returns drover-manager with the chart's configuration.
func Manager(kubeconfig string, autoscaler Connection) (*Program, error) {
	config, err := readChartFile("manifests/chart/config/manager.yaml")
	if err != nil {
		return nil, err
	}
	metrics, metricsErr := process.FreePort()
	probes, probesErr := process.FreePort()
	if err := errors.Join(metricsErr, probesErr); err != nil {
		return nil, err
	}
	p := &Program{Config: config, Ready: "http://" + address(probes) + "/readyz", Metrics: "http://" + address(metrics) + "/metrics"}
	return p, p.apply(manager, local{kubeconfig: kubeconfig, metricsPort: metrics, probesPort: probes, autoscaler: autoscaler})
}

// Set sets a field of the configuration, such as "kueue.enabled", and keeps the fields beside it.
func (p *Program) Set(field string, value any) error {
	path := strings.Split(field, ".")
	section := p.Config
	for _, name := range path[:len(path)-1] {
		if section[name] == nil {
			section[name] = map[string]any{}
		}
		inner, ok := section[name].(map[string]any)
		if !ok {
			return fmt.Errorf("setting %s: %s is %v, and has no fields", field, name, section[name])
		}
		section = inner
	}
	section[path[len(path)-1]] = value
	return nil
}

// apply sets the flags and fields that the table has for a kind of program.
func (p *Program) apply(kind programKind, l local) error {
	for _, o := range overrides(l) {
		if o.program != kind || (o.webhook && l.webhookCertDir == "") {
			continue
		}
		if strings.HasPrefix(o.setting, "--") {
			p.Flags = append(p.Flags, fmt.Sprintf("%s=%v", o.setting, o.value))
		} else if err := p.Set(o.setting, o.value); err != nil {
			return err
		}
	}
	return nil
}

func readChartFile(path string) (map[string]any, error) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		return nil, err
	}
	var config map[string]any
	if err := yaml.UnmarshalStrict(data, &config); err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	return config, nil
}

func address(port int) string { return fmt.Sprintf("%s:%d", loopback, port) }
