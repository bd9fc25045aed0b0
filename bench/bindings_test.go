package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/bindings"
	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/localconfig"
	"github.com/drover-sh/drover/internal/harness/process"
)

// BenchmarkBindingWebhook measures how many pending pods kube-scheduler binds in a second, with and without drover-scheduler's webhook.
// The rounds alternate in one cluster, and "ratio" is the median of the pairs. It needs `make binaries`.
func BenchmarkBindingWebhook(b *testing.B) {
	r := startBindingsRig(b)
	for _, load := range []struct {
		name        string
		qps, burst  int
		pods, pairs int
	}{
		{name: "default-limit", qps: 50, burst: 100, pods: 250, pairs: 2},
		{name: "qps-200", qps: 200, burst: 400, pods: 1200, pairs: 2},
		{name: "no-limit", qps: -1, burst: 1, pods: 800, pairs: 3},
	} {
		b.Run(load.name, func(b *testing.B) {
			rates := map[bool][]float64{}
			var ratios []float64
			for pair := range load.pairs {
				for _, called := range []bool{pair%2 == 0, pair%2 != 0} {
					r.setCalled(b, called)
					rates[called] = append(rates[called], r.round(b, load.pods, load.qps, load.burst))
				}
				ratios = append(ratios, rates[true][pair]/rates[false][pair])
			}
			b.Logf("pods a second with the webhook %.0f, without %.0f", rates[true], rates[false])
			b.ReportMetric(median(rates[true]), "with-pods/s")
			b.ReportMetric(median(rates[false]), "without-pods/s")
			b.ReportMetric(median(ratios), "ratio")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// bindingsRig is a cluster in which drover-scheduler runs, and has no pods of its own.
type bindingsRig struct {
	plane  *controlplane.ControlPlane
	group  *process.Group
	client *kubernetes.Clientset
	rounds int
}

const bindingsNodes = 200

func startBindingsRig(b *testing.B) *bindingsRig {
	r := &bindingsRig{}
	root, err := controlplane.RepositoryRoot()
	failOn(b, err)
	r.plane, err = controlplane.Start(b.Context(), controlplane.Options{
		Dir: b.TempDir(), CRDPaths: []string{filepath.Join(root, "manifests/chart/crd")},
		APIServerArgs: map[string][]string{"disable-admission-plugins": {"ServiceAccount,TaintNodesByCondition"}},
	})
	failOn(b, err)
	b.Cleanup(func() { failOn(b, r.plane.Stop()) })
	r.group, err = process.NewGroup(b.TempDir())
	failOn(b, err)
	b.Cleanup(func() { failOn(b, r.group.Stop(10*time.Second)) })
	config := r.plane.Config()
	config.QPS = -1
	config.ContentType = runtime.ContentTypeProtobuf
	r.client = kubernetes.NewForConfigOrDie(config)
	inParallel(b, bindingsNodes, func(i int) error {
		node := builders.Node(fmt.Sprint("node-", i)).Allocatable("cpu", "64", "memory", "256Gi", "pods", "110").Obj()
		_, err := r.client.CoreV1().Nodes().Create(b.Context(), node, metav1.CreateOptions{})
		return err
	})

	authority, err := certificates.NewAuthority(time.Now())
	failOn(b, err)
	secret, err := authority.Issue(certificates.ForServer("drover-scheduler", "default"), "default", time.Now(), certificates.Validity)
	failOn(b, err)
	certDir := b.TempDir()
	for name, data := range secret.Data {
		failOn(b, os.WriteFile(filepath.Join(certDir, name), data, 0o600))
	}
	drover, err := localconfig.SchedulerWithWebhook(r.plane.Kubeconfig(), certDir)
	failOn(b, err)
	// The API server calls a Service with HTTP/1.1, as in a cluster, and a loopback address with HTTP/2.
	drover.Flags = append(drover.Flags, "--binding-webhook-service=default/drover-scheduler")
	_, err = r.client.CoreV1().Services("default").Create(b.Context(), &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "drover-scheduler"},
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "127.0.0.1"},
	}, metav1.CreateOptions{})
	failOn(b, err)
	_, err = r.client.CoreV1().Pods("default").Create(b.Context(), refusedPod(), metav1.CreateOptions{})
	failOn(b, err)
	b.Setenv("POD_NAME", refusedPod().Name)
	r.start(b, "drover-scheduler", filepath.Join(root, "bin/drover-scheduler"), drover)
	r.awaitCalled(b, true)
	return r
}

// refusedPod fits on no node, so its binding shows whether the webhook is called.
func refusedPod() *corev1.Pod {
	return builders.Pod("default", "oversized").UID("").Scheduler("none").Requests("cpu", "100").Obj()
}

func (r *bindingsRig) start(b *testing.B, name, path string, program *localconfig.Program) *process.Process {
	text, err := yaml.Marshal(program.Config)
	failOn(b, err)
	file := filepath.Join(r.plane.Dir(), name+".yaml")
	failOn(b, os.WriteFile(file, text, 0o600))
	p, err := r.group.Start(process.Spec{Name: name, Path: path, Args: append(program.Flags, "--config="+file)})
	failOn(b, err)
	return p
}

// setCalled turns the webhook on or off with its selector, which the scheduler leaves alone. That is checked before the match condition.
func (r *bindingsRig) setCalled(b *testing.B, called bool) {
	selector := `{"matchLabels": {"no-binding": "has-this"}}`
	if called {
		selector = "{}"
	}
	patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/webhooks/0/objectSelector", "value": %s}]`, selector)
	_, err := r.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().
		Patch(b.Context(), bindings.ConfigurationName, types.JSONPatchType, patch, metav1.PatchOptions{})
	failOn(b, err)
	r.awaitCalled(b, called)
}

func (r *bindingsRig) awaitCalled(b *testing.B, called bool) {
	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: refusedPod().Name}, Target: corev1.ObjectReference{Name: "node-0"}}
	waitFor(b, fmt.Sprint("the webhook is called: ", called), func() (bool, error) {
		err := r.client.CoreV1().Pods("default").Bind(b.Context(), binding, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return apierrors.IsForbidden(err) == called, nil
	})
}

