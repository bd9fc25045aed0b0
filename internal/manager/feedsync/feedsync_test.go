package feedsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/plan"
)

// eventLog keeps events as "object type reason: note".
type eventLog []string

func (l *eventLog) Eventf(regarding, _ runtime.Object, kind, reason, _, note string, args ...any) {
	*l = append(*l, fmt.Sprintf("%s %s %s: %s", regarding.(client.Object).GetName(), kind, reason, fmt.Sprintf(note, args...)))
}

// When a need becomes short, or is no longer short, its oldest request gets one event, at most one per minute. While the need stays short,
// the event is repeated before it expires, and when the request was deleted.
func TestAChangedVerdictGetsOneEvent(t *testing.T) {
	request := func(name string, cpu string, age time.Duration) *fleetv1alpha1.CapacityRequest {
		cr := builders.CapacityRequest("default", name).Requests("cpu", cpu).Obj()
		cr.CreationTimestamp = metav1.NewTime(time.Unix(1_000_000, 0).Add(-age))
		return cr
	}
	older := request("older", "3", time.Hour)
	younger := request("younger", "3", time.Minute)
	pod := builders.Pod("default", "web-0").Unschedulable("0/3 nodes are available: 3 Insufficient cpu.").Obj()
	older.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}}
	id := podneeds.ProfileOfRequest(&older.Spec).ID()
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithObjects(pod, younger, older, request("another", "5", 2*time.Hour)).Build()
	clk := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	var events eventLog
	needs := map[string]string{"older": id, "younger": id, "another": "another"}
	v := &verdicts{client: c, recorder: &events, clock: clk, log: logr.Discard(), needOf: func(key client.ObjectKey) string { return needs[key.Name] }}
	short := fleetclient.Verdict{State: plan.VerdictShort, Short: 7, Reason: "no stock left of gpu", Nearest: "gpu"}
	shorter := fleetclient.Verdict{State: plan.VerdictShort, Short: 9, Reason: "no stock left of gpu", Nearest: "gpu"}
	coming := fleetclient.Verdict{State: plan.VerdictInFlight}
	saysShort := "older Warning CapacityShort: The autoscaler cannot serve 7 pods of this shape: no stock left of gpu; " +
		"the nearest offering is gpu; the scheduler says: 0/3 nodes are available: 3 Insufficient cpu."
	saysShorter := strings.ReplaceAll(saysShort, "7 pods", "9 pods")
	saysFound := "older Normal CapacityFound: The autoscaler has capacity for pods of this shape (InFlight)"
	for i, step := range []struct {
		after   time.Duration
		verdict fleetclient.Verdict
		want    []string
	}{
		{0, coming, nil}, // no event, as it was never short
		{0, short, []string{saysShort}},
		{29 * time.Minute, short, nil},
		{time.Minute, shorter, []string{saysShorter}}, // still short
		{time.Minute, coming, []string{saysFound}},
		{time.Second, short, nil}, // too soon after the last event
		{time.Second, coming, nil},
		{time.Second, short, nil},
		{time.Minute, short, []string{saysShort}}, // still short
	} {
		clk.Step(step.after)
		events = nil
		v.show(t.Context(), &fleetclient.State{Verdicts: map[string]fleetclient.Verdict{id: step.verdict, "unknown": step.verdict}})
		if !slices.Equal(events, step.want) {
			t.Errorf("step %d: events are\n%s\nwant\n%s", i, strings.Join(events, "\n"), strings.Join(step.want, "\n"))
		}
	}
	if err := c.Delete(t.Context(), older); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"younger Warning CapacityShort: The autoscaler cannot serve 7 pods of this shape: no stock left of gpu; the nearest offering is gpu", ""} {
		clk.Step(time.Minute)
		events = nil
		v.show(t.Context(), &fleetclient.State{Verdicts: map[string]fleetclient.Verdict{id: short}})
		if got := strings.Join(events, "\n"); got != want {
			t.Errorf("when the request with the event is gone, events are %q, want %q", got, want)
		}
	}
	v.show(t.Context(), &fleetclient.State{})
	if len(v.shown) > 0 {
		t.Errorf("%d rows that are no longer listed are remembered", len(v.shown))
	}
}

