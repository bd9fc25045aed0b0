package kueuemanager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Namespace in Kueue's configuration.
const Namespace = "kueue-system"

const (
	serviceName = "kueue-webhook-service"
	secretName  = "kueue-webhook-server-cert"
	stopGrace   = 10 * time.Second
	// startTimeout limits Start.
	startTimeout = 2 * time.Minute
	// attempts is how often Start tries with new ports, in case they have come into use.
	attempts = 3
)

// builtInFrameworks are the integrations that Kueue's own manifests turn on for the kinds of Kubernetes.
var builtInFrameworks = []string{"batch/job", "pod", "deployment", "statefulset"}

// Cluster is a control plane, such as *controlplane.ControlPlane.
type Cluster interface {
	Config() *rest.Config
	Kubeconfig() string
}

// Options configure Kueue.
type Options struct {
	// Dir of certificates, configuration and logs. It is created. After Stop, it still has the logs. Required.
	Dir string
	// Frameworks are Kueue's integrations in addition to builtInFrameworks. Only the webhooks of the integrations are installed.
	Frameworks []string
	// SeesAllPods sends all pods, Deployments and StatefulSets to Kueue's webhooks, as Kueue's own manifests do. Otherwise only those that name a
	// queue are sent. The webhook refuses a pod while Kueue is stopped, or while its cache lacks the pod's namespace or owner.
	SeesAllPods bool
	// FeatureGates turns Kueue's feature gates on or off, such as ConcurrentAdmission.
	FeatureGates map[string]bool
	// DispatcherName is multiKueue.dispatcherName. Default: Kueue's own dispatcher, which copies a workload to all workers at once.
	DispatcherName string
	// Configuration replaces fields at the top level of Kueue's configuration file (kind Configuration, v1beta2).
	Configuration map[string]any
}

// Manager is a running Kueue manager.
type Manager struct {
	group   *process.Group
	process *process.Process
	dir     string
}

// Start installs Kueue's CRDs, that of ProvisioningRequest, and Kueue's webhooks, starts Kueue and waits until it is ready. It may be called again for
// the same cluster after Stop. ctx limits the start only.
func Start(ctx context.Context, cluster Cluster, o Options) (_ *Manager, err error) {
	if o.Dir == "" {
		return nil, errors.New("kueuemanager: Options.Dir is empty")
	}
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, fmt.Errorf("kueuemanager: Options.Dir %q: %w", o.Dir, err)
	}
	o.Frameworks = sets.List(sets.New(builtInFrameworks...).Insert(o.Frameworks...))
	binary, err := controlplane.Binary("kueue")
	if err != nil {
		return nil, err
	}
	group, err := process.NewGroup(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("kueuemanager: %w", err)
	}
	m := &Manager{group: group, dir: o.Dir}
	defer func() {
		if err != nil {
			err = errors.Join(err, m.Stop())
		}
	}()
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("timeout after %s", startTimeout))
	defer cancel()
	for attempt := 1; ; attempt++ {
		if err = m.start(ctx, cluster, o, binary); err == nil {
			return m, nil
		}
		if attempt == attempts || ctx.Err() != nil || m.process == nil || m.process.Running() {
			return nil, fmt.Errorf("starting Kueue: %w", err)
		}
	}
}

func (m *Manager) start(ctx context.Context, cluster Cluster, o Options, binary string) error {
	port, err := process.FreePort()
	if err != nil {
		return err
	}
	health, err := process.FreePort()
	if err != nil {
		return err
	}
	keys, err := newServingKeys(serviceName + "." + Namespace + ".svc")
	if err != nil {
		return err
	}
	certDir := filepath.Join(o.Dir, "certs")
	if err := keys.write(certDir); err != nil {
		return err
	}
	hooks := hooks{host: fmt.Sprintf("https://127.0.0.1:%d", port), ca: keys.caCert, frameworks: o.Frameworks, seesAllPods: o.SeesAllPods}
	if err := install(ctx, cluster.Config(), hooks, keys); err != nil {
		return err
	}
	config, err := yaml.Marshal(configuration(o, certDir, port, health))
	if err != nil {
		return fmt.Errorf("writing Kueue's configuration: %w", err)
	}
	file := filepath.Join(o.Dir, "kueue.yaml")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		return fmt.Errorf("writing Kueue's configuration: %w", err)
	}
	m.process, err = m.group.Start(process.Spec{
		Name: "kueue", Path: binary,
		Args: []string{"--config=" + file, "--kubeconfig=" + cluster.Kubeconfig(), "--zap-log-level=3"},
	})
	if err != nil {
		return err
	}
	return m.process.WaitReady(ctx, fmt.Sprintf("http://127.0.0.1:%d/readyz", health))
}

