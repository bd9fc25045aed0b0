package kwok

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/capacity"
)

// server is a real API server; nil with -short, or if its binaries are missing.
var server *rest.Config

func TestMain(m *testing.M) {
	code := func() int {
		flag.Parse()
		if testing.Short() {
			return m.Run()
		}
		assets := os.Getenv("KUBEBUILDER_ASSETS")
		if assets == "" {
			assets, _ = filepath.Abs("../../../bin/control-plane")
		}
		if _, err := os.Stat(filepath.Join(assets, "kube-apiserver")); err != nil {
			fmt.Fprintln(os.Stderr, "no API server to test against: run `make control-plane`")
			return m.Run()
		}
		environment := &envtest.Environment{BinaryAssetsDirectory: assets, ControlPlaneStartTimeout: patience}
		var err error
		if server, err = environment.Start(); err != nil {
			fmt.Fprintln(os.Stderr, "starting the API server:", err)
			return 1
		}
		server.QPS = 300
		server.Burst = 600
		defer func() { _ = environment.Stop() }()
		return m.Run()
	}()
	os.Exit(code)
}

func client(t *testing.T) kubernetes.Interface { return clientThrough(t, nil) }

// clientThrough returns a client whose requests go through wrap; nil: directly.
func clientThrough(t *testing.T, wrap transport.WrapperFunc) kubernetes.Interface {
	t.Helper()
	if server == nil {
		if testing.Short() {
			t.Skip("-short: needs an API server")
		}
		t.Fatal("no API server: run `make control-plane`, or test with -short")
	}
	config := rest.CopyConfig(server)
	config.WrapTransport = wrap
	c, err := kubernetes.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// patience is the timeout for expected changes.
const patience = 2 * time.Minute

const smallStock = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: small
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 1
  domains: [{name: a/r1, stock: %d}]
`

// outage fails requests while it is true.
type outage struct{ atomic.Bool }

var errAway = errors.New("the API server is away")

func (o *outage) wrap(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		if o.Load() {
			return nil, errAway
		}
		return next.RoundTrip(r)
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func write(t *testing.T, path, content string) string {
	t.Helper()
	// Replace the file completely, like a ConfigMap volume does.
	if err := os.WriteFile(path+".new", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
	return path
}

func options(t *testing.T, stock int) Options {
	return Options{
		OfferingsFile: write(t, filepath.Join(t.TempDir(), "offerings.yaml"), fmt.Sprintf(smallStock, stock)),
		Clusters:      map[string]kubernetes.Interface{"east": client(t)},
		Seed:          1, Clock: clock.RealClock{}, Log: logr.Discard(),
	}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, func(t *testing.T, faults providertest.Faults) providertest.Subject {
		o := options(t, 8)
		outage := &outage{}
		direct := o.Clusters["east"]
		o.Clusters["east"] = clientThrough(t, outage.wrap)
		if faults.Slow {
			o.LaunchLatency = time.Second
		}
		if faults.LaunchFailure != "" {
			o.Faults.FailLaunch = 1
		}
		return providertest.Subject{
			New: func(t *testing.T) provider.Interface {
				p, err := New(o)
				if err != nil {
					t.Fatal(err)
				}
				return p
			},
			Cluster: "east", Offering: "small", Domain: "a/r1", Stock: 8,
			Allocatable: capacity.Resources{corev1.ResourceCPU: 16000},
			Existing: func(t *testing.T) []string {
				nodes, err := direct.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
				if err != nil {
					t.Fatal(err)
				}
				var out []string
				for i := range nodes.Items {
					out = append(out, nodes.Items[i].Labels[fleetv1alpha1.LabelProvisioned])
				}
				return out
			},
			Delete: func(t *testing.T, id string) {
				if err := direct.CoreV1().Nodes().Delete(t.Context(), id, metav1.DeleteOptions{}); err != nil {
					t.Fatal(err)
				}
			},
			Away: func(*testing.T) func() {
				outage.Store(true)
				return func() { outage.Store(false) }
			},
		}
	})
}

func run(t *testing.T, o Options) (*Provider, *providertest.Process) {
	t.Helper()
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return p, providertest.Start(t, p)
}

func request(p *Provider, id string) provider.Request {
	o := p.catalogue.Offerings()[0]
	labels := map[string]string{}
	for key, value := range o.Labels {
		labels[key] = value
	}
	for key, value := range o.Domains[0].Labels {
		labels[key] = value
	}
	return provider.Request{Ref: provider.Ref{ID: id, Cluster: "east"}, Offering: o.Name, Domain: o.Domains[0].Name,
		Labels: labels, Allocatable: o.Allocatable, Taints: []corev1.Taint{{Key: "dedicated", Value: "x", Effect: "NoSchedule"}},
		RequestedAt: time.Now()}
}

func nodeOf(t *testing.T, c kubernetes.Interface, name string) (n *corev1.Node) {
	t.Helper()
	if err := wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, patience, true, func(ctx context.Context) (_ bool, err error) {
		n, err = c.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return false, nil
		}
		return err == nil, err
	}); err != nil {
		t.Fatalf("node %s does not appear: %v", name, err)
	}
	return n
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	condition := func(context.Context) (bool, error) { return holds(), nil }
	if err := wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, patience, true, condition); err != nil {
		t.Fatalf("waiting until %s: %v", what, err)
	}
}

func TestNamedIsSentBeforeTheLaunch(t *testing.T) {
	o := options(t, 8)
	o.LaunchLatency = time.Hour
	p, events := run(t, o)
	r := request(p, "named-early")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	if event := events.Next(provider.Named, r.ID); event.NodeName != nodeName(r.Ref) {
		t.Errorf("the event is %+v, want the name %s", event, nodeName(r.Ref))
	}
}

func TestEventsAreDroppedAndRepeatedAsConfigured(t *testing.T) {
	o := options(t, 8)
	o.Faults.DropEvent = 1
	p, events := run(t, o)
	lost := request(p, "dropped")
	if err := p.Launch(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	nodeOf(t, o.Clusters["east"], lost.ID) // waits until it has registered
	if sent := events.Events(); len(sent) != 0 {
		t.Errorf("events %+v were not dropped", sent)
	}
	o.Faults.DropEvent = 0
	o.Faults.DuplicateEvent = 1
	p, events = run(t, o)
	r := request(p, "doubled")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Launched, r.ID)
	events.Next(provider.Launched, r.ID)
	for _, ref := range []provider.Ref{lost.Ref, r.Ref} {
		if err := p.Terminate(t.Context(), ref); err != nil {
			t.Fatal(err)
		}
		events.Next(provider.Terminated, ref.ID)
	}
}

func TestTheNodeMatchesTheRequest(t *testing.T) {
	o := options(t, 8)
	p, events := run(t, o)
	r := request(p, "small-shape")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	event := events.Next(provider.Launched, r.ID)
	n := nodeOf(t, o.Clusters["east"], r.ID)
	if event.ProviderID != "kwok://east/small-shape" || n.Spec.ProviderID != event.ProviderID || event.NodeName != n.Name {
		t.Errorf("event %+v does not lead to node %s with provider id %s", event, n.Name, n.Spec.ProviderID)
	}
	labels := map[string]string{
		corev1.LabelInstanceTypeStable: "small", corev1.LabelTopologyZone: "a", "topology.kubernetes.io/rack": "r1",
		corev1.LabelHostname: "small-shape", corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64",
		"type": "kwok", fleetv1alpha1.LabelProvisioned: "small-shape",
	}
	if diff := cmp.Diff(labels, n.Labels); diff != "" {
		t.Errorf("labels (-want +got):\n%s", diff)
	}
	if n.Annotations["kwok.x-k8s.io/node"] != "fake" {
		t.Error("kwok would not keep the node alive")
	}
	if got := n.Status.Allocatable; got.Cpu().String() != "16" || got.Memory().String() != "64Gi" || got.Pods().String() != "110" {
		t.Errorf("allocatable is %v", got)
	}
	if diff := cmp.Diff(n.Status.Capacity, n.Status.Allocatable); diff != "" {
		t.Errorf("capacity and allocatable differ:\n%s", diff)
	}
	found := false
	for _, taint := range n.Spec.Taints {
		found = found || (taint.Key == "dedicated" && taint.Value == "x")
	}
	if !found {
		t.Errorf("the taint is missing in %v", n.Spec.Taints)
	}
	if err := p.Terminate(t.Context(), r.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, r.ID)
}

func TestALostMachineExistsWithoutANode(t *testing.T) {
	o := options(t, 8)
	o.Faults.LoseMachine = 1
	p, events := run(t, o)
	r := request(p, "small-lost")
	if err := p.Launch(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Launched, r.ID)
	instances, err := p.List(t.Context(), "east")
	if err != nil || len(instances) != 1 || !instances[0].Launched {
		t.Errorf("listed as %v, %v", instances, err)
	}
	if err := p.Terminate(t.Context(), r.Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, r.ID)
	nodes, err := o.Clusters["east"].CoreV1().Nodes().List(t.Context(), metav1.ListOptions{LabelSelector: fleetv1alpha1.LabelProvisioned + "=small-lost"})
	if err != nil || len(nodes.Items) != 0 {
		t.Errorf("the lost machine has a node: %v, %v", nodes, err)
	}
}

func TestOfferingsAreReloaded(t *testing.T) {
	o := options(t, 8)
	p, events := run(t, o)
	write(t, o.OfferingsFile, "kind: Nonsense")
	write(t, o.OfferingsFile, fmt.Sprintf(smallStock, 3))
	events.Next(provider.InventoryChanged, "")
	offerings, err := p.Offerings(t.Context())
	if err != nil || len(offerings) != 1 || offerings[0].Domains[0].Available != 3 {
		t.Errorf("the offerings are %v, %v", offerings, err)
	}
}

func TestAnInvalidOfferingsFileIsAnErrorAtStart(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "offerings.yaml"), strings.Replace(fmt.Sprintf(smallStock, 1), `"16"`, `"many"`, 1))
	_, err := New(Options{OfferingsFile: path, Clock: clock.RealClock{}, Log: logr.Discard()})
	for _, part := range []string{path, "offerings[0].allocatable[cpu]", `"many"`} {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("error %v does not mention %s", err, part)
		}
	}
}

func TestTheExampleIsValid(t *testing.T) {
	catalogue, err := provider.ReadCatalogue("testdata/offerings.yaml", clock.RealClock{}, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	gpu := catalogue.Offerings()[0]
	if gpu.Name != "gpu-h100" || gpu.InstanceType != "a3-highgpu-8g" || !gpu.Atomic || gpu.Allocatable["nvidia.com/gpu"] != 8 ||
		gpu.Taints[0].Key != "nvidia.com/gpu" || gpu.Domains[0].Available != 64 ||
		gpu.Domains[0].Labels["topology.kubernetes.io/rack"] == "" || gpu.Labels["accelerator-type"] != "nvidia-h100-80gb" {
		t.Errorf("the first offering is %+v", gpu)
	}
}

// Every kubelet sets labels for the system, and pods select by them.
func TestOfferingsHaveSystemLabels(t *testing.T) {
	for want, labels := range map[string]map[string]string{
		"linux/amd64": nil, "linux/arm64": {corev1.LabelArchStable: "arm64"},
	} {
		o, err := provider.OfferingFrom(&configv1alpha1.Offering{Name: "o", Labels: labels})
		if err != nil {
			t.Fatal(err)
		}
		if got := o.Labels[corev1.LabelOSStable] + "/" + o.Labels[corev1.LabelArchStable]; got != want {
			t.Errorf("the offering says %s, want %s", got, want)
		}
		n := node(provider.Request{Ref: provider.Ref{ID: "m", Cluster: "c"}, Labels: o.Labels})
		if got := n.Status.NodeInfo.OperatingSystem + "/" + n.Labels[corev1.LabelArchStable]; got != want {
			t.Errorf("its node says %s, want %s", got, want)
		}
	}
}

func TestChanceIsReproducible(t *testing.T) {
	a := chance{1}
	b := chance{1}
	other := chance{2}
	differs := 0
	lost := 0
	for i := range 1000 {
		id := fmt.Sprintf("machine-%d", i)
		if a.of(id, "lose") != b.of(id, "lose") {
			t.Fatalf("two providers with the same seed disagree about %s", id)
		}
		if a.of(id, "lose") != other.of(id, "lose") {
			differs++
		}
		if a.happens(0.25, id, "lose") {
			lost++
		}
		if l := a.latency(time.Second, 0.5, id, "launch"); l < time.Second || l > 1500*time.Millisecond {
			t.Fatalf("a latency of 1s with jitter 0.5 is %s", l)
		}
	}
	if differs < 990 {
		t.Error("the seed hardly matters")
	}
	if lost < 200 || lost > 300 {
		t.Errorf("%d of 1000 machines are lost at a probability of 0.25", lost)
	}
}
