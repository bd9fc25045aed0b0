package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
)

// timeout is much longer than any condition needs.
const timeout = 2 * time.Minute

// asScheduler is set if the test binary has to run the scheduler.
const asScheduler = "DROVER_TEST_AS_SCHEDULER"

var plane *controlplane.ControlPlane

func TestMain(m *testing.M) {
	if name := os.Getenv(ownPlugin); name != "" {
		mainWithPlugin(name)
	}
	if os.Getenv(asScheduler) != "" {
		main()
		return
	}
	os.Exit(run(m))
}

func run(m *testing.M) int {
	flag.Parse()
	if testing.Short() {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "scheduler")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	plane, err = controlplane.Start(context.Background(), controlplane.Options{
		Dir:               dir,
		CRDPaths:          []string{filepath.Join("..", "..", "manifests", "chart", "crd")},
		ControllerManager: true,
		KWOK:              true,
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() {
		if err := plane.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}()
	return m.Run()
}

// process is a running scheduler.
type process struct {
	cmd  *exec.Cmd
	out  safeBuffer
	done chan error
}

type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}
func (s *safeBuffer) String() string { s.mu.Lock(); defer s.mu.Unlock(); return s.b.String() }

func startScheduler(t *testing.T, config string, flags ...string) *process {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := &process{done: make(chan error, 1)}
	p.cmd = exec.Command(self, append([]string{"--config=" + config, "--secure-port=0", "--v=2"}, flags...)...)
	p.cmd.Env = append(os.Environ(), asScheduler+"=1")
	p.cmd.Stdout = &p.out
	p.cmd.Stderr = &p.out
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.done <- p.cmd.Wait() }()
	return p
}

// stop stops the scheduler, and prints its log if the test has failed.
func (p *process) stop(t *testing.T) {
	t.Helper()
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(timeout):
		p.cmd.Process.Kill()
		t.Error("the scheduler did not stop")
	}
	if t.Failed() {
		t.Log(p.out.String())
	}
}

// configFile writes a copy of a configuration in the repository, for this control plane and without leader election.
func configFile(t *testing.T, name string, replace ...string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	data, err := os.ReadFile(filepath.Join("..", "..", name))
	if err != nil {
		t.Fatal(err)
	}
	return writeConfig(t, strings.NewReplacer(replace...).Replace(forThisPlane(string(data))))
}

// renderedConfigFile is configFile for the configuration that the chart renders with these values.
func renderedConfigFile(t *testing.T, values string) string {
	t.Helper()
	objects, err := chart.Render(t.Context(), values, "--kube-version=1.36.8")
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range objects {
		if text, found, _ := unstructured.NestedString(u.Object, "data", "scheduler.yaml"); found {
			return writeConfig(t, forThisPlane(text))
		}
	}
	t.Fatalf("%s: the scheduler has no configuration", values)
	return ""
}

func writeConfig(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "scheduler.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// forThisPlane adds the control plane's kubeconfig to a configuration, and turns leader election off.
func forThisPlane(config string) string {
	return strings.NewReplacer(
		"leaderElect: true", "leaderElect: false",
		"clientConnection:\n", "clientConnection:\n  kubeconfig: "+plane.Kubeconfig()+"\n",
	).Replace(config)
}

func newClient(t *testing.T) (client.Client, string) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		clientgoscheme.AddToScheme, fleetv1alpha1.AddToScheme, lbv1alpha1.AddToScheme, apiextensionsv1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	config := plane.Config()
	config.QPS = -1 // no limit
	c, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	create(t, c, ns)
	// A pending pod could use the node of another test.
	t.Cleanup(func() {
		var pods corev1.PodList
		if err := c.List(context.Background(), &pods, client.InNamespace(ns.Name)); err != nil {
			t.Fatal(err)
		}
		// One request for each pod: a single one for a thousand pods can exceed the API server's time-out.
		inParallel(t, len(pods.Items), func(i int) error {
			return client.IgnoreNotFound(c.Delete(context.Background(), &pods.Items[i], client.GracePeriodSeconds(0)))
		})
	})
	return c, ns.Name
}