// configuration is Kueue's configuration file.
func configuration(o Options, certDir string, port, health int) map[string]any {
	gates := map[string]bool{"VisibilityOnDemand": false} // it requires a directory in /
	maps.Copy(gates, o.FeatureGates)
	c := map[string]any{
		"apiVersion":     "config.kueue.x-k8s.io/v1beta2",
		"kind":           "Configuration",
		"namespace":      Namespace,
		"health":         map[string]any{"healthProbeBindAddress": fmt.Sprintf("127.0.0.1:%d", health)},
		"metrics":        map[string]any{"bindAddress": "0"},
		"webhook":        map[string]any{"host": "127.0.0.1", "port": port, "certDir": certDir},
		"leaderElection": map[string]any{"leaderElect": false},
		// If this is off, Kueue requires a metrics certificate at a fixed path.
		"internalCertManagement": map[string]any{
			"enable": true, "webhookServiceName": serviceName, "webhookSecretName": secretName,
		},
		"clientConnection": map[string]any{"qps": 500, "burst": 1000},
		"integrations":     map[string]any{"frameworks": o.Frameworks},
		"featureGates":     gates,
		// These are the workers of Kueue's own manifests. Without this field, each kind has one.
		"controller": map[string]any{"groupKindConcurrency": map[string]int{
			"Job.batch": 5, "Pod": 5, "Workload.kueue.x-k8s.io": 10, "LocalQueue.kueue.x-k8s.io": 5, "Cohort.kueue.x-k8s.io": 1,
			"ClusterQueue.kueue.x-k8s.io": 5, "ResourceFlavor.kueue.x-k8s.io": 1,
		}},
	}
	if o.DispatcherName != "" {
		c["multiKueue"] = map[string]any{"dispatcherName": o.DispatcherName}
	}
	maps.Copy(c, o.Configuration)
	return c
}

// Stop stops Kueue and waits until it has ended. Its objects stay in the cluster. It may be called again.
func (m *Manager) Stop() error {
	return errors.Join(m.group.Stop(stopGrace), os.RemoveAll(filepath.Join(m.dir, "certs")))
}

// Uninstall removes Kueue's webhooks, also those in its CRDs: without a running Kueue they block requests. The CRDs and their objects stay.
func Uninstall(ctx context.Context, cluster Cluster) error {
	c, err := client.New(cluster.Config(), client.Options{Scheme: Scheme()})
	if err != nil {
		return fmt.Errorf("kueuemanager: %w", err)
	}
	mutating := &admissionregistrationv1.MutatingWebhookConfiguration{}
	mutating.Name = "kueue-mutating-webhook-configuration"
	validating := &admissionregistrationv1.ValidatingWebhookConfiguration{}
	validating.Name = "kueue-validating-webhook-configuration"
	err = errors.Join(client.IgnoreNotFound(c.Delete(ctx, mutating)), client.IgnoreNotFound(c.Delete(ctx, validating)))
	noConversion := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"conversion":{"strategy":"None","webhook":null}}}`))
	for _, name := range converted {
		crd := &metav1.PartialObjectMetadata{}
		crd.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
		crd.Name = name
		err = errors.Join(err, client.IgnoreNotFound(c.Patch(ctx, crd, noConversion)))
	}
	return err
}

// Kill simulates a crash of Kueue.
func (m *Manager) Kill() error { return m.process.Kill() }

// Scheme returns a scheme with the types of Kubernetes and Kueue, and ProvisioningRequest.
func Scheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(kueue.AddToScheme(scheme))
	utilruntime.Must(autoscalingv1.AddToScheme(scheme))
	return scheme
}

func install(ctx context.Context, config *rest.Config, hooks hooks, keys *servingKeys) error {
	c, err := client.New(config, client.Options{Scheme: Scheme()})
	if err != nil {
		return fmt.Errorf("kueuemanager: %w", err)
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: Namespace}}
	if err := c.Create(ctx, ns); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("creating namespace %s: %w", Namespace, err)
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: secretName}, Data: keys.secret()}
	if err := createOrReplace(ctx, c, secret); err != nil {
		return err
	}
	if err := installCRDs(config, hooks); err != nil {
		return err
	}
	return installWebhooks(ctx, c, hooks)
}

func createOrReplace(ctx context.Context, c client.Client, obj client.Object) error {
	existing := obj.DeepCopyObject().(client.Object)
	err := c.Get(ctx, client.ObjectKeyFromObject(obj), existing)
	switch {
	case apierrors.IsNotFound(err):
		err = c.Create(ctx, obj)
	case err == nil:
		obj.SetResourceVersion(existing.GetResourceVersion())
		err = c.Update(ctx, obj)
	}
	if err != nil {
		return fmt.Errorf("installing %T %s: %w", obj, obj.GetName(), err)
	}
	return nil
}
