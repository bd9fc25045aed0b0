// Package coordinator implements cmd/coordinator: it runs the controllers of package watchgroup. All replicas serve the webhook; only the leader
// registers it, assigns Virtual Nodes and labels existing objects. Start reading at Run.
package coordinator

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/watches"
	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=fleet-system,resources=leases,verbs=create
// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=fleet-system,resources=leases,resourceNames=drover-coordinator,verbs=get;update
// +kubebuilder:rbac:groups="",namespace=fleet-system,resources=events,verbs=create;patch
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// LeaseName is the name of the Lease for leader election, of the Service and the ServiceAccount, and the user agent.
const LeaseName = "drover-coordinator"

// Run runs the coordinator until ctx ends, which is not an error. An empty kubeconfig means the pod's service account. config has to be valid.
func Run(ctx context.Context, config *configv1alpha1.CoordinatorConfiguration, kubeconfig string, log logr.Logger) error {
	restConfig, err := component.RESTConfig(kubeconfig, LeaseName)
	if err != nil {
		return err
	}
	mgr, err := build(restConfig, config, log)
	if err != nil {
		return err
	}
	if err := mgr.Start(ctx); err != nil {
		return fmt.Errorf("running the coordinator: %w", err)
	}
	return nil
}

func build(restConfig *rest.Config, config *configv1alpha1.CoordinatorConfiguration, log logr.Logger) (ctrlmanager.Manager, error) {
	if *config.Webhook.Enabled {
		if err := checkFiles(config.Webhook); err != nil {
			return nil, &component.ConfigError{Err: err}
		}
	}
	watches.Retry(restConfig)
	o := component.Options(LeaseName, &config.ComponentConfig, Scheme(), log)
	o.Cache = watchgroup.CacheOptions()
	if *config.Webhook.Enabled {
		host, port, _ := net.SplitHostPort(config.Webhook.BindAddress) // valid, see CoordinatorConfiguration.Validate
		n, _ := strconv.Atoi(port)
		o.WebhookServer = webhook.NewServer(webhook.Options{Host: host, Port: n, CertDir: filepath.Dir(config.Webhook.CertFile),
			CertName: filepath.Base(config.Webhook.CertFile), KeyName: filepath.Base(config.Webhook.KeyFile)})
	}
	mgr, err := ctrl.NewManager(restConfig, o)
	if err != nil {
		return nil, fmt.Errorf("building the manager: %w", err)
	}
	ready := healthz.Ping
	if *config.Webhook.Enabled {
		ready = mgr.GetWebhookServer().StartedChecker()
	}
	if err := mgr.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return nil, fmt.Errorf("adding the health check: %w", err)
	}
	if err := mgr.AddReadyzCheck("webhook", ready); err != nil {
		return nil, fmt.Errorf("adding the readiness check: %w", err)
	}
	return mgr, watchgroup.SetupWithManager(mgr, watchgroup.Options{
		Coordinate: true,
		Backfill:   *config.Backfill.Enabled, QPS: config.Backfill.QPS, Burst: int(config.Backfill.Burst),
		AuditPeriod: config.Backfill.AuditPeriod.Duration,
		Webhook:     *config.Webhook.Enabled, WebhookCertFile: config.Webhook.CertFile,
		Register: registration(config),
	})
}

// registration returns how the coordinator registers its webhook, nil if it does not.
func registration(config *configv1alpha1.CoordinatorConfiguration) *watchgroup.Registration {
	if !config.Webhook.Register {
		return nil
	}
	to := service(config.Namespace)
	if config.Webhook.Address != "" {
		to = admissionregistrationv1.WebhookClientConfig{URL: new("https://" + config.Webhook.Address + watchgroup.WebhookPath)}
	}
	return &watchgroup.Registration{
		To: to, CAFile: config.Webhook.CAFile, Account: types.NamespacedName{Namespace: config.Namespace, Name: LeaseName},
	}
}

// service returns the webhook behind the chart's Service. It has the API server's default port, so that it equals the stored one.
func service(namespace string) admissionregistrationv1.WebhookClientConfig {
	return admissionregistrationv1.WebhookClientConfig{Service: &admissionregistrationv1.ServiceReference{
		Namespace: namespace, Name: LeaseName, Path: new(watchgroup.WebhookPath), Port: new(int32(443)),
	}}
}

// checkFiles returns an error that names the field of a missing file. The webhook server would fail later, and without the field.
func checkFiles(c configv1alpha1.LabelWebhookConfig) error {
	for _, file := range []struct{ field, path string }{
		{field: "certFile", path: c.CertFile}, {field: "keyFile", path: c.KeyFile},
	} {
		if _, err := os.Stat(file.path); err != nil {
			return fmt.Errorf("webhook.%s: %w", file.field, err)
		}
	}
	return nil
}

// Scheme returns a scheme with all types that the coordinator reads or writes.
func Scheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(lbv1alpha1.AddToScheme(scheme))
	return scheme
}
