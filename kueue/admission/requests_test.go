package admission

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
)

// requestRig is the controller with the real ProvisioningRequest class, for objects in memory. A test may replace the clients of the class.
type requestRig struct {
	*provisioning.Class
	controller *Controller
}

func requestScheme(t *testing.T) *runtime.Scheme {
	t.Helper()
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(clientgoscheme.AddToScheme, kueue.AddToScheme, fleetv1alpha1.AddToScheme, autoscalingv1.AddToScheme)
	if err := builder.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	return scheme
}

// newRequestRig returns a rig whose clock is one minute after now.
func newRequestRig(t *testing.T, objects ...client.Object) *requestRig {
	t.Helper()
	c := fake.NewClientBuilder().WithScheme(requestScheme(t)).WithObjects(objects...).
		WithStatusSubresource(&autoscalingv1.ProvisioningRequest{}, &fleetv1alpha1.CapacityRequest{}, &kueue.Workload{}, &kueue.AdmissionCheck{}).Build()
	r := &requestRig{Class: &provisioning.Class{
		Client: c, Live: c, Defaults: provisioning.Terms{ProvisionTimeout: 15 * time.Minute, BookingTTL: 10 * time.Minute},
		Clock: clocktesting.NewFakePassiveClock(now.Add(time.Minute)), Recorder: &events.FakeRecorder{},
	}}
	r.controller = newTestController(t, c, r.Clock)
	r.controller.cluster.Devices = booking.DevicesOf(c)
	r.controller.class = r.Class
	return r
}

func (r *requestRig) reconcile(t *testing.T) (ctrl.Result, error) {
	r.controller.client = r.Client
	return r.controller.Reconcile(t.Context(), ctrl.Request{})
}

func (r *requestRig) pass(t *testing.T) ctrl.Result {
	t.Helper()
	result, err := r.reconcile(t)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func (r *requestRig) condition(t *testing.T, pr *autoscalingv1.ProvisioningRequest, kind string) metav1.Condition {
	t.Helper()
	if err := r.Client.Get(t.Context(), client.ObjectKeyFromObject(pr), pr); err != nil {
		t.Fatal(err)
	}
	if c := meta.FindStatusCondition(pr.Status.Conditions, kind); c != nil {
		return *c
	}
	return metav1.Condition{}
}

func (r *requestRig) acknowledge(t *testing.T) []fleetv1alpha1.CapacityRequest {
	t.Helper()
	var list fleetv1alpha1.CapacityRequestList
	if err := r.Client.List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		list.Items[i].Status.Phase = fleetv1alpha1.CapacityRequestAcknowledged
		if err := r.Client.Status().Update(t.Context(), &list.Items[i]); err != nil {
			t.Fatal(err)
		}
	}
	return list.Items
}

// provisioningRequest returns a ProvisioningRequest of our class with pod sets of these sizes. It was created at now.
func provisioningRequest(name string, counts ...int32) *autoscalingv1.ProvisioningRequest {
	pr := &autoscalingv1.ProvisioningRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID("uid-" + name), CreationTimestamp: metav1.NewTime(now)},
		Spec:       autoscalingv1.ProvisioningRequestSpec{ProvisioningClassName: booking.ClassName},
	}
	for _, n := range counts {
		pr.Spec.PodSets = append(pr.Spec.PodSets, autoscalingv1.PodSet{Count: n, PodTemplateRef: autoscalingv1.Reference{Name: "t"}})
	}
	return pr
}

func gpuPod(gpus string) *builders.PodBuilder {
	return builders.Pod("ns", "p").Requests("nvidia.com/gpu", gpus)
}

func podTemplate(spec corev1.PodSpec) *corev1.PodTemplate {
	return &corev1.PodTemplate{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "t"}, Template: corev1.PodTemplateSpec{Spec: spec},
	}
}

