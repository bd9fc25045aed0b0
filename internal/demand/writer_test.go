package demand

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

var resourceName = schema.GroupResource{Group: fleetv1alpha1.GroupName, Resource: requestsResource}

// fakeAPI has CapacityRequests and events in memory.
type fakeAPI struct {
	mu       sync.Mutex
	objects  map[string]*fleetv1alpha1.CapacityRequest
	verbs    []string
	warnings []string
	// fail returns the error of a call, by its number from 0; nil: it succeeds.
	fail func(call int) error
	// hang, if set, blocks each call until it is closed or the call's context ends.
	hang chan struct{}
}

func newFakeAPI() *fakeAPI { return &fakeAPI{objects: map[string]*fleetv1alpha1.CapacityRequest{}} }

func (f *fakeAPI) call(ctx context.Context, verb string, do func() error) error {
	if f.hang != nil {
		select {
		case <-f.hang:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	n := len(f.verbs)
	f.verbs = append(f.verbs, verb)
	if f.fail != nil {
		if err := f.fail(n); err != nil {
			return err
		}
	}
	return do()
}

func (f *fakeAPI) Create(ctx context.Context, r *fleetv1alpha1.CapacityRequest) error {
	return f.call(ctx, "create", func() error {
		if f.objects[r.Name] != nil {
			return apierrors.NewAlreadyExists(resourceName, r.Name)
		}
		f.objects[r.Name] = r.DeepCopy()
		return nil
	})
}

func (f *fakeAPI) Get(ctx context.Context, _, name string) (out *fleetv1alpha1.CapacityRequest, err error) {
	err = f.call(ctx, "get", func() error {
		out = f.objects[name]
		if out == nil {
			return apierrors.NewNotFound(resourceName, name)
		}
		out = out.DeepCopy()
		return nil
	})
	return out, err
}

func (f *fakeAPI) Update(ctx context.Context, r *fleetv1alpha1.CapacityRequest) error {
	return f.call(ctx, "update", func() error {
		f.objects[r.Name] = r.DeepCopy()
		return nil
	})
}

func (f *fakeAPI) Warn(_ context.Context, pod *corev1.Pod, reason, note string, _ time.Time) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.warnings = append(f.warnings, fmt.Sprintf("%s: %s: %s", pod.Name, reason, note))
	return nil
}

func newTestWriter(t *testing.T, api *fakeAPI, change func(*Options)) *Writer {
	t.Helper()
	opts := Options{Source: t.Name(), Requests: api, Events: api, Workers: 1, BackoffBase: time.Nanosecond}
	if change != nil {
		change(&opts)
	}
	w, err := NewWriter(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.queue.ShutDown)
	return w
}

// work handles all queued pods and their retries in the test's goroutine.
func work(t *testing.T, w *Writer) {
	t.Helper()
	for w.queue.Len() > 0 {
		w.processNextPod(t.Context())
	}
}

func pod(name string, change ...func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID("uid-" + name), Generation: 1},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{
			Name:      "c",
			Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse("1")}},
		}}},
	}
	for _, c := range change {
		c(p)
	}
	return p
}

func cpu(quantity string, generation int64) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Containers[0].Resources.Requests["cpu"] = resource.MustParse(quantity)
		p.Generation = generation
	}
}

func wantVerbs(t *testing.T, api *fakeAPI, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, api.verbs); diff != "" {
		t.Errorf("calls to the API server (-want +got):\n%s", diff)
	}
}

func TestRequestOfAPod(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, nil)
	w.Enqueue(pod("web-0"), nil)
	work(t, w)

	want := &fleetv1alpha1.CapacityRequest{
		TypeMeta: metav1.TypeMeta{APIVersion: "fleet.lucy.sh/v1alpha1", Kind: "CapacityRequest"},
		ObjectMeta: metav1.ObjectMeta{
			Namespace:       "ns",
			Name:            Name("web-0", "uid-web-0"),
			Labels:          map[string]string{"fleet.lucy.sh/pod-uid": "uid-web-0"},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "web-0", UID: "uid-web-0"}},
		},
		Spec: podneeds.ProfileOfPod(pod("web-0")).RequestSpec(),
	}
	if diff := cmp.Diff(want, api.objects[want.Name]); diff != "" {
		t.Errorf("request (-want +got):\n%s", diff)
	}
}

