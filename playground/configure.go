package playground

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/app/certificates"
	"github.com/drover-sh/drover/internal/harness/process"
)

// clusterID is the id of the playground's own cluster.
const clusterID = "playground"

// program is one of Drover's programs, with its configuration.
type program struct {
	process.Spec // Path is relative to the repository's bin
	config       any
	ready        string // URL of the readiness check
	process      *process.Process
}

// service is the autoscaler's address and certificate authority. Several clusters may use one.
type service struct {
	address   string
	authority *certificates.Authority
}

// configure writes certificates, and returns the programs in the order of their start. Delays are seconds where production has minutes.
func (p *Playground) configure() ([]*program, error) {
	var errs []error
	address := func() string {
		free, err := freeAddress()
		errs = append(errs, err)
		return free
	}
	shared := p.service != nil
	if !shared {
		authority, err := certificates.NewAuthority(time.Now())
		if err != nil {
			return nil, err
		}
		p.service = &service{address: address(), authority: authority}
	}
	errs = append(errs, p.writeCertificates())
	cert := func(secret, file string) string { return filepath.Join(p.Dir, "certificates", secret, file) }
	meta := func(kind string) metav1.TypeMeta {
		return metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: kind}
	}
	common := func() configv1alpha1.ComponentConfig {
		return configv1alpha1.ComponentConfig{
			LeaderElection:     configv1alpha1.LeaderElectionConfig{LeaderElect: ptr.To(false)},
			MetricsBindAddress: address(), MetricsInsecure: true, HealthProbeBindAddress: address(),
		}
	}
	spec := func(name string, args ...string) process.Spec {
		return process.Spec{Name: name, Path: name, Args: args}
	}

	manager := &configv1alpha1.ManagerConfiguration{
		TypeMeta: meta("ManagerConfiguration"), ClusterID: p.cluster,
		Autoscaler: configv1alpha1.AutoscalerClient{
			Address: p.service.address,
			TLS: configv1alpha1.ClientTLS{
				CAFile: cert("drover-manager-tls", "ca.crt"), CertFile: cert("drover-manager-tls", "tls.crt"), KeyFile: cert("drover-manager-tls", "tls.key"),
			},
			BackoffBase: &metav1.Duration{Duration: 200 * time.Millisecond}, BackoffMax: seconds(2),
		},
		RollUp:          configv1alpha1.RollUpConfig{Debounce: &metav1.Duration{Duration: 200 * time.Millisecond}, Period: seconds(1)},
		Backstop:        configv1alpha1.BackstopConfig{Delay: seconds(2)},
		Kueue:           configv1alpha1.KueueConfig{Enabled: p.Kueue},
		ComponentConfig: common(),
	}
	if p.OwnPodsOnly {
		manager.Backstop.SchedulerNames = []string{"drover-scheduler"}
		manager.Nominations.SchedulerNames = []string{}
	}
	p.metrics = "http://" + manager.MetricsBindAddress + "/metrics"
	scheduler := address()
	_, securePort, _ := net.SplitHostPort(scheduler)
	programs := []*program{
		{Spec: spec("drover-manager", "--kubeconfig="+p.managerKubeconfig), config: manager, ready: "http://" + manager.HealthProbeBindAddress + "/readyz"},
		{Spec: spec("drover-scheduler",
			"--bind-address=127.0.0.1", "--secure-port="+securePort, "--cert-dir="+filepath.Join(p.Dir, "certificates"),
			"--authentication-kubeconfig="+p.Kubeconfig, "--authorization-kubeconfig="+p.Kubeconfig,
		), config: p.schedulerConfig(), ready: "https://" + scheduler + "/readyz"},
	}
	if shared {
		return programs, errors.Join(errs...)
	}

	autoscaler := &configv1alpha1.AutoscalerConfiguration{
		TypeMeta: meta("AutoscalerConfiguration"), ListenAddress: p.service.address,
		TLS: configv1alpha1.ServerTLS{
			CertFile: cert("drover-autoscaler-tls", "tls.crt"), KeyFile: cert("drover-autoscaler-tls", "tls.key"),
			ClientCAFile: cert("drover-autoscaler-tls", "ca.crt"),
		},
		HealthProbeBindAddress: address(), MetricsBindAddress: address(),
		State:    "file://" + filepath.ToSlash(filepath.Join(p.Dir, "state")) + "?create_dir=true",
		Provider: p.provider.config(p.cluster, p.Kubeconfig),
		Policy: configv1alpha1.PolicyConfig{
			ConsolidationDelay: seconds(2), MaxReclaimsPerMinute: 1000, CollapseHold: seconds(3), KeptBackoff: seconds(5),
		},
	}
	coordinator := &configv1alpha1.CoordinatorConfiguration{
		TypeMeta: meta("CoordinatorConfiguration"), ComponentConfig: common(),
		Webhook:  configv1alpha1.LabelWebhookConfig{Enabled: ptr.To(false)}, // the backfill labels the objects instead
		Backfill: configv1alpha1.BackfillConfig{QPS: 1000, Burst: 1000},
	}
	p.autoscaler = &program{Spec: spec("drover-autoscaler"), config: autoscaler, ready: "http://" + autoscaler.HealthProbeBindAddress + "/readyz"}
	programs = append(programs, p.autoscaler,
		&program{Spec: spec("drover-coordinator", "--kubeconfig="+p.coordinatorKubeconfig), config: coordinator,
			ready: "http://" + coordinator.HealthProbeBindAddress + "/readyz"})
	return programs, errors.Join(append(errs, p.provider.setRacks())...)
}