func TestGatedPodConsumesItsBooking(t *testing.T) {
	pr := provisioningRequest("pr", 1)
	pod := builders.Pod("ns", "gated").Requests("cpu", "1").Node("n1").Obj()
	pod.CreationTimestamp = metav1.Time{Time: now.Add(-time.Minute)} // gated until Kueue admitted it
	pod.Annotations = map[string]string{autoscalingv1.ProvisioningRequestPodAnnotationKey: "pr"}
	pod.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Time{Time: now.Add(time.Minute)},
	}}
	r := newRequestRig(t, pr, podTemplate(pod.Spec))
	r.pass(t)
	r.condition(t, pr, autoscalingv1.Provisioned)
	pr.Status.Conditions = []metav1.Condition{{Type: autoscalingv1.Provisioned, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(now)}}
	if err := errors.Join(r.Client.Status().Update(t.Context(), pr), r.Client.Create(t.Context(), pod)); err != nil {
		t.Fatal(err)
	}
	r.pass(t)
	if requests := r.acknowledge(t); len(requests) != 1 || requests[0].OwnerReferences[0].Name != pod.Name {
		t.Errorf("the pod that consumes the booking is not seen: the booking keeps asking for a second node until it expires")
	}
}

func TestAPodTakesOverOneRequestThoughTheCacheIsBehind(t *testing.T) {
	pr := provisioningRequest("train", 3)
	r := newRequestRig(t, pr, podTemplate(gpuPod("8").Obj().Spec))
	live := r.Client
	var seen *fleetv1alpha1.CapacityRequestList
	r.freezeRequests(&seen)
	r.pass(t)
	seen = &fleetv1alpha1.CapacityRequestList{Items: r.acknowledge(t)}
	for _, name := range []string{"c", "b", "a"} { // each is the first by name
		pod := builders.Pod("ns", name).Requests("nvidia.com/gpu", "8").Annotation(autoscalingv1.ProvisioningRequestPodAnnotationKey, "train").Obj()
		pod.CreationTimestamp = metav1.Time{Time: now.Add(time.Minute)}
		if err := r.Client.Create(t.Context(), pod); err != nil {
			t.Fatal(err)
		}
		r.pass(t)
	}
	var list fleetv1alpha1.CapacityRequestList
	if err := live.List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	var owners []string
	for i := range list.Items {
		owners = append(owners, list.Items[i].OwnerReferences[0].Name)
	}
	slices.Sort(owners)
	if !slices.Equal(owners, []string{"a", "b", "c"}) {
		t.Errorf("the requests belong to %v, want one for each pod", owners)
	}
}

// Users choose the number of a Job's pods, so memory use must be limited.
func TestTooManyPodsFail(t *testing.T) {
	for _, c := range []struct {
		counts []int32
		failed string
	}{
		{[]int32{booking.MaxPods, 1}, "spec.podSets: 100001 pods"},
		{[]int32{1}, ""},
	} {
		pr := provisioningRequest("train", c.counts...)
		r := newRequestRig(t, pr, podTemplate(gpuPod("8").Obj().Spec))
		r.pass(t)
		if got := r.condition(t, pr, autoscalingv1.Failed).Message; !strings.HasPrefix(got, c.failed) || (got == "") != (c.failed == "") {
			t.Errorf("%v pods fail with %q, want %q", c.counts, got, c.failed)
		}
		want := 0
		if c.failed == "" {
			want = 1
		}
		if got := len(r.acknowledge(t)); got != want {
			t.Errorf("%v pods: %d requests, want %d", c.counts, got, want)
		}
	}
}

// A request without capacity fails without any event.
func TestRequeueForDeadlines(t *testing.T) {
	soon := provisioningRequest("soon", 1)
	soon.Spec.Parameters = map[string]autoscalingv1.Parameter{provisioning.ParameterValidUntil: "70"}
	r := newRequestRig(t, provisioningRequest("late", 1), soon, podTemplate(gpuPod("8").Obj().Spec))
	if got := r.pass(t).RequeueAfter; got != 10*time.Second {
		t.Errorf("the pass comes again after %s, want the 10 s that one request has left", got)
	}
	if err := r.Client.Delete(t.Context(), soon); err != nil {
		t.Fatal(err)
	}
	if got := r.pass(t).RequeueAfter; got != booking.ResyncPeriod {
		t.Errorf("the pass comes again after %s, want %s", got, booking.ResyncPeriod)
	}
}