func TestRapidRepeatedAttemptsMakeOneWrite(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, nil)
	for range 1000 {
		w.Enqueue(pod("web-0"), nil)
	}
	work(t, w)
	for range 1000 {
		if !w.Handled(pod("web-0")) {
			t.Fatal("a pod whose request is written is not handled")
		}
		w.Enqueue(pod("web-0"), nil)
	}
	work(t, w)
	wantVerbs(t, api, "create")
}

func TestTwoWritersMakeOneRequest(t *testing.T) {
	api := newFakeAPI()
	for range 2 {
		w := newTestWriter(t, api, nil)
		w.Enqueue(pod("web-0"), nil)
		work(t, w)
		if !w.Handled(pod("web-0")) {
			t.Error("the pod is not handled")
		}
	}
	wantVerbs(t, api, "create", "create", "get")
	if len(api.objects) != 1 {
		t.Errorf("got %d requests, want 1", len(api.objects))
	}
}

func TestRequestOfAnotherPodIsNotChanged(t *testing.T) {
	api := newFakeAPI()
	name := Name("web-0", "uid-web-0")
	foreign := &fleetv1alpha1.CapacityRequest{ObjectMeta: metav1.ObjectMeta{
		Name: name, Labels: map[string]string{fleetv1alpha1.LabelPodUID: "other"},
	}}
	api.objects[name] = foreign.DeepCopy()
	w := newTestWriter(t, api, nil)
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	if diff := cmp.Diff(foreign, api.objects[name]); diff != "" {
		t.Errorf("the other pod's request changed:\n%s", diff)
	}
	wantVerbs(t, api, "create", "get")
}

func TestResizedPodUpdatesItsRequest(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, nil)
	w.Enqueue(pod("web-0"), nil)
	work(t, w)

	resized := pod("web-0", cpu("3", 2))
	if w.Handled(resized) {
		t.Error("a resized pod is handled")
	}
	w.Enqueue(resized, nil)
	work(t, w)
	wantVerbs(t, api, "create", "create", "get", "update")
	got := api.objects[Name("web-0", "uid-web-0")].Spec.Resources.Requests["cpu"]
	if got.String() != "3" {
		t.Errorf("request has cpu %s, want 3", got.String())
	}

	t.Run("a pod with another change", func(t *testing.T) {
		w.Enqueue(pod("web-0", cpu("3000m", 3)), nil)
		work(t, w)
		wantVerbs(t, api, "create", "create", "get", "update", "create", "get")
	})
}

func TestDeletedRequestIsWrittenAgainAfterTheRewritePeriod(t *testing.T) {
	api := newFakeAPI()
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	w := newTestWriter(t, api, func(o *Options) {
		o.Clock = clock
		o.RewritePeriod = time.Minute
	})
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	clear(api.objects)

	clock.Step(59 * time.Second)
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	wantVerbs(t, api, "create")

	clock.Step(time.Second)
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	wantVerbs(t, api, "create", "create")
}

