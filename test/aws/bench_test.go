package aws

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/discovery"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// waitTimeout is much longer than any step needs.
	waitTimeout = 2 * time.Minute
	pollPeriod  = 250 * time.Millisecond

	// systemNode has the pods of Karpenter and Drover, and no others.
	systemNode      = "system"
	droverNamespace = "fleet-system"

	zoneA = "us-west-2a"
	zoneB = "us-west-2b"
	zoneC = "us-west-2c"
)

func init() { log.SetLogger(logr.Discard()) }

// bench is a cluster like one of EKS: it has kube-scheduler, and two replicas of Karpenter. Its methods end the test after an error.
type bench struct {
	t         *testing.T
	root      string // of the repository
	plane     *controlplane.ControlPlane
	client    client.Client
	group     *process.Group
	karpenter *machines.AWS
	kubelet   *kubelet
	scheduler *process.Process
	// timeout is that of eventually.
	timeout time.Duration
	// onlyKubeScheduler is true in a cluster that is too old for drover-scheduler.
	onlyKubeScheduler bool
}

// newBench starts a cluster with the EC2NodeClass "default", without NodePools and without Drover. If the test fails, the logs are kept.
func newBench(t *testing.T, settings ...func(*machines.EC2)) *bench {
	t.Helper()
	b := &bench{t: t, timeout: waitTimeout}
	dir, err := os.MkdirTemp("", "drover-aws-")
	b.check(err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("the logs are in", dir)
		} else {
			os.RemoveAll(dir)
		}
	})
	b.root, err = controlplane.RepositoryRoot()
	b.check(err)
	crds, err := machines.AWSCRDs(b.root)
	b.check(err)
	crds = cmp.Or(os.Getenv("DROVER_KARPENTER_CRDS"), crds) // see `make test-old-karpenter`
	b.plane, err = controlplane.Start(t.Context(), controlplane.Options{Dir: filepath.Join(dir, "cluster"), CRDPaths: []string{crds}, ControllerManager: true, KWOK: true})
	b.check(err)
	t.Cleanup(func() { b.plane.Stop() })
	b.group, err = process.NewGroup(dir)
	b.check(err)
	t.Cleanup(func() { b.group.Stop(0) })
	scheme := runtime.NewScheme()
	b.check(errors.Join(clientscheme.AddToScheme(scheme), fleetv1alpha1.AddToScheme(scheme)))
	b.client, err = client.New(b.plane.Config(), client.Options{Scheme: scheme})
	b.check(err)

	room := builders.Resources("cpu", "4", "memory", "16Gi", "pods", "58")
	b.create(&corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: systemNode, Annotations: map[string]string{controlplane.KWOKAnnotation: controlplane.KWOKAnnotationValue}},
		Spec:       corev1.NodeSpec{Taints: []corev1.Taint{{Key: "CriticalAddonsOnly", Effect: corev1.TaintEffectNoSchedule}}},
		Status:     corev1.NodeStatus{Capacity: room, Allocatable: room},
	})
	b.karpenter, err = machines.NewAWS(t.Context(), b.root, b.group, b.plane, systemNode, settings...)
	b.check(err)
	b.check(b.karpenter.Start(t.Context()))

	// `make test-oldest` brings a kube-scheduler. Without a configuration, drover-scheduler is one, too.
	server, err := discovery.NewDiscoveryClientForConfigOrDie(b.plane.Config()).ServerVersion()
	b.check(err)
	b.onlyKubeScheduler = version.MustParse(server.GitVersion).LessThan(version.MajorMinor(1, 36))
	scheduler, err := controlplane.Program("drover-scheduler")
	if b.onlyKubeScheduler {
		scheduler, err = controlplane.Binary("kube-scheduler")
	}
	b.check(err)
	b.scheduler, err = b.group.Start(process.Spec{Name: "kube-scheduler", Path: scheduler,
		Args: []string{"--kubeconfig=" + b.plane.Kubeconfig(), "--leader-elect=false", "--secure-port=0"}})
	b.check(err)
	b.kubelet = startKubelet(b, filepath.Join(dir, "pods"))
	t.Cleanup(b.explainFailure)
	b.apply(nodeClass("default", ""))
	return b
}

// run runs a subtest on the same cluster.
func (b *bench) run(name string, test func(b *bench)) bool {
	return b.t.Run(name, func(t *testing.T) {
		sub := *b
		sub.t = t
		test(&sub)
	})
}

func (b *bench) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// eventually waits until condition returns no error.
func (b *bench) eventually(what string, condition func() error) {
	b.t.Helper()
	poller := polling.Poller{Interval: pollPeriod, Timeout: b.timeout}
	poller.Until(b.t, what, func(context.Context) error { return condition() })
}