// A CapacityRequest that a quota rejects must not delay the deadlines of others.
func TestErrorsDoNotDelayDeadlines(t *testing.T) {
	var pause time.Duration
	for limiter := booking.OnePass().RateLimiter; pause < booking.ResyncPeriod; {
		next := limiter.When(ctrl.Request{})
		if next <= pause || next > booking.ResyncPeriod {
			t.Fatalf("after a pause of %s the next is %s, want a longer one of at most %s", pause, next, booking.ResyncPeriod)
		}
		pause = next
	}
}

// A booking whose CapacityRequests a quota rejects takes no room from the next one.
func TestARejectedBookingTakesNoRoom(t *testing.T) {
	first := provisioningRequest("first", 1)
	second := provisioningRequest("second", 1)
	second.CreationTimestamp = metav1.Time{Time: now.Add(time.Second)}
	node := builders.Node("n1").Machine("n1").Allocatable("cpu", "64", "nvidia.com/gpu", "8").Ready().Obj()
	r := newRequestRig(t, first, second, podTemplate(gpuPod("8").Obj().Spec), node)
	r.Client = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if strings.Contains(o.GetName(), "first") {
				return errors.New("exceeded quota")
			}
			return c.Create(ctx, o, opts...)
		},
	})
	for range 2 {
		if _, err := r.reconcile(t); err == nil {
			t.Error("the refusal is not reported")
		}
		r.acknowledge(t)
	}
	if c := r.condition(t, second, autoscalingv1.Provisioned); c.Status != metav1.ConditionTrue {
		t.Errorf("the next booking is not Provisioned: %s", c.Message)
	}
}

// gpuClass, claimTemplate and gpuSlice return what a driver and its users create: a class of devices for nvidia.com/gpu, a
// claim for this many of them, and the devices of a node.
func gpuClass() *resourcev1.DeviceClass {
	return &resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: "gpu"}, Spec: resourcev1.DeviceClassSpec{
		ExtendedResourceName: new("nvidia.com/gpu"),
		Selectors:            []resourcev1.DeviceSelector{{CEL: &resourcev1.CELDeviceSelector{Expression: `device.driver == "gpu.example.com"`}}},
	}}
}

func claimTemplate(count int64) *resourcev1.ResourceClaimTemplate {
	t := &resourcev1.ResourceClaimTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "gpus"}}
	t.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{
		Name: "gpu", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: "gpu", Count: count},
	}}
	return t
}

func gpuSlice(node string, count int) *resourcev1.ResourceSlice {
	devices := make([]resourcev1.Device, count)
	for i := range devices {
		devices[i].Name = "gpu-" + strconv.Itoa(i)
	}
	return &resourcev1.ResourceSlice{ObjectMeta: metav1.ObjectMeta{Name: node}, Spec: resourcev1.ResourceSliceSpec{
		Driver: "gpu.example.com", NodeName: &node, Pool: resourcev1.ResourcePool{Name: node, ResourceSliceCount: 1},
		Devices: devices,
	}}
}