func TestErrors(t *testing.T) {
	terminating := apierrors.NewForbidden(resourceName, "x", errors.New("namespace is being terminated"))
	terminating.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
	invalid := apierrors.NewInvalid(schema.GroupKind{Group: fleetv1alpha1.GroupName, Kind: "CapacityRequest"}, "x", nil)
	crdMissing := apierrors.NewGenericServerResponse(http.StatusNotFound, "post", resourceName, "", "", 0, true)
	for _, c := range []struct {
		name     string
		err      error
		written  bool // after the error has ended
		tracked  int
		warnings int
	}{
		{name: "a server error is tried again", err: apierrors.NewInternalError(errors.New("etcd")), written: true, tracked: 1},
		{name: "a timeout is tried again", err: context.DeadlineExceeded, written: true, tracked: 1},
		{name: "a missing right is tried again", err: apierrors.NewForbidden(resourceName, "x", nil), written: true, tracked: 1, warnings: 1},
		{name: "a missing CRD is tried again", err: crdMissing, written: true, tracked: 1},
		{name: "a terminating namespace drops the pod", err: terminating},
		{
			name: "a missing namespace drops the pod",
			err:  apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "ns"),
		},
		{name: "an invalid request gets one event and no further try", err: invalid, tracked: 1, warnings: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			api := newFakeAPI()
			api.fail = func(call int) error {
				if call < 2 {
					return c.err
				}
				return nil
			}
			w := newTestWriter(t, api, nil)
			w.Enqueue(pod("web-0"), nil)
			w.processNextPod(t.Context())
			if c.written {
				w.processNextPod(t.Context())
				w.processNextPod(t.Context())
			}
			if got := len(api.objects) == 1; got != c.written {
				t.Errorf("written: %v, want %v", got, c.written)
			}
			if got := len(w.pods); got != c.tracked {
				t.Errorf("%d pods are remembered, want %d", got, c.tracked)
			}
			if got := len(api.warnings); got != c.warnings {
				t.Errorf("got %d events, want %d: %v", got, c.warnings, api.warnings)
			}
			if got := w.queue.NumRequeues("uid-web-0"); got != 0 {
				t.Errorf("the queue still counts %d failures", got)
			}
		})
	}
}

func TestPodThatNeedsNoNodeAnyMoreIsDropped(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) { o.Pending = func(*corev1.Pod) bool { return false } })
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	wantVerbs(t, api)
	if len(w.pods) != 0 || len(api.warnings) != 0 {
		t.Errorf("remembers %d pods and wrote %v, want nothing", len(w.pods), api.warnings)
	}
}

func TestPodForgottenDuringItsWriteStaysForgotten(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, nil)
	w.opts.Describe = func(p *corev1.Pod) podneeds.Profile { // called during the write
		w.Forget(p.UID)
		return podneeds.ProfileOfPod(p)
	}
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	if len(w.pods) != 0 {
		t.Errorf("remembers %d pods, want none", len(w.pods))
	}
}

// decide returns the decisions in order, then always the last one.
func decide(decisions ...podneeds.Decision) func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision {
	return func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision {
		d := decisions[0]
		if len(decisions) > 1 {
			decisions = decisions[1:]
		}
		return d
	}
}

func TestPodThatNoNodeHelpsGetsOneEventPerReason(t *testing.T) {
	api := newFakeAPI()
	first := podneeds.Decision{Reason: "VolumeClaimMissing", Message: "create it"}
	w := newTestWriter(t, api, func(o *Options) {
		o.Decide = decide(first, first, first, podneeds.Decision{Reason: "NodeNameSet", Message: "names a node"})
	})
	for range 100 {
		if w.Handled(pod("web-0")) {
			t.Fatal("a pod without a request is handled, though the reason may change")
		}
		w.Enqueue(pod("web-0"), nil)
		work(t, w)
	}
	want := []string{
		"web-0: VolumeClaimMissing: no new node can help the pod: create it",
		"web-0: NodeNameSet: no new node can help the pod: names a node",
	}
	if diff := cmp.Diff(want, api.warnings); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
	wantVerbs(t, api)
}

func TestReasonsOfOnePodAreBounded(t *testing.T) {
	api := newFakeAPI()
	n := 0
	w := newTestWriter(t, api, func(o *Options) {
		o.Decide = func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision {
			n++
			return podneeds.Decision{Reason: fmt.Sprint("Reason", n)}
		}
	})
	for range 100 {
		w.Enqueue(pod("web-0"), nil)
		work(t, w)
	}
	if got := len(api.warnings); got != maxWarnings {
		t.Errorf("got %d events, want %d", got, maxWarnings)
	}
}