// unless returns an error unless ok, for conditions.
func unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// command runs kubectl, helm or one of Drover's programs as the administrator, in the root of the repository. It returns the standard output.
func (b *bench) command(stdin string, args ...string) (string, error) {
	kubectl, err := controlplane.Binary("kubectl")
	if err != nil {
		return "", err
	}
	path := strings.Join([]string{filepath.Dir(kubectl), filepath.Join(b.root, "bin"), filepath.Join(b.root, "bin/tools"), os.Getenv("PATH")}, ":")
	var stderr strings.Builder
	cmd := exec.Command("env", append([]string{"PATH=" + path, "KUBECONFIG=" + b.plane.Kubeconfig(), "KUBECACHEDIR=" + filepath.Join(b.plane.Dir(), "cache"),
		noMetadata}, args...)...)
	cmd.Dir = b.root
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return string(out), err
}

// must is command for one that has to succeed.
func (b *bench) must(args ...string) string {
	b.t.Helper()
	out, err := b.command("", args...)
	b.check(err)
	return out
}

func (b *bench) kubectl(args ...string) string {
	b.t.Helper()
	return b.must(append([]string{"kubectl"}, args...)...)
}

// apply applies documents in YAML.
func (b *bench) apply(documents ...string) {
	b.t.Helper()
	_, err := b.command(strings.Join(documents, "\n---\n"), "kubectl", "apply", "-f", "-")
	b.check(err)
}

func (b *bench) create(objects ...client.Object) {
	b.t.Helper()
	for _, o := range objects {
		b.check(b.client.Create(b.t.Context(), o))
	}
}

const nodePoolValues = "karpenter.enabled=true,karpenter.nodePools.enabled=true,autoscaler.config.provider.karpenter.nodePools.pricePeriod=1s"

// install installs or upgrades the chart for NodePools, and waits for Drover. values are as for --set.
func (b *bench) install(values ...string) {
	b.t.Helper()
	values = append([]string{nodePoolValues}, values...)
	b.must("helm", "upgrade", "--install", "drover", chart.Dir, "--set", strings.Join(values, ","))
	b.awaitDrover()
}

// awaitDrover waits until the programs of an installation are ready.
func (b *bench) awaitDrover() {
	b.t.Helper()
	b.eventually("Drover is ready", func() error {
		_, autoscaler := b.kubelet.get("drover-autoscaler", "probes", "/readyz")
		_, manager := b.kubelet.get("drover-manager", "probes", "/readyz")
		return errors.Join(autoscaler, manager)
	})
}

// takeOver labels NodePools, and waits until Drover has taken them over.
func (b *bench) takeOver(pools ...string) {
	b.t.Helper()
	b.kubectl(slices.Concat([]string{"label", "--overwrite", "nodepool"}, pools, []string{"fleet.lucy.sh/managed=true"})...)
	b.kubectl(append([]string{"wait", "--timeout=" + waitTimeout.String(), `--for=jsonpath={.spec.limits.fleet\.lucy\.sh/taken-over}`, "nodepool"}, pools...)...)
}

// changeEC2 changes stock, prices and the other settings.
func (b *bench) changeEC2(change func(*machines.EC2)) {
	b.t.Helper()
	b.check(b.karpenter.Change(change))
}

// launches returns all requests to EC2 in their order, also the refused ones.
func (b *bench) launches() []machines.Launch {
	b.t.Helper()
	all, err := b.karpenter.Launches()
	b.check(err)
	return all
}

// instances returns the launches whose instances are running.
func (b *bench) instances() []machines.Launch {
	b.t.Helper()
	return slices.DeleteFunc(b.launches(), func(l machines.Launch) bool { return l.Error != "" || l.Terminated })
}

// launchOf returns the launch of a Node.
func (b *bench) launchOf(node string) machines.Launch {
	b.t.Helper()
	all := b.launches()
	i := slices.IndexFunc(all, func(l machines.Launch) bool { return l.Node == node })
	b.check(unless(i >= 0, "EC2 has not launched the node %q", node))
	return all[i]
}

// requested matches the line in the autoscaler's log that says for which pods a machine is launched.
var requested = regexp.MustCompile(`.* to="Requested".*\n`)

func (b *bench) explainFailure() {
	if !b.t.Failed() {
		return
	}
	// The plans come first, as CI cuts a long output.
	log, _ := os.ReadFile(b.group.LogFile("drover-autoscaler"))
	b.t.Logf("the autoscaler has launched:\n%s", bytes.Join(requested.FindAll(log, -1), nil))
	for _, what := range []string{"pods -o=custom-columns=POD:metadata.name,PHASE:status.phase,NODE:spec.nodeName --sort-by=spec.nodeName",
		"nodepools,nodeclaims", "capacityrequests", "events --field-selector=type=Warning,reason!=FailedScheduling"} {
		out, _ := b.command("", strings.Fields("kubectl get "+what)...)
		b.t.Logf("%s:\n%s", what, out)
	}
	for _, l := range b.launches() {
		b.t.Log(l)
	}
	b.t.Logf("the autoscaler's log ends with:\n%s", process.Tail(b.group.LogFile("drover-autoscaler"), 15))
}