// schedulerConfig has a second profile for the default scheduler's name, so that a user's manifests run unchanged.
func (p *Playground) schedulerConfig() any {
	type object = map[string]any
	var profiles []object
	for _, name := range []string{"drover-scheduler", corev1.DefaultSchedulerName} {
		plugins := object{"multiPoint": object{"enabled": []object{{"name": "PlannedNodes"}}}}
		if name != corev1.DefaultSchedulerName { // the manager's back-stop writes the requests for these pods, as in a real cluster
			plugins["postFilter"] = object{"enabled": []object{{"name": "CapacityRequest"}}}
		}
		profiles = append(profiles, object{
			"schedulerName": name, "plugins": plugins,
			"pluginConfig": []object{
				{"name": "NodeResourcesFit", "args": object{"scoringStrategy": object{
					"type": "MostAllocated", "resources": []object{{"name": "cpu", "weight": 1}, {"name": "memory", "weight": 1}},
				}}},
				{"name": "PodTopologySpread", "args": object{"defaultingType": "List"}},
			},
		})
	}
	return object{
		"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
		"clientConnection": object{"kubeconfig": p.Kubeconfig, "qps": 500, "burst": 1000},
		"leaderElection":   object{"leaderElect": false},
		"profiles":         profiles,
	}
}

func (p *Playground) writeCertificates() error {
	now := time.Now()
	manager, err := certificates.ForManager(p.cluster)
	if err != nil {
		return err
	}
	for _, r := range []certificates.Request{
		certificates.ForAutoscaler(fleetv1alpha1.SystemNamespace, "127.0.0.1"), manager,
	} {
		secret, err := p.service.authority.Issue(r, fleetv1alpha1.SystemNamespace, now, certificates.Validity)
		if err != nil {
			return err
		}
		dir := filepath.Join(p.Dir, "certificates", r.Secret)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		for file, content := range secret.Data {
			if err := os.WriteFile(filepath.Join(dir, file), content, 0o600); err != nil {
				return err
			}
		}
	}
	return nil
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

func freeAddress() (string, error) {
	port, err := process.FreePort()
	return "127.0.0.1:" + strconv.Itoa(port), err
}

func seconds(n int) *metav1.Duration {
	return &metav1.Duration{Duration: time.Duration(n) * time.Second}
}