func TestPodThatWaitsForAnotherObjectGetsNoRequest(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) { o.Decide = decide(podneeds.Decision{Silent: true, Reason: "Gated"}) })
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	wantVerbs(t, api)
	if len(api.warnings) != 0 {
		t.Errorf("got events %v, want none", api.warnings)
	}
}

func TestRecheckWritesRequestsForPodsThatCanBeHelpedNow(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) {
		o.Decide = decide(podneeds.Decision{Reason: "NoOfferingMatches"}, podneeds.Decision{Request: true})
	})
	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	wantVerbs(t, api)
	w.Recheck()
	work(t, w)
	wantVerbs(t, api, "create")
	w.Recheck()
	work(t, w)
	wantVerbs(t, api, "create")
}

func TestHangingAPIServerBlocksNoCaller(t *testing.T) {
	api := newFakeAPI()
	api.hang = make(chan struct{})
	w := newTestWriter(t, api, func(o *Options) { o.Timeout = time.Hour; o.DrainTimeout = time.Nanosecond })
	ctx, stop := context.WithCancel(t.Context())
	finished := make(chan struct{})
	go func() { defer close(finished); w.Run(ctx) }()
	for i := range 10_000 { // would block if one of them waited for the API server
		p := pod(fmt.Sprint("web-", i))
		w.Enqueue(p, nil)
		w.Handled(p)
		if i%2 == 0 {
			w.Forget(p.UID)
		}
	}
	if len(w.pods) != 5000 {
		t.Errorf("remembers %d pods, want the 5000 that are pending", len(w.pods))
	}
	stop()
	<-finished // because of the timeout, as the calls hang
}

func TestStopWritesQueuedRequests(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, func(o *Options) { o.Workers = 4; o.DrainTimeout = time.Hour })
	for i := range 100 {
		w.Enqueue(pod(fmt.Sprint("web-", i)), nil)
	}
	ctx, stop := context.WithCancel(t.Context())
	stop()
	w.Run(ctx)
	if len(api.objects) != 100 {
		t.Errorf("got %d requests, want all 100", len(api.objects))
	}
}