func create(t *testing.T, c client.Client, obj client.Object) {
	t.Helper()
	if err := c.Create(t.Context(), obj); err != nil {
		t.Fatalf("creating %T %s: %v", obj, obj.GetName(), err)
	}
}

// addNode creates a node for the duration of the test.
func addNode(t *testing.T, c client.Client, name, cpu string) {
	t.Helper()
	node := newNode(name, cpu, nil)
	create(t, c, node)
	t.Cleanup(func() {
		if err := c.Delete(context.Background(), node); err != nil {
			t.Error(err)
		}
	})
	poll(t, "node "+name+" accepts pods", func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(node), node)
		return err == nil && acceptsPods(node), err
	})
}

// newNode returns a node that kwok simulates.
func newNode(name, cpu string, labels map[string]string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: name, Labels: map[string]string{corev1.LabelHostname: name},
		Annotations: map[string]string{controlplane.KWOKAnnotation: controlplane.KWOKAnnotationValue},
	}}
	maps.Copy(node.Labels, labels)
	node.Status.Allocatable = corev1.ResourceList{
		"cpu": resource.MustParse(cpu), "memory": resource.MustParse("64Gi"), "pods": resource.MustParse("110"),
	}
	node.Status.Capacity = node.Status.Allocatable
	return node
}

// acceptsPods reports whether a node is Ready and has no taints.
func acceptsPods(node *corev1.Node) bool {
	return len(node.Spec.Taints) == 0 && slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

func pod(ns, name, cpu string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		Spec: corev1.PodSpec{
			SchedulerName: "drover-scheduler",
			Containers: []corev1.Container{{Name: "c", Image: "none", Resources: corev1.ResourceRequirements{
				Requests: corev1.ResourceList{"cpu": resource.MustParse(cpu)},
			}}},
		},
	}
}

func eventually(t *testing.T, p *process, what string, holds func(ctx context.Context) (bool, error)) {
	t.Helper()
	poll(t, what, func(ctx context.Context) (bool, error) {
		select {
		case err := <-p.done:
			p.done <- err
			t.Fatalf("%s: the scheduler ended: %v", what, err)
		default:
		}
		return holds(ctx)
	})
}

// poll waits until a condition is true. It retries after errors.
func poll(t *testing.T, what string, holds func(ctx context.Context) (bool, error)) {
	t.Helper()
	poller := polling.Poller{Interval: 100 * time.Millisecond, Timeout: timeout}
	poller.Until(t, what, func(ctx context.Context) error {
		done, err := holds(ctx)
		if err != nil {
			return err
		}
		return polling.Expect(done, "it is not so")
	})
}

// requests returns the CapacityRequests by the names of their pods.
func requests(ctx context.Context, c client.Client, ns string) (map[string]*fleetv1alpha1.CapacityRequest, error) {
	var list fleetv1alpha1.CapacityRequestList
	err := c.List(ctx, &list, client.InNamespace(ns))
	out := map[string]*fleetv1alpha1.CapacityRequest{}
	for i := range list.Items {
		out[list.Items[i].OwnerReferences[0].Name] = &list.Items[i]
	}
	return out, err
}

func TestRequestForPodThatFitsOnNoNode(t *testing.T) {
	c, ns := newClient(t)
	addNode(t, c, "small", "2")
	p := startScheduler(t, configFile(t, "manifests/chart/config/scheduler.yaml"))
	defer p.stop(t)
	create(t, c, pod(ns, "big", "4"))
	create(t, c, pod(ns, "fits", "1"))
	eventually(t, p, "one pod is bound, the other has a request", func(ctx context.Context) (bool, error) {
		var bound corev1.Pod
		if err := c.Get(ctx, client.ObjectKey{Namespace: ns, Name: "fits"}, &bound); err != nil {
			return false, err
		}
		got, err := requests(ctx, c, ns)
		if got["fits"] != nil {
			t.Fatal("a pod that fits has a request")
		}
		return bound.Spec.NodeName == "small" && got["big"] != nil, err
	})
}