// round creates pods, and then starts a kube-scheduler for them. It returns the rate between the first and the last binding.
func (r *bindingsRig) round(b *testing.B, count, qps, burst int) float64 {
	r.rounds++
	name := fmt.Sprint("round-", r.rounds)
	pods := r.client.CoreV1().Pods("default")
	inParallel(b, count, func(i int) error {
		pod := builders.Pod("default", fmt.Sprint(name, "-", i)).UID("").Label("round", name).Scheduler(corev1.DefaultSchedulerName).
			Requests("cpu", "100m", "memory", "128Mi").Obj()
		_, err := pods.Create(b.Context(), pod, metav1.CreateOptions{})
		return err
	})
	ctx, cancel := context.WithTimeout(b.Context(), 2*time.Minute)
	defer cancel()
	// The API server ends a watch that falls behind.
	bound := cache.NewFilteredListWatchFromClient(r.client.CoreV1().RESTClient(), "pods", "default", func(o *metav1.ListOptions) {
		o.LabelSelector = "round=" + name
		o.FieldSelector = "spec.nodeName!="
	})
	before, err := pods.List(ctx, metav1.ListOptions{Limit: 1})
	failOn(b, err)
	events, err := watchtools.NewRetryWatcherWithContext(ctx, before.ResourceVersion, bound)
	failOn(b, err)
	defer events.Stop()

	kube, err := localconfig.KubeScheduler(r.plane.Kubeconfig())
	failOn(b, err)
	failOn(b, errors.Join(kube.Set("clientConnection.qps", qps), kube.Set("clientConnection.burst", burst)))
	path, err := controlplane.Binary("kube-scheduler")
	failOn(b, err)
	scheduler := r.start(b, "kube-scheduler-"+name, path, kube)
	defer func() { failOn(b, scheduler.Kill()) }()

	var times []time.Time
	for event := range events.ResultChan() {
		if event.Type == watch.Added {
			times = append(times, time.Now())
		}
		if len(times) == count {
			return float64(count-1) / times[count-1].Sub(times[0]).Seconds()
		}
	}
	b.Fatalf("%d of %d pods were bound:\n%s", len(times), count, process.Tail(scheduler.LogFile(), 10))
	return 0
}

func failOn(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