// Pods with a ResourceClaimTemplate need nodes with its devices.
func TestDevicesOfClaimTemplatesAreBooked(t *testing.T) {
	pod := builders.Pod("ns", "p").Requests("cpu", "1").Obj()
	pod.Spec.ResourceClaims = []corev1.PodResourceClaim{
		{Name: "gpu", ResourceClaimTemplateName: new("gpus")}, {Name: "shared", ResourceClaimName: new("of-all-pods")},
	}
	node := func(name string) client.Object {
		return builders.Node(name).Machine(name).Allocatable("cpu", "64").Ready().Obj()
	}
	pr := provisioningRequest("train", 2)
	r := newRequestRig(t, pr, podTemplate(pod.Spec), gpuClass(), claimTemplate(4), node("cpu"), node("gpu"), gpuSlice("gpu", 4))
	r.pass(t)
	requests := r.acknowledge(t)
	if len(requests) != 2 {
		t.Fatalf("%d requests for two pods", len(requests))
	}
	for _, cr := range requests {
		if got := cr.Spec.Resources.Requests["nvidia.com/gpu"]; got.String() != "4" {
			t.Errorf("request %s asks for %s GPUs, want 4", cr.Name, got.String())
		}
	}
	r.pass(t)
	if got := r.condition(t, pr, autoscalingv1.Provisioned).Message; got != "Ready nodes have room for 1 of 2 pods" {
		t.Errorf("with one node of 4 GPUs: %q", got)
	}
	for _, o := range []client.Object{node("more"), gpuSlice("more", 4)} {
		if err := r.Client.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	r.pass(t)
	status := r.condition(t, pr, autoscalingv1.Provisioned).Status
	if nodes := pr.Status.ProvisioningClassDetails[provisioning.DetailNodes]; status != metav1.ConditionTrue || nodes != "gpu,more" {
		t.Errorf("with two: %s on %s", status, nodes)
	}
}

// Without known offerings, alternatives are selected by the devices of existing nodes.
func TestAlternativesFollowTheNodesThatExist(t *testing.T) {
	none := gpuClass()
	none.Name = "none"
	none.Spec.ExtendedResourceName = nil
	none.Spec.Selectors[0].CEL.Expression = "false"
	template := claimTemplate(1)
	template.Spec.Spec.Devices.Requests = []resourcev1.DeviceRequest{{Name: "any", FirstAvailable: []resourcev1.DeviceSubRequest{
		{Name: "none", DeviceClassName: "none", Count: 1}, {Name: "gpu", DeviceClassName: "gpu", Count: 2},
	}}}
	pod := builders.Pod("ns", "p").Requests("cpu", "1").Obj()
	pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "any", ResourceClaimTemplateName: new("gpus")}}
	r := newRequestRig(t, provisioningRequest("train", 1), podTemplate(pod.Spec), none, gpuClass(), template, gpuSlice("n1", 4))
	r.pass(t)
	for _, cr := range r.acknowledge(t) {
		if got := cr.Spec.Resources.Requests["nvidia.com/gpu"]; got.String() != "2" {
			t.Errorf("the request asks for %v, want 2 GPUs", cr.Spec.Resources.Requests)
		}
	}
}

// A member that no longer decides removes its state, and shows no bookings.
func TestResetRemovesBookings(t *testing.T) {
	r := newRequestRig(t, provisioningRequest("train", 1), podTemplate(gpuPod("8").Obj().Spec))
	registry := prometheus.NewRegistry()
	if err := provisioning.RegisterMetrics(registry); err != nil {
		t.Fatal(err)
	}
	shown := func() (sum float64) {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			sum += family.GetMetric()[0].GetGauge().GetValue()
		}
		return sum
	}
	r.pass(t)
	r.pass(t)
	if n := shown(); n != 2 {
		t.Errorf("the gauges add up to %v, want one booking and one pod", n)
	}
	r.controller.reset()
	if n := shown(); n != 0 {
		t.Errorf("another member decides, but the gauges add up to %v", n)
	}
}

