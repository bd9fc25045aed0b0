package adoption

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// patience is the limit of each wait. It only detects hangs.
const patience = 3 * time.Minute

// A cluster is a control plane with an upstream's default installation. The test runs processes instead of its
// Deployment.
type cluster struct {
	t        testing.TB
	upstream upstream
	root     string
	dir      string
	plane    *controlplane.ControlPlane
	group    *process.Group
	client   client.WithWatch
	ports    map[string]int // of the replicas' webhooks
	running  map[string]*process.Process
	served   []*metav1.APIResourceList
	proxy    *httptest.Server // between the replicas and the API server, if the upstream has a podWatchDelay
}

func start(t testing.TB, u upstream, source string) *cluster {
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
	config := c.plane.Config()
	config.QPS = -1
	if c.client, err = client.NewWithWatch(config, client.Options{Scheme: scheme}); err != nil {
		t.Fatal(err)
	}
	c.install(source)
	if u.podWatchDelay > 0 {
		c.proxy = startLateProxy(t, c.plane.Config(), u.podWatchDelay)
	}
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

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// install installs the upstream, and a node that runs all pods with its name in spec.nodeName.
func (c *cluster) install(source string) {
	c.t.Helper()
	dir := filepath.Join(source, "adoption")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(c.upstream.setup.kustomization(c)), 0o644); err != nil {
		c.t.Fatal(err)
	}
	c.kubectl("create", "namespace", c.namespace())
	c.kubectl("apply", "--server-side", "-k", dir)
	c.kubectl("wait", "--for=condition=Established", "crd", "--all")
	c.kubectl("apply", "--server-side", "-f", "testdata/node.yaml")
}

func (c *cluster) namespace() string { return c.upstream.name + "-system" }

// coordinate installs the coordinator and the upstream's WatchGroup.
func (c *cluster) coordinate() {
	c.t.Helper()
	c.kubectl("create", "namespace", "fleet-system")
	// The policy beside these rights would refuse a webhook at an address of this machine.
	chart := filepath.Join(c.root, "manifests/chart")
	c.kubectl("apply", "--server-side", "-f", filepath.Join(chart, "coordinator"), "-f", filepath.Join(chart, "coordinator-webhook/rights.yaml"),
		"-f", filepath.Join("testdata", c.upstream.name, "group.yaml"))
	serving := &envtest.WebhookInstallOptions{}
	if err := serving.PrepWithoutInstalling(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = serving.Cleanup() })
	authority := filepath.Join(c.dir, "ca.crt")
	if err := os.WriteFile(authority, serving.LocalServingCAData, 0o644); err != nil {
		c.t.Fatal(err)
	}
	config := fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
metricsBindAddress: "0"
healthProbeBindAddress: "0"
webhook: {register: true, address: %[1]q, bindAddress: %[1]q, caFile: %q, certFile: %q, keyFile: %q}
`, address(c.port()), authority, filepath.Join(serving.LocalServingCertDir, "tls.crt"), filepath.Join(serving.LocalServingCertDir, "tls.key"))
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
