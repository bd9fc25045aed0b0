package rollup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// report returns the last report of a machine with a state.
func (s *fakeAutoscaler) report(machine, state string) *fleetpb.MachineObservation {
	s.mu.Lock()
	defer s.mu.Unlock()
	var last *fleetpb.MachineObservation
	for _, o := range s.reports {
		if o.Id == machine && o.State == state {
			last = o
		}
	}
	return last
}

// underReclaim returns a node that is being drained for a reclaim.
func underReclaim(i int, instruction string) *corev1.Node {
	n := managed(i)
	n.Spec.Unschedulable = true
	n.Annotations = map[string]string{annotationCordoned: instruction}
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: fleetv1alpha1.TaintReclaiming, Value: instruction,
		Effect: corev1.TaintEffectNoSchedule})
	return n
}

// If an unmovable pod was bound while its node was chosen, no pod is evicted and the node is uncordoned.
func TestAnUnmovablePodAbortsTheDrain(t *testing.T) {
	for _, test := range []struct {
		name string
		pod  *corev1.Pod
		want string
	}{
		{"bare", builders.Pod("default", "bare").Requests("cpu", "1").Node("node-00").Obj(), "default/bare has no controller"},
		{"marked", replica("marked", "node-00").Annotation(capacity.AnnotationDoNotDisrupt, "true").Obj(), "default/marked carries"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := api(t)
			create(t, c, underReclaim(0, "r-1"), replica("a", "node-00").Obj(), test.pod)
			autoscaler, conn := newFakeAutoscaler(t)
			op := operate(t, conn, testConfig())
			autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
			wantReported(t, autoscaler, "m-00", stateKept)
			eventually(t, func() error { got := marked(t, c); return is(len(got) == 0, "still under reclaim: %v", got) })
			if kept := autoscaler.report("m-00", stateKept); kept.ReclaimId != "r-1" || !strings.Contains(kept.Message, test.want) {
				t.Errorf("the report is %v, want one that says %q", kept, test.want)
			}
			if n := op.writes.of("/eviction"); n != 0 {
				t.Errorf("%d evictions", n)
			}
		})
	}
}

// An eviction that the API server delays is retried later, like one that it rejects.
func TestASlowEvictionDoesNotBlockTheWorker(t *testing.T) {
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithInterceptorFuncs(interceptor.Funcs{
		SubResourceCreate: func(ctx context.Context, _ client.Client, _ string, _, _ client.Object, _ ...client.SubResourceCreateOption) error {
			<-ctx.Done()
			return fmt.Errorf("waiting to try again: %w", ctx.Err())
		}}).Build()
	r := &reclaimer{client: c, metrics: metrics, evictionTimeout: time.Millisecond,
		config: configv1alpha1.ReclaimConfig{EvictionRetry: &metav1.Duration{Duration: 7 * time.Second}}}
	result, err := r.evict(t.Context(), underReclaim(0, "r-1"), []*corev1.Pod{replica("a", "node-00").Obj()})
	if err != nil || result.RequeueAfter != 7*time.Second {
		t.Errorf("got %v, %v, want another look after the pause", result, err)
	}
}

// The API server returns an internal error for a pod with two PodDisruptionBudgets. The other pods are not evicted, either.
func TestNoPodIsEvictedIfOneCannotBe(t *testing.T) {
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	var evicted atomic.Int32
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithInterceptorFuncs(interceptor.Funcs{
		SubResourceCreate: func(_ context.Context, _ client.Client, _ string, pod, _ client.Object, opts ...client.SubResourceCreateOption) error {
			if pod.GetName() == "p-3" {
				return apierrors.NewInternalError(errors.New("more than one budget"))
			}
			if len(opts) == 0 {
				evicted.Add(1)
			}
			return nil
		}}).Build()
	var pods []*corev1.Pod
	for i := range 2 * evictWorkers {
		pods = append(pods, replica(fmt.Sprint("p-", i), "node-00").Obj())
	}
	r := &reclaimer{client: c, metrics: metrics, evictionTimeout: waitLimit}
	if _, err := r.evict(t.Context(), underReclaim(0, "r-1"), pods); !apierrors.IsInternalError(err) || evicted.Load() > 0 {
		t.Errorf("%d pods evicted and the error %v, want none and that of the API server", evicted.Load(), err)
	}
}