func TestRateLimitIsKept(t *testing.T) {
	api := newFakeAPI()
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	w := newTestWriter(t, api, func(o *Options) {
		o.Clock = clock
		o.QPS = 1
		o.Burst = 2
	})
	for i := range 3 {
		w.Enqueue(pod(fmt.Sprint("web-", i)), nil)
	}
	w.processNextPod(t.Context())
	w.processNextPod(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w.processNextPod(ctx) // would have to wait for a second
	if len(api.objects) != 2 {
		t.Errorf("got %d requests in no time, want the burst of 2", len(api.objects))
	}
}

func TestWritesYieldToTheScheduler(t *testing.T) {
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	w := newTestWriter(t, newFakeAPI(), func(o *Options) {
		o.Clock = clock
		o.QPS = 40
		o.Burst = 8
		o.Yield = 100 * time.Millisecond
	})
	delays := func(writes int) (delays []time.Duration) {
		for range writes {
			delays = append(delays, w.reserveWrite(clock.Now(), false).Round(time.Millisecond))
		}
		return delays
	}
	const ms = time.Millisecond
	w.Handled(pod("a"))
	if diff := cmp.Diff([]time.Duration{0, 250 * ms, 500 * ms, 750 * ms}, delays(4)); diff != "" {
		t.Errorf("while pods are tried, writes wait for a tenth of 40/s, without burst (-want +got):\n%s", diff)
	}
	clock.Step(99 * ms)
	if diff := cmp.Diff([]time.Duration{901 * ms}, delays(1)); diff != "" {
		t.Errorf("the scheduler is still active (-want +got):\n%s", diff)
	}
	if delay := w.reserveWrite(clock.Now(), true); delay != 0 {
		t.Errorf("the first pod of a controller waits for %s", delay)
	}
	clock.Step(ms)
	if diff := cmp.Diff([]time.Duration{0, 0, 0, 0, 0, 0, 25 * ms, 50 * ms}, delays(8)); diff != "" {
		t.Errorf("afterwards the burst is there and the rate is whole: 8 - 6 + 4 tokens (-want +got):\n%s", diff)
	}
}

// If a ResourceQuota does not allow the requests of a namespace, each pod gets one event, and there is one attempt per BackoffMax. The
// requests are written as soon as the quota allows them. Pods with a request are not affected.
func TestQuotaThatIsExceeded(t *testing.T) {
	const pods = 5
	api := newFakeAPI()
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	full := true
	refusal := apierrors.NewForbidden(resourceName, "x", errors.New("exceeded quota: capacity, limited: 1"))
	api.fail = func(call int) error {
		if full && api.verbs[call] == "create" {
			return refusal
		}
		return nil
	}
	w := newTestWriter(t, api, func(o *Options) {
		o.Clock = clock
		o.BackoffMax = time.Minute
	})
	api.objects[Name("has-one", "uid-has-one")] = RequestFor(pod("has-one"), podneeds.ProfileOfPod(pod("has-one")))
	w.Enqueue(pod("has-one"), nil)
	for i := range pods {
		w.Enqueue(pod(fmt.Sprint("web-", i)), nil)
	}
	work(t, w)
	if len(api.warnings) != pods {
		t.Errorf("%d events, want one for each of the %d pods without a request: %q", len(api.warnings), pods, api.warnings)
	}
	if want := "web-0: CapacityRequestOverQuota: " + refusal.Error(); !slices.Contains(api.warnings, want) {
		t.Errorf("events are %q, want %q among them", api.warnings, want)
	}

	// later advances the clock and handles the pods that are due. The queue adds them in another goroutine.
	later := func(d time.Duration) {
		t.Helper()
		clock.Step(d)
		for range pods {
			w.processNextPod(t.Context())
		}
	}
	api.verbs = nil
	later(time.Minute)
	wantVerbs(t, api, "create", "get")
	if len(api.warnings) != pods {
		t.Errorf("a pod was warned again: %q", api.warnings)
	}

	full = false
	later(time.Minute)
	if len(api.objects) != pods+1 {
		t.Errorf("there are %d requests after the quota was raised, want %d", len(api.objects), pods+1)
	}
}

// The roll-up counts all pods of a ReplicaSet or Job after the first request, so that is written first.
func TestTheFirstPodOfAControllerComesFirst(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, nil)
	ownedBy := func(owner string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", UID: types.UID(owner), Controller: new(true)}}
		}
	}
	for i := range 100 {
		w.Enqueue(pod(fmt.Sprint("a-", i), ownedBy("a")), nil)
	}
	w.Enqueue(pod("b-0", ownedBy("b")), nil)
	w.processNextPod(t.Context())
	w.processNextPod(t.Context())
	if len(api.objects) != 2 || api.objects[Name("b-0", "uid-b-0")] == nil {
		t.Errorf("the first two requests are %v, want one of each ReplicaSet", slices.Collect(maps.Keys(api.objects)))
	}
	for i := range 100 {
		w.Forget(types.UID(fmt.Sprint("uid-a-", i)))
	}
	w.Forget("uid-b-0")
	if len(w.podsPerController) > 0 {
		t.Errorf("left over: %v", w.podsPerController)
	}
}

// Many Jobs with one pod each do not delay the other pods of a ReplicaSet for long.
func TestPodsOfNewControllersDoNotStarveOthers(t *testing.T) {
	api := newFakeAPI()
	w := newTestWriter(t, api, nil)
	for i := range 2 {
		w.Enqueue(pod(fmt.Sprint("a-", i), func(p *corev1.Pod) {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", UID: "a", Controller: new(true)}}
		}), nil)
	}
	for i := range 20 {
		w.Enqueue(pod(fmt.Sprint("bare-", i)), nil)
	}
	for range 5 {
		w.processNextPod(t.Context())
	}
	if api.objects[Name("a-1", "uid-a-1")] == nil {
		t.Errorf("the first five requests are %v, want that of a-1 among them", slices.Collect(maps.Keys(api.objects)))
	}
}
