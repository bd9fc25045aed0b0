package adoption

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/yaml"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/link"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// patience is the limit of each wait. It only detects hangs.
const patience = 3 * time.Minute

// replicas are the names that replicas may have.
var replicas = []string{"a", "b", "c", "d"}

// A cluster is a control plane with an upstream's default installation. The test runs processes instead of its
// Deployment.
type cluster struct {
	t        *testing.T
	upstream upstream
	root     string
	dir      string
	plane    *controlplane.ControlPlane
	group    *process.Group
	client   client.Client
	ports    map[string]int // of the replicas' webhooks
	running  map[string]*process.Process
	served   []*metav1.APIResourceList
}

func start(t *testing.T, u upstream, source string) *cluster {
	t.Helper()
	c := &cluster{t: t, upstream: u, dir: t.TempDir(), ports: map[string]int{}, running: map[string]*process.Process{}}
	var err error
	if c.root, err = controlplane.RepositoryRoot(); err != nil {
		t.Fatal(err)
	}
	c.plane, err = controlplane.Start(t.Context(), controlplane.Options{
		Dir: filepath.Join(c.dir, "control-plane"), ControllerManager: true, KWOK: true,
		CRDPaths: []string{filepath.Join(c.root, "manifests/chart/crd")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.plane.Stop(); err != nil {
			t.Error(err)
		}
	})
	if c.group, err = process.NewGroup(filepath.Join(c.dir, "programs")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			c.logs()
		}
		if err := c.group.Stop(10 * time.Second); err != nil {
			t.Error(err)
		}
	})
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), lbv1alpha1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	if c.client, err = client.New(c.plane.Config(), client.Options{Scheme: scheme}); err != nil {
		t.Fatal(err)
	}
	c.install(source)
	return c
}

// logs prints the last lines of the programs' logs.
func (c *cluster) logs() {
	files, _ := filepath.Glob(filepath.Join(c.group.LogDir(), "*.log"))
	for _, file := range files {
		c.t.Logf("the end of %s:\n%s", filepath.Base(file), process.Tail(file, 10))
	}
}

func (c *cluster) kubectl(args ...string) {
	c.t.Helper()
	if err := c.tryKubectl(c.t.Context(), "", args...); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) tryKubectl(ctx context.Context, in string, args ...string) error {
	path, err := controlplane.Binary("kubectl")
	if err == nil {
		_, err = output(ctx, strings.NewReader(in), path, append([]string{"--kubeconfig=" + c.plane.Kubeconfig()}, args...)...)
	}
	return err
}

// apply applies a template of testdata with a number. It retries errors, as webhooks may be unavailable for a moment.
func (c *cluster) apply(namespace, file string, n int) {
	c.t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", c.upstream.name, file))
	if err != nil {
		c.t.Fatal(err)
	}
	c.eventually(file+" is applied", func(ctx context.Context) error {
		return c.tryKubectl(ctx, strings.ReplaceAll(string(text), "$N", fmt.Sprint(n)), "apply", "--server-side", "-n", namespace, "-f", "-")
	})
}

func (c *cluster) port() int {
	c.t.Helper()
	port, err := process.FreePort()
	if err != nil {
		c.t.Fatal(err)
	}
	return port
}

// forward forwards calls of webhooks to the first program that responds, as a Service would.
func (c *cluster) forward(ports ...int) string {
	c.t.Helper()
	var targets []string
	for _, port := range ports {
		targets = append(targets, address(port))
	}
	l, err := link.New(targets...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(l.Close)
	return l.Address()
}

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// installation returns the default installation without the Deployment, and with a Service that points to this
// machine.
const installation = `
resources: [../config/default]
patches:
- target: {kind: Deployment}
  patch: |
    {$patch: delete, apiVersion: apps/v1, kind: Deployment, metadata: {name: any}}
- target: {kind: Service, name: %[1]s-webhook-service}
  patch: |
    - {op: replace, path: /spec, value: {type: ExternalName, externalName: 127.0.0.1, ports: [{port: %[2]s}]}}
replacements:
- source: {kind: Service, name: %[1]s-webhook-service, fieldPath: spec.ports.0.port}
  targets:
  - select: {kind: MutatingWebhookConfiguration}
    fieldPaths: [webhooks.*.clientConfig.service.port]
    options: {create: true}
  - select: {kind: ValidatingWebhookConfiguration}
    fieldPaths: [webhooks.*.clientConfig.service.port]
    options: {create: true}
`

// install installs the upstream, and a node that runs all pods with its name in spec.nodeName.
func (c *cluster) install(source string) {
	c.t.Helper()
	var ports []int
	for _, name := range replicas {
		c.ports[name] = c.port()
		ports = append(ports, c.ports[name])
	}
	_, port, _ := strings.Cut(c.forward(ports...), ":")
	dir := filepath.Join(source, "adoption")
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		text := fmt.Sprintf(installation, c.upstream.name, port)
		err = os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o644)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.kubectl("apply", "--server-side", "-k", dir)
	c.kubectl("wait", "--for=condition=Established", "crd", "--all")
	c.kubectl("apply", "--server-side", "-f", "testdata/node.yaml")
}

func (c *cluster) namespace() string { return c.upstream.name + "-system" }