// If the machine is terminated in any case, all pods that can be evicted are.
func TestOtherPodsAreEvictedFromATerminatingNode(t *testing.T) {
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	var evicted atomic.Int32
	pods := []client.Object{builders.Pod("default", "bare").Requests("cpu", "1").Node("node-00").Obj()}
	for i := range 3 {
		pods = append(pods, replica(fmt.Sprint("p-", i), "node-00").Obj())
	}
	c := indexed(append(pods, underReclaim(0, "r-1"))...).WithInterceptorFuncs(interceptor.Funcs{
		SubResourceCreate: func(_ context.Context, _ client.Client, _ string, pod, _ client.Object, _ ...client.SubResourceCreateOption) error {
			if pod.GetName() == "p-0" {
				return apierrors.NewTooManyRequests("a budget", 0)
			}
			evicted.Add(1)
			return nil
		}}).Build()
	f := &feed{}
	f.state.Store(&feedState{reclaims: map[string]*reclaim{"r-1": {id: "r-1", candidates: candidates(1), count: 1, below: ptr.To[int32](math.MaxInt32)}}})
	r := &reclaimer{client: c, feed: f, drains: map[string]drainState{"node-00": {startedAt: time.Now()}}, clock: clock.RealClock{}, metrics: metrics,
		reports: &reporter{observations: map[reportKey]*observation{}, wake: make(chan struct{}, 1)}, evictionTimeout: waitLimit,
		config: configv1alpha1.ReclaimConfig{EvictionRetry: &metav1.Duration{Duration: 7 * time.Second}, DrainDeadline: &metav1.Duration{Duration: time.Hour}}}
	result, err := r.drain(t.Context(), request("node-00"))
	if err != nil || result.RequeueAfter != 7*time.Second || evicted.Load() != 3 {
		t.Errorf("%d pods are evicted, and %v, %v, want three, and another look after the pause", evicted.Load(), result, err)
	}
}

func TestTerminatingNodesAreDrainedImmediately(t *testing.T) {
	f, r := &feed{}, &reclaimer{drains: map[string]drainState{}, clock: clock.RealClock{}, undrainable: utilcache.NewExpiring(),
		drainKeys: keys{newQueue[reconcile.Request]("drain")},
		reports:   &reporter{observations: map[reportKey]*observation{}, wake: make(chan struct{}, 1)},
		config:    configv1alpha1.ReclaimConfig{RetryPeriod: &metav1.Duration{Duration: time.Minute}, MaxConcurrentDrains: 1}}
	reclaims := map[string]*reclaim{}
	var objects []client.Object
	for i := range 3 {
		id := fmt.Sprint("r-", i)
		reclaims[id] = &reclaim{id: id, candidates: candidates(3)[i : i+1], count: 1, below: ptr.To[int32](math.MaxInt32)}
		objects = append(objects, underReclaim(i, id), replica(fmt.Sprint("p-", i), fmt.Sprintf("node-%02d", i)).Obj())
	}
	f.state.Store(&feedState{reclaims: reclaims})
	r.feed, r.client = f, indexed(objects...).Build()
	if _, err := r.choose(t.Context(), request(passKey)); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		if d, _ := r.drainOf(fmt.Sprintf("node-%02d", i)); d.startedAt.IsZero() {
			t.Errorf("the drain of node %d waits", i)
		}
	}
}

// An uncordoned node is not drained further because it is still tainted in the cache.
func TestADrainWaitsWhileTheCacheIsStale(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithObjects(underReclaim(0, "r-1")).Build()
	f := &feed{}
	f.state.Store(&feedState{reclaims: map[string]*reclaim{"r-1": {id: "r-1", candidates: candidates(1), count: 1}}})
	r := &reclaimer{client: c, feed: f, drains: map[string]drainState{}}
	released := underReclaim(0, "r-1")
	released.ResourceVersion = "1000000"
	r.written.wrote(released)
	result, err := r.drain(t.Context(), request("node-00"))
	if err != nil || result.RequeueAfter != cacheLag || r.isActive() {
		t.Errorf("got %v, %v, and a drain: %v; want another look a moment later and nothing else", result, err, r.isActive())
	}
}

// The API server forbids evictions in a terminating namespace. The node is drained nevertheless.
func TestADrainWaitsForPodsOfATerminatingNamespace(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithInterceptorFuncs(interceptor.Funcs{
		SubResourceCreate: func(context.Context, client.Client, string, client.Object, client.Object, ...client.SubResourceCreateOption) error {
			err := apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "a", errors.New("the namespace is being terminated"))
			err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
			return err
		}}).Build()
	if err := evictPod(t.Context(), c, replica("a", "node-00").Obj(), waitLimit); err != nil {
		t.Error(err)
	}
}

