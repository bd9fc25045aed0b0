package bindings

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/cache"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/drover-sh/drover/internal/bindings/ledger"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// rig is a webhook whose cache and API server can differ. All pods are for the node "a".
type rig struct {
	*testing.T
	*webhook
	live  *fake.Clientset
	clock *clocktesting.FakeClock
}

func newRig(t *testing.T, cached, live []runtime.Object) *rig {
	r := &rig{T: t, live: fake.NewClientset(live...), clock: clocktesting.NewFakeClock(time.Unix(1e9, 0))}
	r.live.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) { // the fake ignores field selectors
		bound := &corev1.PodList{}
		for _, o := range live {
			if pod, ok := o.(*corev1.Pod); ok && pod.Spec.NodeName != "" {
				bound.Items = append(bound.Items, *pod)
			}
		}
		return true, bound, nil
	})
	pods := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	nodes := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	r.webhook = &webhook{path: "/secret", arbiter: newArbiter(corelisters.NewPodLister(pods), corelisters.NewNodeLister(nodes), r.live.CoreV1(), r.clock)}
	for _, o := range cached {
		store := nodes
		if _, ok := o.(*corev1.Pod); ok {
			store = pods
			r.arbiter.podHandler().OnAdd(o, false)
		}
		if err := store.Add(o); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func objects(o ...runtime.Object) []runtime.Object { return o }

func nodeOf(cpu string) *corev1.Node {
	return builders.Node("a").Allocatable("cpu", cpu, "pods", "110").Obj()
}

func podOf(name, cpu string) *builders.PodBuilder {
	return builders.Pod("ns", name).UID(name).Requests("cpu", cpu)
}

func bindingFor(pod *corev1.Pod) *corev1.Binding {
	return &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}, Target: corev1.ObjectReference{Name: "a"}}
}

func (r *rig) post(path string, review any) *httptest.ResponseRecorder {
	body, err := json.Marshal(review)
	if err != nil {
		r.Error(err)
	}
	response := httptest.NewRecorder()
	r.ServeHTTP(response, httptest.NewRequestWithContext(r.Context(), http.MethodPost, path, bytes.NewReader(body)))
	return response
}

func reviewOf(pod *corev1.Pod, dryRun bool) admissionv1.AdmissionReview {
	return admissionv1.AdmissionReview{Request: &admissionv1.AdmissionRequest{
		UID: "call", Namespace: pod.Namespace, DryRun: &dryRun, Object: runtime.RawExtension{Object: bindingFor(pod)},
	}}
}

func (r *rig) allows(review admissionv1.AdmissionReview) bool {
	if err := json.NewDecoder(r.post("/secret", review).Body).Decode(&review); err != nil || review.Response.UID != "call" {
		r.Errorf("got the response %v and %v", review.Response, err)
		return false
	}
	return review.Response.Allowed
}

func (r *rig) expect(pod *corev1.Pod, want bool) {
	r.Helper()
	if got := r.allows(reviewOf(pod, false)); got != want {
		r.Errorf("the binding of %s is allowed: %t, want %t", pod.Name, got, want)
	}
}

func TestTheAPIServerDecidesIfTheCacheLags(t *testing.T) {
	p := podOf("p", "2").Obj()
	running := podOf("running", "3").Node("a").Obj()
	for name, test := range map[string]struct {
		cached, live []runtime.Object
		allowed      bool
	}{
		"a full node":               {objects(nodeOf("4"), running, p), objects(nodeOf("4"), running, p), false},
		"a pod that has ended":      {objects(nodeOf("4"), running, p), objects(nodeOf("4"), p), true},
		"a node that has grown":     {objects(nodeOf("4"), running, p), objects(nodeOf("8"), running, p), true},
		"a new node with room":      {objects(p), objects(nodeOf("4"), p), true},
		"a new node that is full":   {objects(p), objects(nodeOf("4"), running, p), false},
		"a node that is not there":  {objects(p), objects(p), true},
		"a new pod":                 {objects(nodeOf("4"), running), objects(nodeOf("4"), running, p), false},
		"a pod that has lost gates": {objects(nodeOf("4"), running, podOf("p", "2").Gate("g").Obj()), objects(nodeOf("4"), running, p), false},
		"a smaller namesake":        {objects(nodeOf("4"), running, podOf("p", "1").UID("old").Obj()), objects(nodeOf("4"), running, p), false},
		"a larger namesake":         {objects(nodeOf("4"), podOf("p", "9").UID("old").Obj()), objects(nodeOf("4"), p), true},
	} {
		t.Run(name, func(t *testing.T) { newRig(t, test.cached, test.live).expect(p, test.allowed) })
	}
}

func TestABindingThatFitsNeedsNoRequest(t *testing.T) {
	p := podOf("p", "2").Obj()
	r := newRig(t, objects(nodeOf("4"), p), nil)
	r.expect(p, true)
	if sent := r.live.Actions(); len(sent) > 0 {
		t.Errorf("sent %v", sent)
	}
}

