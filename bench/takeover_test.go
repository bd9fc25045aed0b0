package bench

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// The size of the cluster, and the number of rounds for each way in which the leader ends.
var (
	takeoverNodes   = size("DROVER_BENCH_TAKEOVER_NODES", 100)
	takeoverPending = size("DROVER_BENCH_TAKEOVER_PENDING", 1000)
	takeoverRounds  = size("DROVER_BENCH_TAKEOVER_ROUNDS", 20)
)

// BenchmarkTakeover runs two replicas of the scheduler with the chart's configuration, in a cluster with 1,000 pods that fit on no node. It
// stops the leader in each round. The results are the median and the maximum of the time from the end of the Lease until the standby has bound
// a pod that was created after the leader had stopped, in ms:
//
//   - crash: the leader is killed, and its Lease expires leaseDuration after the last renewal;
//   - stop: the leader gets a SIGTERM and releases its Lease.
//
// It needs `make control-plane binaries`.
func BenchmarkTakeover(b *testing.B) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	p := &peers{root: root}
	for b.Loop() {
		for name, times := range p.takeovers(b) {
			b.ReportMetric(median(times), name+"-median-ms")
			b.ReportMetric(slices.Max(times), name+"-max-ms")
		}
	}
	b.ReportMetric(0, "ns/op")
}

// takeovers returns the milliseconds of each takeover, by how the leader ended.
func (p *peers) takeovers(b *testing.B) map[string][]float64 {
	b.Helper()
	r := &peerRound{b: b, peers: p, dir: b.TempDir(), running: map[string]*process.Process{}}
	r.watching, r.stopWatching = context.WithCancel(b.Context())
	defer r.stop()
	r.startControlPlane(controlplane.Options{CRDPaths: droverCRDs(b, p.root)})
	for i := range takeoverNodes {
		addNode(b, r.client, nodeName(i), list("8", "64Gi"))
	}
	started := 0
	replica := func() *process.Process {
		started++
		name := fmt.Sprint("scheduler-", started)
		config := r.schedulerConfig("manifests/chart/config/scheduler.yaml")
		config["clientConnection"] = map[string]any{"kubeconfig": r.cp.Kubeconfig()}
		r.launchScheduler(name, config)
		return r.running[name]
	}
	leader := replica()
	inParallel(b, takeoverPending, func(i int) error { return createPod(r.client, droverPod(fmt.Sprint("pending-", i), "16")) })
	objects := fleetClient(b, r.cp.Config())
	waitFor(b, "every pod that fits on no node has a request", func() (bool, error) {
		var requests fleetv1alpha1.CapacityRequestList
		err := objects.List(b.Context(), &requests)
		return len(requests.Items) == takeoverPending, err
	})
	times := map[string][]float64{}
	for range takeoverRounds {
		for _, how := range []string{"crash", "stop"} {
			standby := replica()
			times[how] = append(times[how], r.takeover(func() error {
				if how == "crash" {
					return leader.Kill()
				}
				return leader.Stop(waitTimeout)
			}))
			leader = standby
		}
	}
	b.Log(times)
	return times
}

func droverPod(name, cpu string) *corev1.Pod {
	p := pod(name, list(cpu, "1Gi"), "")
	p.Spec.SchedulerName = "drover-scheduler"
	return p
}

// takeover ends the leader and returns the milliseconds from the end of its Lease until another replica has bound a pod.
func (r *peerRound) takeover(end func() error) float64 {
	r.b.Helper()
	leases, err := r.client.CoordinationV1().Leases(fleetv1alpha1.SystemNamespace).Watch(r.b.Context(), named("drover-scheduler"))
	if err != nil {
		r.b.Fatal(err)
	}
	if err := end(); err != nil {
		r.b.Fatal(err)
	}
	pods := r.client.CoreV1().Pods(namespace)
	events, err := pods.Watch(r.b.Context(), named("waiting"))
	if err != nil {
		r.b.Fatal(err)
	}
	if err := createPod(r.client, droverPod("waiting", "1")); err != nil {
		r.b.Fatal(err)
	}
	first(r.b, events, func(p *corev1.Pod) bool { return p.Spec.NodeName != "" })
	bound := time.Now()
	if err := pods.Delete(r.b.Context(), "waiting", *metav1.NewDeleteOptions(0)); err != nil {
		r.b.Fatal(err)
	}
	var last *coordinationv1.Lease // of the old leader
	first(r.b, leases, func(l *coordinationv1.Lease) bool {
		if last != nil && *l.Spec.LeaseTransitions > *last.Spec.LeaseTransitions {
			return true
		}
		last = l
		return false
	})
	ended := last.Spec.RenewTime.Time
	if ptr.Deref(last.Spec.HolderIdentity, "") != "" { // it was not released
		ended = ended.Add(time.Duration(*last.Spec.LeaseDurationSeconds) * time.Second)
	}
	return float64(bound.Sub(ended).Milliseconds())
}

func named(name string) metav1.ListOptions {
	return metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("metadata.name", name).String()}
}

// first returns the first object of a watch for which holds is true, and ends the watch.
func first[T runtime.Object](b *testing.B, events watch.Interface, holds func(T) bool) T {
	b.Helper()
	defer events.Stop()
	for event := range events.ResultChan() {
		if object, ok := event.Object.(T); ok && holds(object) {
			return object
		}
	}
	b.Fatal("the API server has ended a watch")
	panic("unreachable")
}
