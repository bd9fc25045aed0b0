package integration

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/go-logr/logr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// system is the namespace that the manifests deploy to.
const system = fleetv1alpha1.SystemNamespace

// withKWOK is the flag of Helm for simulated nodes. A fleet writes its own offerings file, so its nodes have no taint.
const withKWOK = "--set=kwok.enabled=true"

// Clusters with certificates. The manifests use the first one.
const (
	ownCluster   = "cluster-1"
	otherCluster = "cluster-2"
)

// By default, the suite starts a control plane. `-kubeconfig FILE` uses an existing cluster instead. Use one that is only for
// tests: the suite deletes nodes, Leases and CustomResourceDefinitions. (controller-runtime defines the flag.)
var auditFlag = flag.String("audit-log", "", "with -kubeconfig: the API server's audit log, written by testdata/audit-policy.yaml")

// onlyRelease matches values of -run that select only TestRelease. It installs its own charts, and would first remove the suite's.
var onlyRelease = regexp.MustCompile(`^\^?TestRelease\$?$`)

// env is shared by all tests.
var env struct {
	root    string // of the repository
	dir     string // for all files of the suite
	cp      *controlplane.ControlPlane
	given   bool          // the cluster of -kubeconfig is used
	client  client.Client // with the administrator's rights
	kubectl string
	apis    controlplane.OptionalAPIs
}

func TestMain(m *testing.M) {
	flag.Parse()
	ctrl.SetLogger(logr.Discard())
	code, err := runSuite(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		if errors.Is(err, controlplane.ErrNoBinary) {
			fmt.Fprintln(os.Stderr, "integration: these tests need a control plane; `make control-plane` builds it once")
		}
		code = 1
	}
	os.Exit(code)
}

func runSuite(m *testing.M) (code int, err error) {
	if env.root, err = controlplane.RepositoryRoot(); err != nil {
		return 0, err
	}
	if env.kubectl, err = controlplane.Binary("kubectl"); err != nil {
		return 0, err
	}
	if env.dir, err = os.MkdirTemp("", "drover-integration-"); err != nil {
		return 0, err
	}
	defer func() {
		if code == 0 && err == nil {
			err = os.RemoveAll(env.dir)
			return
		}
		fmt.Fprintln(os.Stderr, "integration: logs of every process are kept in", env.dir)
	}()

	policy, err := filepath.Abs(filepath.Join("testdata", "audit-policy.yaml"))
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	podGroups, err := moduleFile(ctx, "sigs.k8s.io/scheduler-plugins", "config/crd/bases/scheduling.x-k8s.io_podgroups.yaml")
	if err != nil {
		return 0, err
	}
	if env.apis, err = controlplane.FindOptionalAPIs(ctx); err != nil {
		return 0, err
	}
	kubeconfig := flag.Lookup("kubeconfig").Value.String()
	env.given = kubeconfig != ""
	env.cp, err = controlplane.Start(ctx, controlplane.Options{
		Cluster: kubeconfig,
		Dir:     filepath.Join(env.dir, "control-plane"), ControllerManager: true, KWOK: true,
		// The manifests contain Drover's own CRDs. These are for optional kinds that Drover watches if they exist.
		CRDPaths:              []string{podGroups, filepath.Join(env.root, "internal", "manager", "rollup", "testdata", "autoscaling.yaml")},
		ControllerManagerArgs: []string{"--feature-gates=" + env.apis.FeatureGates},
		APIServerArgs: map[string][]string{
			"feature-gates":  {env.apis.FeatureGates},
			"runtime-config": {env.apis.RuntimeConfig},

			"audit-policy-file": {policy},
			"audit-log-path":    {auditLog()},
			"audit-log-maxsize": {"4096"}, // no rotation
		},
	})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, env.cp.Stop()) }()

	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, fleetv1alpha1.AddToScheme,
		autoscalingv1beta1.AddToScheme} {
		if err := add(scheme); err != nil {
			return 0, err
		}
	}
	config := env.cp.Config()
	config.QPS = -1 // no limit
	if env.client, err = client.New(config, client.Options{Scheme: scheme}); err != nil {
		return 0, err
	}
	if env.given {
		if err := reserveNodes(ctx); err != nil {
			return 0, err
		}
	}
	if !onlyRelease.MatchString(flag.Lookup("test.run").Value.String()) {
		if err := deploy(ctx); err != nil {
			return 0, err
		}
	}
	running, stop := context.WithCancel(context.Background())
	defer stop()
	go chart.RetryCRDDeletions(running, env.cp.Config())
	code = m.Run()
	return code, stopKueue()
}