// The observed time of a hint is updated every 30 seconds, and does not change while the autoscaler is down.
func TestTheObservedTimeOfAHintIsRefreshed(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithStatusSubresource(&fleetv1alpha1.AvailableCapacity{}).Build()
	start := time.Unix(1_000_000, 0)
	var state *fleetclient.State
	r := &hintReconciler{state: func() *fleetclient.State { return state }, hints: mirror{client: c, namespace: fleetv1alpha1.SystemNamespace}}
	key := client.ObjectKey{Namespace: fleetv1alpha1.SystemNamespace, Name: "gpu"}
	version := ""
	for _, step := range []struct {
		received, want time.Duration
		writes         bool
	}{
		{0, 0, true},
		{10 * time.Second, 0, false},
		{29 * time.Second, 0, false},
		{30 * time.Second, 30 * time.Second, true},
		{30 * time.Second, 30 * time.Second, false}, // the autoscaler is down
		{5 * time.Minute, 5 * time.Minute, true},
	} {
		state = &fleetclient.State{ReceivedAt: start.Add(step.received), Offerings: map[string]*fleetv1alpha1.AvailableCapacitySpec{
			"gpu": {AvailableCount: 3, Availability: fleetv1alpha1.AvailabilityHigh}}}
		result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKey{Name: "gpu"}})
		if err != nil {
			t.Fatal(err)
		}
		if result.RequeueAfter != refreshHint {
			t.Errorf("at %s: the next look is in %s, want %s", step.received, result.RequeueAfter, refreshHint)
		}
		var hint fleetv1alpha1.AvailableCapacity
		if err := c.Get(t.Context(), key, &hint); err != nil {
			t.Fatal(err)
		}
		if got := hint.Status.ObservedTime; got == nil || got.Sub(start) != step.want {
			t.Errorf("at %s: observed at %v, want %s", step.received, got, step.want)
		}
		if wrote := hint.ResourceVersion != version; wrote != step.writes {
			t.Errorf("at %s: written is %v, want %v", step.received, wrote, step.writes)
		}
		version = hint.ResourceVersion
	}
}

// The client decodes the response into the object that it has sent, also into its maps. Other goroutines read those of the feed's state.
func TestWrittenObjectsAreCopiesOfTheFeed(t *testing.T) {
	answer := func(obj client.Object) {
		switch o := obj.(type) {
		case *fleetv1alpha1.AvailableCapacity:
			o.Spec.NodeTemplate.Labels["added"] = "by the API server"
		case *fleetv1alpha1.UpcomingNode:
			o.Spec.Labels["added"] = "by the API server"
		}
	}
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithIndex(&corev1.Node{}, indexMachine, func(client.Object) []string { return nil }).
		WithIndex(&corev1.Node{}, indexProviderID, func(client.Object) []string { return nil }).
		WithIndex(&corev1.Node{}, indexName, func(client.Object) []string { return nil }).
		WithStatusSubresource(&fleetv1alpha1.AvailableCapacity{}, &fleetv1alpha1.UpcomingNode{}).
		WithInterceptorFuncs(interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			err := c.Create(ctx, obj, opts...)
			answer(obj)
			return err
		}, SubResourcePatch: func(ctx context.Context, c client.Client, _ string, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption) error {
			if un, is := obj.(*fleetv1alpha1.UpcomingNode); is {
				sent := un.Status.ProvisioningStartTime
				defer func() { sent.Time = time.Time{} }()
			}
			return c.Status().Patch(ctx, obj, patch, opts...)
		}}).Build()
	machine := machineAt("m-1", "Launched")
	machine.ProvisioningStartTime = timestamppb.New(time.Unix(1_000_000, 0))
	state, problems := fleetclient.NewState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machine},
		Offerings: []*fleetpb.Offering{{Name: "gpu", Availability: "High"}}}, nil, time.Unix(1_000_000, 0))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	current := func() *fleetclient.State { return state }
	objects := func() mirror { return mirror{client: c, namespace: fleetv1alpha1.SystemNamespace} }
	machines := &machineReconciler{client: c, state: current, reports: &fleetclient.Reporter{}, upcoming: objects(), clock: clocktesting.NewFakeClock(time.Unix(1_000_000, 0))}
	if _, err := machines.Reconcile(t.Context(), operator.Request("m-1")); err != nil {
		t.Fatal(err)
	}
	if _, err := (&hintReconciler{state: current, hints: objects()}).Reconcile(t.Context(), operator.Request("gpu")); err != nil {
		t.Fatal(err)
	}
	if started := state.Machines["m-1"].Status.ProvisioningStartTime; !started.Equal(&metav1.Time{Time: time.Unix(1_000_000, 0)}) {
		t.Errorf("the machine of the feed has started at %s", started)
	}
	for name, labels := range map[string]map[string]string{
		"machine": state.Machines["m-1"].Spec.Labels, "offering": state.Offerings["gpu"].NodeTemplate.Labels,
	} {
		if labels["added"] != "" || len(labels) == 0 {
			t.Errorf("the labels of the feed's %s are %v", name, labels)
		}
	}
}