// If the node of a candidate was deleted while there was no leader, the candidate is reported as kept, so that the autoscaler chooses
// another one.
func TestACandidateWithoutANodeIsReportedAsKept(t *testing.T) {
	c := api(t)
	create(t, c, managed(1))
	autoscaler, conn := newFakeAutoscaler(t)
	operate(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{
		Terminating: []string{"m-02"}, Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-03", "Launched")},
		Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-00", "m-01", "m-02", "m-03"}, Count: 2}},
	})
	wantReported(t, autoscaler, "m-00", stateKept)
	if o := autoscaler.report("m-00", stateKept); o.ReclaimId != "r-1" || !strings.Contains(o.Message, "no node") {
		t.Errorf("the report is %v", o)
	}
	// The autoscaler replaces the candidate.
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-01"}, Count: 1}}})
	wantReported(t, autoscaler, "m-01", stateDrained)
	for _, id := range []string{"m-02", "m-03"} {
		if got := autoscaler.reported(id); len(got) > 0 {
			t.Errorf("%s, which is on its way out or in, was reported %v", id, got)
		}
	}
}

// The manager has restarted, and does not know that it reported the node as drained. As the machine is terminating, the node stays cordoned
// although a pending pod fits on no other.
func TestTheNodeOfATerminatingMachineStaysCordoned(t *testing.T) {
	c := api(t)
	create(t, c, underReclaim(0, "r-0"), replica("large", "").Requests("cpu", "2").Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	operate(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Terminating: []string{"m-00"},
		Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: []string{"m-07"}, Count: 1}}})
	wantReported(t, autoscaler, "m-07", stateKept) // it has no node; in that pass, pending pods were checked before
	if got := marked(t, c); len(got) != 1 {
		t.Errorf("under reclaim are %v, want the node of the machine that ends", got)
	}
}

// If another cluster gets a node, its pod is evicted although it fits on no other, unless the pod's priority is too high.
func TestANodeForAnotherClusterIsDrainedThoughItsPodsFitNowhere(t *testing.T) {
	c := api(t)
	high := replica("high", "node-01").Obj()
	high.Spec.PriorityClassName = "system-cluster-critical"
	create(t, c, managed(0), managed(1), replica("low", "node-00").Obj(), high,
		replica("large", "node-00").Requests("cpu", "3").Obj(), replica("large-too", "node-01").Requests("cpu", "3").Obj())
	kubelet(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	operate(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(2), Count: 2, Below: ptr.To[int32](1)}}})
	wantReported(t, autoscaler, "m-00", stateDrained)
	wantReported(t, autoscaler, "m-01", stateKept)
	if got, want := podNames(t, c), "high large-too"; got != want {
		t.Errorf("pods are %q, want %q", got, want)
	}
}

// indexed returns a fake client with the manager's index of pods.
func indexed(objects ...client.Object) *fake.ClientBuilder {
	return fake.NewClientBuilder().WithScheme(testScheme()).WithObjects(objects...).
		WithIndex(&corev1.Pod{}, indexPodNode, func(o client.Object) []string {
			return []string{cmp.Or(o.(*corev1.Pod).Spec.NodeName, noNode)}
		})
}

// The node is uncordoned for a pending pod.
func TestAnUncordonedNodeIsNotChosenAgainInTheSamePass(t *testing.T) {
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	pending := replica("pending", "").Obj()
	pending.CreationTimestamp = metav1.Now()
	c := indexed(underReclaim(0, "r-1"), pending).Build()
	f := &feed{}
	f.state.Store(&feedState{reclaims: map[string]*reclaim{"r-1": {id: "r-1", candidates: candidates(1), count: 1}}})
	r := &reclaimer{client: c, feed: f, drains: map[string]drainState{}, clock: clock.RealClock{}, metrics: metrics,
		reports: &reporter{observations: map[reportKey]*observation{}, wake: make(chan struct{}, 1)}, undrainable: utilcache.NewExpiring(),
		config: configv1alpha1.ReclaimConfig{RetryPeriod: &metav1.Duration{Duration: time.Minute}, MaxConcurrentDrains: 1}}
	if _, err := r.choose(t.Context(), request(passKey)); err != nil {
		t.Error(err)
	}
	if got := marked(t, c); len(got) > 0 {
		t.Errorf("under reclaim are %v", got)
	}
}