// moduleFile returns the path of a file in a required module.
func moduleFile(ctx context.Context, module, file string) (string, error) {
	list := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module)
	list.Dir = env.root
	out, err := list.Output()
	if err != nil {
		return "", fmt.Errorf("looking for module %s: %w", module, err)
	}
	return filepath.Join(strings.TrimSpace(string(out)), file), nil
}

func auditLog() string {
	if env.given {
		return *auditFlag
	}
	return filepath.Join(env.dir, "audit.log")
}

// reserveNodes taints and labels the nodes of an existing cluster, so that the tests do not use or count them.
func reserveNodes(ctx context.Context) error {
	if out, err := kubectl(ctx, "label", "nodes", "--all", "--overwrite", "static=true"); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	if out, err := kubectl(ctx, "taint", "nodes", "--all", "--overwrite", "test=simulated-nodes-only:NoSchedule"); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// deploy installs the manifests as described in manifests/README.md.
func deploy(ctx context.Context) error {
	if err := installChart(ctx); err != nil {
		return err
	}
	program, err := controlplane.Program("drover-certificates")
	if err != nil {
		return err
	}
	certs := exec.CommandContext(ctx, program, "files", "--dir", certDir(),
		"--cluster", ownCluster, "--cluster", otherCluster, "--dispatcher", ownCluster, "--host", "127.0.0.1")
	if out, err := certs.CombinedOutput(); err != nil {
		return fmt.Errorf("making certificates: %w\n%s", err, out)
	}
	for _, secret := range []string{"autoscaler.yaml", "manager-" + ownCluster + ".yaml"} {
		path := filepath.Join(certDir(), secret)
		if out, err := kubectl(ctx, "apply", "--server-side", "--force-conflicts", "-f", path); err != nil {
			return fmt.Errorf("applying %s: %w\n%s", secret, err, out)
		}
	}
	for _, secret := range []string{"autoscaler", "scheduler", "manager-" + ownCluster, "manager-" + otherCluster, "dispatcher-" + ownCluster} {
		if err := unpackSecret(secret); err != nil {
			return err
		}
	}
	return nil
}

// unpackSecret writes the files of a Secret as a kubelet would mount them.
func unpackSecret(name string) error {
	data, err := os.ReadFile(filepath.Join(certDir(), name+".yaml"))
	if err != nil {
		return err
	}
	var secret corev1.Secret
	if err := yaml.UnmarshalStrict(data, &secret); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	dir := certDirOf(name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for file, content := range secret.Data {
		if err := os.WriteFile(filepath.Join(dir, file), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

func certDir() string { return filepath.Join(env.dir, "certs") }

func certDirOf(name string) string { return filepath.Join(certDir(), name) }

// installChart installs the chart, or resets it to the defaults with simulated nodes. Its pods stay pending, because the tests start
// the programs themselves.
func installChart(ctx context.Context) error {
	_, err := chart.Helm(ctx, "upgrade", "--install", "drover", chart.Dir, "--force-conflicts", "--kubeconfig", env.cp.Kubeconfig(),
		"--set", "pod.schedulingGates[0].name=test", withKWOK)
	return err
}

// kubectl runs kubectl as administrator and returns its output.
func kubectl(ctx context.Context, args ...string) (string, error) {
	return kubectlWithInput(ctx, "", args...)
}

func kubectlWithInput(ctx context.Context, input string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, env.kubectl, append([]string{"--kubeconfig", env.cp.Kubeconfig()}, args...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String() + stderr.String(), fmt.Errorf("kubectl %s: %w", strings.Join(args, " "), err)
	}
	return stdout.String(), nil
}

// sample returns the path of the sample controller.
func sample(t *testing.T) string {
	t.Helper()
	return built(t, "parentchild")
}

// program returns the path of drover-NAME.
func program(t *testing.T, name string) string {
	t.Helper()
	return built(t, "drover-"+name)
}

func built(t *testing.T, name string) string {
	t.Helper()
	path, err := controlplane.Program(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