// The alert DroverCapacityShort is about pods that need nodes.
func TestShortHeadroomIsNotInTheVerdictMetric(t *testing.T) {
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	rollup := podneeds.NewRollup()
	need, err := rollup.UpsertHeadroom(types.NamespacedName{Namespace: "a", Name: "web"}, builders.Pod("a", "web").Requests("cpu", "1").Obj(), 5)
	if err != nil {
		t.Fatal(err)
	}
	countVerdicts(m, &fleetclient.State{Verdicts: map[string]fleetclient.Verdict{need: {State: plan.VerdictShort}, "pods": {State: plan.VerdictShort}}}, rollup)
	if short := testutil.ToFloat64(m.NeedVerdicts.WithLabelValues(string(plan.VerdictShort))); short != 1 {
		t.Errorf("%v needs are short, want that of pods", short)
	}
}

func TestUnusableFor(t *testing.T) {
	now := time.Now()
	taint := func(key string, effect corev1.TaintEffect) corev1.Taint {
		return corev1.Taint{Key: key, Effect: effect}
	}
	spec := &fleetv1alpha1.UpcomingNodeSpec{
		Resources: fleetv1alpha1.ResourceList(builders.Resources("cpu", "16", "nvidia.com/gpu", "8")),
		Taints:    []corev1.Taint{taint("nvidia.com/gpu", corev1.TaintEffectNoSchedule)},
	}
	for _, test := range []struct {
		rule  string
		since time.Duration // the node became Ready
		left  time.Duration // until the deadline of the feed
		gpus  string
		taint corev1.Taint
		want  time.Duration
	}{
		{rule: "taints in the spec are permanent", gpus: "8", taint: spec.Taints[0]},
		{rule: "a startup taint keeps pods away", gpus: "8", taint: taint("driver", corev1.TaintEffectNoSchedule), want: startupLimit},
		{rule: "a taint that stays for too long is permanent", gpus: "8", taint: taint("driver", corev1.TaintEffectNoSchedule), since: startupLimit},
		{rule: "PreferNoSchedule keeps no pods away", gpus: "8", taint: taint("driver", corev1.TaintEffectPreferNoSchedule)},
		{rule: "the taint of a drain is no startup taint", gpus: "8", taint: taint(fleetv1alpha1.TaintReclaiming, corev1.TaintEffectNoSchedule)},
		{rule: "missing devices are awaited", gpus: "0", since: time.Minute, want: startupLimit - time.Minute},
		{rule: "a slow driver is awaited until the deadline", gpus: "0", since: 20 * time.Minute, left: time.Minute, want: time.Minute},
		{rule: "Karpenter has to register the node", gpus: "8", taint: taint("karpenter.sh/unregistered", corev1.TaintEffectNoExecute), want: startupLimit},
		{rule: "fewer devices than expected are accepted", gpus: "7"},
	} {
		t.Run(test.rule, func(t *testing.T) {
			n := builders.Node("n").Allocatable("cpu", "15", "nvidia.com/gpu", test.gpus).Obj()
			n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue,
				LastTransitionTime: metav1.NewTime(now.Add(-test.since))}}
			if test.taint.Key != "" {
				n.Spec.Taints = []corev1.Taint{test.taint}
			}
			if got := UnusableFor(n, spec, now.Add(test.left), now); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}

func shapes() []*fleetpb.NodeShape {
	return []*fleetpb.NodeShape{{
		Labels:    map[string]string{corev1.LabelInstanceTypeStable: "m16"},
		Resources: map[string]string{"cpu": "16", "memory": "64Gi", "pods": "110"},
		Taints:    []*fleetpb.Taint{{Key: "team", Value: "a", Effect: "NoSchedule"}},
	}}
}

func machineAt(id, phase string) *fleetpb.UpcomingMachine {
	return &fleetpb.UpcomingMachine{Id: id, Phase: phase, ProviderId: "fake://" + id,
		Labels: map[string]string{corev1.LabelTopologyZone: "z1"}}
}

func testScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(errors.Join(corev1.AddToScheme(scheme), fleetv1alpha1.AddToScheme(scheme)))
	return scheme
}
