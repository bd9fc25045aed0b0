package drains

import (
	"context"
	"errors"
	"fmt"
	"math"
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

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/rollup/internal/caches"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/controllers/rollup/internal/metrics"
	"github.com/drover-sh/drover/internal/drain"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func managed(i int) *corev1.Node {
	return builders.Node(fmt.Sprintf("node-%02d", i)).Machine(fmt.Sprintf("m-%02d", i)).
		Allocatable("cpu", "4", "memory", "8Gi", "pods", "110").Ready().Obj()
}

func candidates(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("m-%02d", i))
	}
	return ids
}

func replica(name, onNode string) *builders.PodBuilder {
	return builders.Pod("default", name).Requests("cpu", "1").Owner("ReplicaSet", "web").Node(onNode)
}

// marked returns the nodes under reclaim.
func marked(t *testing.T, c client.Client) (names []string) {
	t.Helper()
	var list corev1.NodeList
	if err := c.List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		if drain.ReclaimOf(&list.Items[i]) != "" {
			if !list.Items[i].Spec.Unschedulable {
				t.Errorf("node %s is tainted and not cordoned", list.Items[i].Name)
			}
			names = append(names, list.Items[i].Name)
		}
	}
	return names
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

// An eviction that the API server delays is retried later, like one that it rejects.
func TestASlowEvictionDoesNotBlockTheWorker(t *testing.T) {
	m, err := metrics.New(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	c := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
		SubResourceCreate: func(ctx context.Context, _ client.Client, _ string, _, _ client.Object, _ ...client.SubResourceCreateOption) error {
			<-ctx.Done()
			return fmt.Errorf("waiting to try again: %w", ctx.Err())
		}}).Build()
	r := &reclaimer{client: c, metrics: m, evictionTimeout: time.Millisecond,
		config: configv1alpha1.ReclaimConfig{EvictionRetry: &metav1.Duration{Duration: 7 * time.Second}}}
	result, err := r.evict(t.Context(), underReclaim(0, "r-1"), []*corev1.Pod{replica("a", "node-00").Obj()})
	if err != nil || result.RequeueAfter != 7*time.Second {
		t.Errorf("got %v, %v, want another look after the pause", result, err)
	}
}