// startReplica starts a program of the upstream with its default configuration, except for addresses and paths.
func (c *cluster) startReplica(name, program string) {
	c.t.Helper()
	var installed corev1.ConfigMap
	key := client.ObjectKey{Namespace: c.namespace(), Name: c.upstream.name + "-manager-config"}
	if err := c.client.Get(c.t.Context(), key, &installed); err != nil {
		c.t.Fatal(err)
	}
	config := map[string]any{}
	if err := yaml.Unmarshal([]byte(installed.Data["controller_manager_config.yaml"]), &config); err != nil {
		c.t.Fatal(err)
	}
	health := address(c.port())
	config["health"] = map[string]any{"healthProbeBindAddress": health}
	config["metrics"] = map[string]any{"bindAddress": "0"}
	config["webhook"] = map[string]any{"host": "127.0.0.1", "port": c.ports[name], "certDir": c.certificates()}
	config["leaderElection"].(map[string]any)["resourceNamespace"] = c.namespace()
	text, err := yaml.Marshal(config)
	if err != nil {
		c.t.Fatal(err)
	}
	file := filepath.Join(c.dir, name+".yaml")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		c.t.Fatal(err)
	}
	kubeconfig, err := c.plane.KubeconfigForServiceAccount(c.t.Context(), c.namespace(), c.upstream.name+"-controller-manager")
	if err != nil {
		c.t.Fatal(err)
	}
	p, err := c.group.Start(process.Spec{
		Name: name, Path: program, Args: []string{"--config=" + file, "--kubeconfig=" + kubeconfig, "--zap-log-level=2"},
		Env: []string{"POD_NAME=" + name, "POD_NAMESPACE=" + c.namespace(), "POD_UID=" + name, "CONTAINER_NAME=manager"},
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.running[name] = p
	c.mount()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	if err := p.WaitReady(ctx, "http://"+health+"/readyz"); err != nil {
		c.t.Fatal(err)
	}
}

// stop stops a replica gracefully; kill does not.
func (c *cluster) stop(name string) { c.end(name, c.running[name].Stop(30*time.Second)) }
func (c *cluster) kill(name string) { c.end(name, c.running[name].Kill()) }

func (c *cluster) end(name string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
	delete(c.running, name)
}

func (c *cluster) certificates() string { return filepath.Join(c.dir, "certificates") }

// mount writes the Secret with the replicas' certificate to the directory where they read it, as kubelet does.
func (c *cluster) mount() {
	c.t.Helper()
	var secret corev1.Secret
	c.eventually("the certificate is made", func(ctx context.Context) error {
		key := client.ObjectKey{Namespace: c.namespace(), Name: c.upstream.name + "-webhook-server-cert"}
		if err := c.client.Get(ctx, key, &secret); err != nil {
			return err
		}
		if len(secret.Data) == 0 {
			return errors.New("the Secret is empty")
		}
		return nil
	})
	if err := os.MkdirAll(c.certificates(), 0o700); err != nil {
		c.t.Fatal(err)
	}
	for name, data := range secret.Data {
		path := filepath.Join(c.certificates(), name)
		if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
			continue
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

// coordinate installs the coordinator and the upstream's WatchGroup.
func (c *cluster) coordinate() {
	c.t.Helper()
	c.kubectl("create", "namespace", "fleet-system")
	c.kubectl("apply", "--server-side", "-f", filepath.Join(c.root, "manifests/chart/coordinator"), "-f",
		filepath.Join("testdata", c.upstream.name, "group.yaml"))
	serving := &envtest.WebhookInstallOptions{}
	if err := serving.PrepWithoutInstalling(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = serving.Cleanup() })
	port := c.port()
	url := "https://" + address(port) + watchgroup.WebhookPath
	hooks, err := watchgroup.WebhookConfiguration([]lbv1alpha1.WatchGroup{c.watchGroup(c.t.Context())},
		admissionregistrationv1.WebhookClientConfig{URL: &url, CABundle: serving.LocalServingCAData})
	if err == nil {
		err = c.client.Create(c.t.Context(), hooks)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	config := fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
metricsBindAddress: "0"
healthProbeBindAddress: "0"
webhook: {bindAddress: %q, certFile: %q, keyFile: %q}
`, address(port), filepath.Join(serving.LocalServingCertDir, "tls.crt"), filepath.Join(serving.LocalServingCertDir, "tls.key"))
	file := filepath.Join(c.dir, "coordinator.yaml")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		c.t.Fatal(err)
	}
	kubeconfig, err := c.plane.KubeconfigForServiceAccount(c.t.Context(), "fleet-system", "drover-coordinator")
	if err != nil {
		c.t.Fatal(err)
	}
	program, err := controlplane.Program("drover-coordinator")
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.group.Start(process.Spec{Name: "coordinator", Path: program,
		Args: []string{"--config=" + file, "--kubeconfig=" + kubeconfig}}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) watchGroup(ctx context.Context) lbv1alpha1.WatchGroup {
	c.t.Helper()
	var group lbv1alpha1.WatchGroup
	if err := c.client.Get(ctx, client.ObjectKey{Namespace: c.namespace(), Name: c.upstream.name}, &group); err != nil {
		c.t.Fatal(err)
	}
	return group
}

// shared waits until this number of members owns all Virtual Nodes, and all objects are labelled.
func (c *cluster) shared(members int32) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%d members share the objects", members), func(ctx context.Context) error {
		group := c.watchGroup(ctx)
		s := group.Status
		if s.Members != members || s.Owned != group.Spec.VirtualNodes || s.Moving != 0 || s.UnlabelledObjects != 0 {
			return fmt.Errorf("%d members own %d of %d Virtual Nodes, %d are moving, %d objects have no label: %v", s.Members, s.Owned,
				group.Spec.VirtualNodes, s.Moving, s.UnlabelledObjects, s.Conditions)
		}
		return nil
	})
}

// eventually polls until check returns no error.
func (c *cluster) eventually(what string, check func(context.Context) error) {
	c.t.Helper()
	poller := polling.Poller{Interval: 500 * time.Millisecond, Timeout: patience}
	poller.Until(c.t, what, check)
}