func TestConcurrentBindingsGetEachPlaceOnce(t *testing.T) {
	all := objects(nodeOf("8"))
	for i := range 40 {
		all = append(all, podOf(fmt.Sprint(i), "1").Obj())
	}
	r := newRig(t, all, all)
	var allowed atomic.Int32
	var calls sync.WaitGroup
	for _, pod := range all[1:] {
		calls.Go(func() {
			if r.allows(reviewOf(pod.(*corev1.Pod), false)) {
				allowed.Add(1)
			}
		})
	}
	calls.Wait()
	if allowed.Load() != 8 {
		t.Errorf("allowed %d bindings, want 8", allowed.Load())
	}
}

func TestOnlyABindingThatMayBeStoredTakesRoom(t *testing.T) {
	first := podOf("first", "3").Obj()
	second := podOf("second", "3").Obj()
	gated := podOf("gated", "3").Gate("g").Obj()
	deleted := podOf("deleted", "3").Terminating(time.Unix(1e9, 0)).Obj()
	for name, test := range map[string]struct {
		play  func(*rig)
		taken bool
	}{
		"a binding":          {func(r *rig) { r.expect(first, true) }, true},
		"a repeated binding": {func(r *rig) { r.expect(first, true); r.expect(first, true) }, true},
		"a dry run":          {func(r *rig) { r.allows(reviewOf(first, true)) }, false},
		"a failed binding":   {func(r *rig) { r.expect(first, true); r.clock.Step(ledger.CommitTime) }, false},
		"a pod with a gate":  {func(r *rig) { r.expect(gated, true) }, false},
		"a stopping pod":     {func(r *rig) { r.expect(deleted, true) }, false},
		"an unknown pod":     {func(r *rig) { r.expect(podOf("unknown", "3").Obj(), true) }, false},
		"a wrong path":       {func(r *rig) { r.post("/", reviewOf(first, false)) }, false},
		"a pod that is deleted afterwards": {func(r *rig) {
			r.expect(first, true)
			r.arbiter.podHandler().OnDelete(cache.DeletedFinalStateUnknown{Obj: first})
		}, false},
		"a pod that is replaced afterwards": {func(r *rig) {
			r.expect(first, true)
			r.arbiter.podHandler().OnUpdate(first, podOf("first", "3").UID("new").Obj())
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			all := objects(nodeOf("4"), first, second, gated, deleted)
			r := newRig(t, all, all)
			test.play(r)
			r.expect(second, !test.taken)
		})
	}
}

func TestARefusalThatCannotBeConfirmedIsNone(t *testing.T) {
	p := podOf("p", "2").Obj()
	all := objects(nodeOf("4"), podOf("running", "3").Node("a").Obj(), p)
	r := newRig(t, all, all)
	r.live.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, errors.New("overloaded") })
	r.expect(p, true)
}

func TestAnInvalidReviewGetsAnError(t *testing.T) {
	r := newRig(t, nil, nil)
	for _, review := range []any{"text", admissionv1.AdmissionReview{}, admissionv1.AdmissionReview{Request: &admissionv1.AdmissionRequest{}}} {
		if got := r.post("/secret", review).Code; got != http.StatusBadRequest {
			t.Errorf("%v: got the status %d", review, got)
		}
	}
}

func TestTheSchedulersClientSharesTheLedgerWithTheWebhook(t *testing.T) {
	theirs := podOf("theirs", "2").Obj()
	large := podOf("large", "3").Obj()
	small := podOf("small", "2").Obj()
	late := podOf("late", "1").Obj()
	all := objects(nodeOf("4"), theirs, large, small, late)
	r := newRig(t, all, all)
	sent := make(chan string, len(all))
	apiServer := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) { sent <- req.URL.String() }))
	defer apiServer.Close()
	client := kubernetes.NewForConfigOrDie(&rest.Config{Host: apiServer.URL, ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeProtobuf}})
	if err := checkOwnBindings(client, r.arbiter); err != nil {
		t.Fatal(err)
	}
	bind := func(pod *corev1.Pod) error {
		return client.CoreV1().Pods("ns").Bind(t.Context(), bindingFor(pod), metav1.CreateOptions{})
	}

	r.expect(theirs, true)
	if err := bind(large); !apierrors.IsForbidden(err) || err.Error() != "other pods have taken the free capacity on node a: Insufficient cpu" {
		t.Errorf("binding the large pod: %v, want a refusal", err)
	}
	if err := bind(small); err != nil {
		t.Fatal(err)
	}
	if got := <-sent; !strings.HasSuffix(got, "/pods/small/binding?fieldManager="+checkedBy) {
		t.Errorf("the first request is %s", got)
	}
	r.expect(late, false)
}

func TestInvalidFlagsAreNamed(t *testing.T) {
	t.Setenv("POD_NAME", "")
	for want, o := range map[string]Options{
		`--binding-webhook-service "a/b": needs`:             {service: "a/b"},
		`--binding-webhook-bind-address "here": must be`:     {certDir: "d", bindAddress: "here"},
		`--binding-webhook-bind-address "h:99999": must be`:  {certDir: "d", bindAddress: "h:99999"},
		`--binding-webhook-bind-address ":1": must have`:     {certDir: "d", bindAddress: ":1"},
		`--binding-webhook-bind-address "[::]:1": must have`: {certDir: "d", bindAddress: "[::]:1"},
		`--binding-webhook-service "b": must be`:             {certDir: "d", bindAddress: ":1", service: "b"},
		"POD_NAME: required":                                 {certDir: "d", bindAddress: ":1", service: "a/b"},
	} {
		if err := o.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", o, err, want)
		}
	}
}
