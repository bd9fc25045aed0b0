package bench

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/plugins/capacityrequest"
	"github.com/drover-sh/drover/plugins/plannednodes"
)

var (
	burstPods  = size("DROVER_BENCH_BURST_PODS", 5000)
	burstNodes = size("DROVER_BENCH_BURST_NODES", 100)
)

// burstTime is the time from the first to the last new node.
const burstTime = 2 * time.Second

// BenchmarkBurst schedules 5,000 pending pods with 20 profiles, each of which has failed once, when 100 nodes are added within
// two seconds. Each node was launched for pods of one profile. The results are, with the plugin PlannedNodes and (-off) without
// it:
//
//   - bound-%: the percentage of bound pods. There is room for all of them only if they run as planned;
//   - seconds: the time from the first node until the last pod is bound;
//   - failures: failed attempts for each pod in that time;
//   - planned-%: the percentage of pods on a node that was launched for their profile.
func BenchmarkBurst(b *testing.B) {
	klog.SetLogger(logr.Discard())
	for b.Loop() {
		for _, mode := range []struct {
			suffix  string
			planned bool
		}{{"-off", false}, {"", true}} {
			r := burst(b, mode.planned)
			b.ReportMetric(100*float64(r.bound)/float64(burstPods), "bound-%"+mode.suffix)
			b.ReportMetric(r.took.Seconds(), "seconds"+mode.suffix)
			b.ReportMetric(float64(r.failures)/float64(burstPods), "failures"+mode.suffix)
			b.ReportMetric(100*float64(r.asPlanned)/float64(burstPods), "planned-%"+mode.suffix)
		}
	}
}

type burstResult struct {
	took             time.Duration
	failures         int64
	bound, asPlanned int
}

// failureCounter is a PostFilter plugin that counts failed attempts.
type failureCounter struct{ atomic.Int64 }

func (*failureCounter) Name() string { return meterName }
func (c *failureCounter) PostFilter(context.Context, fwk.CycleState, *corev1.Pod, fwk.NodeToStatusReader) (
	*fwk.PostFilterResult, *fwk.Status,
) {
	c.Add(1)
	return nil, fwk.NewStatus(fwk.Unschedulable)
}

func burst(b *testing.B, planned bool) burstResult {
	b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	cp := startControlPlane(b)
	clients := kubernetes.NewForConfigOrDie(fast(cp.Config()))
	objects := fleetClient(b, cp.Config())
	failures := &failureCounter{}
	plugins := []string{capacityrequest.Name}
	if planned {
		plugins = append(plugins, plannednodes.Name)
	}
	var profiles plannednodes.Profiles
	sched, shutdown := newScheduler(ctx, b, cp.Config(), cp.Config(), profileWith(b, plugins...), frameworkruntime.Registry{
		meterName:            func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) { return failures, nil },
		capacityrequest.Name: capacityrequest.Factory(nil, profiles.Requested),
		plannednodes.Name:    profiles.New,
	})
	defer shutdown()
	defer cancel()
	go sched.Run(ctx)

	addNode(b, clients, "full", corev1.ResourceList{}) // without a node, the scheduler does not try pods
	inParallel(b, burstPods, func(i int) error {
		return createPod(clients, pod(fmt.Sprintf("pending-%05d", i), requestsOf(i%shapes), ""))
	})
	waitFor(b, "every pod has a request", func() (bool, error) {
		var list fleetv1alpha1.CapacityRequestList
		err := objects.List(ctx, &list)
		return len(list.Items) == burstPods, err
	})
	perNode := int32(burstPods / burstNodes)
	inParallel(b, burstNodes, func(i int) error {
		un := &fleetv1alpha1.UpcomingNode{}
		un.Namespace = fleetv1alpha1.SystemNamespace
		un.Name = fmt.Sprint("machine-", i)
		un.Spec.Plan = map[string]int32{podneeds.ProfileOfPod(pod("", requestsOf(i%shapes), "")).ID(): perNode}
		return objects.Create(ctx, un)
	})

	before := failures.Load()
	start := time.Now()
	ticker := time.NewTicker(burstTime / time.Duration(burstNodes))
	defer ticker.Stop()
	for i := range burstNodes {
		<-ticker.C
		room := requestsOf(i % shapes)
		for name, each := range room {
			each.Mul(int64(perNode))
			room[name] = each
		}
		addNode(b, clients, fmt.Sprint("machine-", i), room)
	}
	r := burstResult{}
	bound := 0
	since := time.Now()
	waitFor(b, "no pod has been bound for ten seconds", func() (bool, error) {
		list, err := clients.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
		if err != nil {
			return false, err
		}
		now := 0
		r.asPlanned = 0
		for _, p := range list.Items {
			var pod, node int
			if p.Spec.NodeName == "" {
				continue
			}
			now++
			_, err := fmt.Sscanf(p.Name+" "+p.Spec.NodeName, "pending-%d machine-%d", &pod, &node)
			if err == nil && pod%shapes == node%shapes {
				r.asPlanned++
			}
		}
		if now > bound {
			bound = now
			since = time.Now()
			r.failures = failures.Load() - before
		}
		return now == burstPods || time.Since(since) > 10*time.Second, nil
	})
	r.bound = bound
	r.took = since.Sub(start)
	return r
}

// addNode creates a schedulable node with the label of a provider.
func addNode(b *testing.B, clients kubernetes.Interface, name string, room corev1.ResourceList) {
	b.Helper()
	if err := createNode(clients, name, room, map[string]string{fleetv1alpha1.LabelProvisioned: name}); err != nil {
		b.Fatal(err)
	}
}

func waitFor(b *testing.B, what string, holds func() (bool, error)) {
	b.Helper()
	poller := polling.Poller{Interval: 100 * time.Millisecond, Timeout: 5 * time.Minute}
	poller.Until(b, what, func(context.Context) error {
		done, err := holds()
		if err != nil {
			return polling.Abort(err)
		}
		return polling.Expect(done, "it is not so")
	})
}

func fleetClient(b *testing.B, cfg *rest.Config) client.Client {
	b.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(fleetv1alpha1.AddToScheme(scheme), corev1.AddToScheme(scheme)); err != nil {
		b.Fatal(err)
	}
	cfg = fast(cfg)
	cfg.ContentType = runtime.ContentTypeJSON
	c, err := client.New(cfg, client.Options{Scheme: scheme})
	if err != nil {
		b.Fatal(err)
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fleetv1alpha1.SystemNamespace}}
	if err := client.IgnoreAlreadyExists(c.Create(context.Background(), ns)); err != nil {
		b.Fatal(err)
	}
	return c
}