// The check and the class do not reserve one node twice, and a dispatcher gets the room of neither.
func TestRoomReservedByTheAdmissionCheckIsNotBooked(t *testing.T) {
	wl := reservedFor("w", 1, 0)
	r := newRequestRig(t, append(theCheck(defaultSpec, 0), wl, h100("n1"), podTemplate(gpuPod("8").Obj().Spec))...)
	expectFree := func(want int32) {
		t.Helper()
		_, free, err := r.controller.freeRoom(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := free.Fit(nodefit.PodSet{Count: 9, Profile: podneeds.ProfileOfPod(gpuPod("8").Obj())}).Placed; got != want {
			t.Errorf("%d nodes are free, want %d", got, want)
		}
	}
	expectFree(1)
	r.pass(t)
	expectFree(0)

	pr := provisioningRequest("train", 1)
	r.add(t, pr)
	r.pass(t)
	r.acknowledge(t)
	r.pass(t)
	if got := r.condition(t, pr, autoscalingv1.Provisioned).Message; got != "Ready nodes have room for 0 of 1 pod" {
		t.Errorf("while the check has promised the node: %q", got)
	}
	if err := r.Client.Delete(t.Context(), wl); err != nil {
		t.Fatal(err)
	}
	r.expectProvisioned(t, pr, metav1.ConditionTrue)
	expectFree(0)
}

func TestABookingThatLosesItsNodeGetsNoneThatTheCheckHasReserved(t *testing.T) {
	for _, reserved := range []bool{false, true} {
		pr := provisioningRequest("train", 1)
		r := newRequestRig(t, append(theCheck(defaultSpec, 0), pr, h100("n1"), podTemplate(gpuPod("8").Obj().Spec))...)
		r.pass(t)
		r.acknowledge(t)
		r.expectProvisioned(t, pr, metav1.ConditionTrue)
		r.add(t, h100("n2"))
		if reserved {
			r.add(t, reservedFor("w", 1, 0))
			r.pass(t)
		}
		if err := r.Client.Delete(t.Context(), h100("n1")); err != nil {
			t.Fatal(err)
		}
		r.pass(t)
		if revoked := r.condition(t, pr, autoscalingv1.CapacityRevoked).Status == metav1.ConditionTrue; revoked != reserved {
			t.Errorf("the other node is promised: %t, and the conditions are %v", reserved, pr.Status.Conditions)
		}
	}
}

func TestAWorkloadKeepsItsBookingWhileItsNodeIsReplaced(t *testing.T) {
	r, pr, _ := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
	r.add(t, h100("outdated"))
	r.pass(t)
	r.acknowledge(t)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)
	if err := r.Client.Delete(t.Context(), h100("outdated")); err != nil {
		t.Fatal(err)
	}
	r.pass(t)
	r.pass(t)
	if revoked := r.condition(t, pr, autoscalingv1.CapacityRevoked); revoked.Status == metav1.ConditionTrue {
		t.Errorf("the booking is revoked, so Kueue deactivates the workload: %s", revoked.Message)
	}
	if requests := len(r.acknowledge(t)); requests != 1 {
		t.Errorf("%d CapacityRequests ask for the next node, want 1", requests)
	}
}

func TestEventsAreSelectedForTheClassOnlyWhileARequestIsOpen(t *testing.T) {
	other := provisioningRequest("other", 1)
	other.Spec.ProvisioningClassName = "another"
	r := newRequestRig(t, other, podTemplate(gpuPod("8").Obj().Spec))
	expectBusy := func(when string, want bool) {
		t.Helper()
		r.pass(t)
		if got := r.controller.triggers.classIsBusy(nil); got != want {
			t.Errorf("%s: events are selected: %t", when, got)
		}
	}
	expectBusy("with a request of another class", false)
	r.add(t, provisioningRequest("train", 1))
	expectBusy("while a request waits", true)
	r.Clock.(*clocktesting.FakePassiveClock).SetTime(now.Add(time.Hour))
	r.pass(t)
	expectBusy("after it has failed", false)
}

// freezeRequests makes the cache show a list of CapacityRequests, once that is set.
func (r *requestRig) freezeRequests(seen **fleetv1alpha1.CapacityRequestList) {
	r.Client = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, opts ...client.CreateOption) error {
			object.SetUID(types.UID(object.GetName()))
			return c.Create(ctx, object, opts...)
		},
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if requests, is := list.(*fleetv1alpha1.CapacityRequestList); is && *seen != nil {
				(*seen).DeepCopyInto(requests)
				return nil
			}
			return c.List(ctx, list, opts...)
		},
	})
}

func TestWithdrawnRequestsBookNothingThoughTheCacheIsBehind(t *testing.T) {
	r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
	var seen *fleetv1alpha1.CapacityRequestList
	r.freezeRequests(&seen)
	r.pass(t)
	seen = &fleetv1alpha1.CapacityRequestList{Items: r.acknowledge(t)}
	r.setActive(t, wl, false)
	r.pass(t)
	r.setActive(t, wl, true)
	r.addNodes(t, "r1", 0, 1)
	r.pass(t)
	if got := r.condition(t, pr, autoscalingv1.Provisioned); got.Status != metav1.ConditionFalse {
		t.Errorf("the request is %v without any CapacityRequest", got)
	}
}