// This API server has neither PodGroups nor DeviceTaintRules.
func TestGatesWithoutTheirAPIsDoNotStopScheduling(t *testing.T) {
	c, ns := newClient(t)
	addNode(t, c, "only", "2")
	p := startScheduler(t, configFile(t, "manifests/chart/config/scheduler.yaml"),
		"--feature-gates=GenericWorkload=true,GangScheduling=true,WorkloadAwarePreemption=true,DRADeviceTaintRules=true")
	defer p.stop(t)
	plain := pod(ns, "plain", "1")
	create(t, c, plain)
	eventually(t, p, "the pod is bound", func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(plain), plain)
		return plain.Spec.NodeName == "only", err
	})
	if want := `gate="GenericWorkload" api="scheduling.k8s.io/v1alpha2"`; !strings.Contains(p.out.String(), want) {
		t.Errorf("the log lacks %s", want)
	}
}

func TestRequestsOfAGangHaveOneGroup(t *testing.T) {
	c, ns := newClient(t)
	addNode(t, c, "static", "2")
	installPodGroups(t)
	p := startScheduler(t, renderedConfigFile(t, "coscheduling.enabled=true"))
	defer p.stop(t)

	group := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "scheduling.x-k8s.io/v1alpha1", "kind": "PodGroup",
		"metadata": map[string]any{
			"namespace": ns, "name": "train",
			"annotations": map[string]any{"fleet.lucy.sh/same-topology": "topology.kubernetes.io/rack"},
		},
		"spec": map[string]any{"minMember": int64(4)},
	}}
	create(t, c, group)
	for i := range 4 {
		member := pod(ns, fmt.Sprint("m", i), "2") // one of them fits
		member.Labels = map[string]string{"scheduling.x-k8s.io/pod-group": "train"}
		create(t, c, member)
	}
	want := fleetv1alpha1.Group{Name: ns + "/train", MinCount: 4, TopologyKey: "topology.kubernetes.io/rack"}
	eventually(t, p, "every pending member has a request with the group", func(ctx context.Context) (bool, error) {
		got, err := requests(ctx, c, ns)
		complete := 0
		for _, request := range got {
			if request.Spec.Group != nil && *request.Spec.Group == want {
				complete++
			}
		}
		return complete >= 3, err
	})
}

// installPodGroups installs the CustomResourceDefinition of Coscheduling.
func installPodGroups(t *testing.T) {
	t.Helper()
	dir, err := controlplane.ModuleDir("", "sigs.k8s.io/scheduler-plugins")
	if err != nil {
		t.Fatal(err)
	}
	_, err = envtest.InstallCRDs(plane.Config(), envtest.CRDInstallOptions{
		Paths:              []string{filepath.Join(dir, "manifests", "coscheduling", "crd.yaml")},
		ErrorIfPathMissing: true,
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestInvalidArgsStopTheScheduler(t *testing.T) {
	for _, c := range []struct {
		name    string
		replace []string
		want    []string
	}{
		{"a wrong value", []string{"qps: 200", "qps: -1"}, []string{"qps", "-1"}},
		{"an unknown field", []string{"qps: 200", "qbs: 200"}, []string{"qbs"}},
		{"another version", []string{"config.drover.sh/v1alpha1", "config.drover.sh/v9"}, []string{"apiVersion", "config.drover.sh/v9"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := configFile(t, "manifests/chart/config/scheduler.yaml", c.replace...)
			p := startScheduler(t, file)
			var err error
			select {
			case err = <-p.done:
			case <-time.After(timeout):
				p.stop(t)
				t.Fatal("the scheduler runs")
			}
			if err == nil {
				t.Error("the exit code is 0")
			}
			for _, part := range append(c.want, file) {
				if !strings.Contains(p.out.String(), part) {
					t.Errorf("the output lacks %q:\n%s", part, p.out.String())
				}
			}
		})
	}
}
