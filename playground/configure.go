package playground

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/harness/process"
)

// clusterID is the id of the playground's own cluster.
const clusterID = "playground"

// program is a program with its configuration.
type program struct {
	process.Spec // a relative Path starts at the repository's bin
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
	meta := func(kind string) metav1.TypeMeta {
		return metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: kind}
	}
	spec := func(name string, args ...string) process.Spec {
		return process.Spec{Name: name, Path: name, Args: args}
	}

	programs, err := p.clusterPrograms()
	errs = append(errs, err)
	if shared {
		return programs, errors.Join(errs...)
	}

	autoscaler := &configv1alpha1.AutoscalerConfiguration{
		TypeMeta: meta("AutoscalerConfiguration"), ListenAddress: p.service.address,
		TLS: configv1alpha1.ServerTLS{
			CertFile: p.certificate("drover-autoscaler-tls", "tls.crt"), KeyFile: p.certificate("drover-autoscaler-tls", "tls.key"),
			ClientCAFile: p.certificate("drover-autoscaler-tls", "ca.crt"),
		},
		HealthProbeBindAddress: address(), MetricsBindAddress: address(), MetricsInsecure: true,
		State:    "file://" + filepath.ToSlash(filepath.Join(p.Dir, "state")) + "?create_dir=true",
		Provider: p.provider.config(p.cluster, p.Kubeconfig),
		Policy: configv1alpha1.PolicyConfig{
			ConsolidationDelay: seconds(2), MaxReclaimsPerMinute: 1000, CollapseHold: seconds(3), KeptBackoff: seconds(5),
		},
	}
	coordinator := &configv1alpha1.CoordinatorConfiguration{
		TypeMeta: meta("CoordinatorConfiguration"),
		ComponentConfig: configv1alpha1.ComponentConfig{
			LeaderElection:     configv1alpha1.LeaderElectionConfig{LeaderElect: ptr.To(false)},
			MetricsBindAddress: address(), MetricsInsecure: true, HealthProbeBindAddress: address(),
		},
		Webhook:  configv1alpha1.LabelWebhookConfig{Enabled: ptr.To(false)}, // the backfill labels the objects instead
		Backfill: configv1alpha1.BackfillConfig{QPS: 1000, Burst: 1000},
	}
	p.autoscaler = &program{Spec: spec("drover-autoscaler"), config: autoscaler, ready: "http://" + autoscaler.HealthProbeBindAddress + "/readyz"}
	programs = append(programs, p.autoscaler,
		&program{Spec: spec("drover-coordinator", "--kubeconfig="+p.coordinatorKubeconfig), config: coordinator,
			ready: "http://" + coordinator.HealthProbeBindAddress + "/readyz"})
	return programs, errors.Join(append(errs, p.provider.setRacks())...)
}

// certificate returns the path of a file that writeCertificates writes.
func (p *Playground) certificate(secret, file string) string {
	return filepath.Join(p.Dir, "certificates", secret, file)
}

func (p *Playground) writeCertificates() error {
	now := time.Now()
	manager, err := certificates.ForManager(p.cluster)
	if err != nil {
		return err
	}
	for _, r := range []certificates.Request{
		certificates.ForAutoscaler(fleetv1alpha1.SystemNamespace, "127.0.0.1"), manager,
		certificates.ForServer("drover-scheduler", fleetv1alpha1.SystemNamespace, "127.0.0.1"),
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