// The API server returns an internal error for a pod with two PodDisruptionBudgets. The other pods are not evicted, either.
func TestNoPodIsEvictedIfOneCannotBe(t *testing.T) {
	m, err := metrics.New(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	var evicted atomic.Int32
	c := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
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
	r := &reclaimer{client: c, metrics: m, evictionTimeout: time.Minute}
	if _, err := r.evict(t.Context(), underReclaim(0, "r-1"), pods); !apierrors.IsInternalError(err) || evicted.Load() > 0 {
		t.Errorf("%d pods evicted and the error %v, want none and that of the API server", evicted.Load(), err)
	}
}

// If the machine is terminated in any case, all pods that can be evicted are.
func TestOtherPodsAreEvictedFromATerminatingNode(t *testing.T) {
	m, err := metrics.New(prometheus.NewRegistry())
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
	state := feedWith(map[string]*connection.Reclaim{"r-1": {ID: "r-1", Candidates: candidates(1), Count: 1, Below: ptr.To[int32](math.MaxInt32)}})
	r := &reclaimer{client: c, state: state, drains: map[string]drainState{"node-00": {startedAt: time.Now()}}, clock: clock.RealClock{}, metrics: m,
		reports: &connection.Reporter{}, evictionTimeout: time.Minute,
		config: configv1alpha1.ReclaimConfig{EvictionRetry: &metav1.Duration{Duration: 7 * time.Second}, DrainDeadline: &metav1.Duration{Duration: time.Hour}}}
	result, err := r.drain(t.Context(), control.Request("node-00"))
	if err != nil || result.RequeueAfter != 7*time.Second || evicted.Load() != 3 {
		t.Errorf("%d pods are evicted, and %v, %v, want three, and another look after the pause", evicted.Load(), result, err)
	}
}

func TestTerminatingNodesAreDrainedImmediately(t *testing.T) {
	r := &reclaimer{drains: map[string]drainState{}, clock: clock.RealClock{}, undrainable: utilcache.NewExpiring(),
		drainKeys: control.NewKeys("drain"),
		reports:   &connection.Reporter{},
		config:    configv1alpha1.ReclaimConfig{RetryPeriod: &metav1.Duration{Duration: time.Minute}, MaxConcurrentDrains: 1}}
	reclaims := map[string]*connection.Reclaim{}
	var objects []client.Object
	for i := range 3 {
		id := fmt.Sprint("r-", i)
		reclaims[id] = &connection.Reclaim{ID: id, Candidates: candidates(3)[i : i+1], Count: 1, Below: ptr.To[int32](math.MaxInt32)}
		objects = append(objects, underReclaim(i, id), replica(fmt.Sprint("p-", i), fmt.Sprintf("node-%02d", i)).Obj())
	}
	r.state, r.client = feedWith(reclaims), indexed(objects...).Build()
	if _, err := r.choose(t.Context(), control.Request(control.PassKey)); err != nil {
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
	c := fake.NewClientBuilder().WithObjects(underReclaim(0, "r-1")).Build()
	state := feedWith(map[string]*connection.Reclaim{"r-1": {ID: "r-1", Candidates: candidates(1), Count: 1}})
	r := &reclaimer{client: c, state: state, drains: map[string]drainState{}}
	released := underReclaim(0, "r-1")
	released.ResourceVersion = "1000000"
	r.written.Wrote(released)
	result, err := r.drain(t.Context(), control.Request("node-00"))
	if err != nil || result.RequeueAfter != cacheLag || r.isActive() {
		t.Errorf("got %v, %v, and a drain: %v; want another look a moment later and nothing else", result, err, r.isActive())
	}
}

// The API server forbids evictions in a terminating namespace. The node is drained nevertheless.
func TestADrainWaitsForPodsOfATerminatingNamespace(t *testing.T) {
	c := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
		SubResourceCreate: func(context.Context, client.Client, string, client.Object, client.Object, ...client.SubResourceCreateOption) error {
			err := apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "a", errors.New("the namespace is being terminated"))
			err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
			return err
		}}).Build()
	if err := evictPod(t.Context(), c, replica("a", "node-00").Obj(), time.Minute); err != nil {
		t.Error(err)
	}
}

// indexed returns a fake client with the manager's index of pods.
func indexed(objects ...client.Object) *fake.ClientBuilder {
	return fake.NewClientBuilder().WithObjects(objects...).
		WithIndex(&corev1.Pod{}, caches.IndexPodNode, func(o client.Object) []string {
			return []string{caches.NodeOf(o.(*corev1.Pod))}
		})
}

// The node is uncordoned for a pending pod.
func TestAnUncordonedNodeIsNotChosenAgainInTheSamePass(t *testing.T) {
	m, err := metrics.New(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	pending := replica("pending", "").Obj()
	pending.CreationTimestamp = metav1.Now()
	c := indexed(underReclaim(0, "r-1"), pending).Build()
	state := feedWith(map[string]*connection.Reclaim{"r-1": {ID: "r-1", Candidates: candidates(1), Count: 1}})
	r := &reclaimer{client: c, state: state, drains: map[string]drainState{}, clock: clock.RealClock{}, metrics: m,
		reports: &connection.Reporter{}, undrainable: utilcache.NewExpiring(),
		config: configv1alpha1.ReclaimConfig{RetryPeriod: &metav1.Duration{Duration: time.Minute}, MaxConcurrentDrains: 1}}
	if _, err := r.choose(t.Context(), control.Request(control.PassKey)); err != nil {
		t.Error(err)
	}
	if got := marked(t, c); len(got) > 0 {
		t.Errorf("under reclaim are %v", got)
	}
}

// feedWith returns a feed whose state has these reclaims.
func feedWith(reclaims map[string]*connection.Reclaim) func() *connection.State {
	return func() *connection.State { return &connection.State{Reclaims: reclaims} }
}
