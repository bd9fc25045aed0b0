package refusals

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// clusterWithWait has a pod on this node, and its request, whose wait ends in two minutes.
func clusterWithWait(t *testing.T, node string) (client.Client, client.ObjectKey) {
	t.Helper()
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(corev1.AddToScheme, fleetv1alpha1.AddToScheme)
	if err := builder.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "urgent", UID: "uid"}, Spec: corev1.PodSpec{NodeName: node}}
	request := demand.RequestFor(pod, podneeds.Profile{})
	request.Spec.PreemptAfter = &metav1.Time{Time: now.Add(2 * time.Minute)}
	request.Spec.SlowOfferings = []string{"slow"}
	index := func(obj client.Object) []string { return []string{waitKeyOf(obj.(*fleetv1alpha1.CapacityRequest))} }
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(pod, request).WithStatusSubresource(request).WithIndex(request, indexWait, index).Build()
	return c, client.ObjectKeyFromObject(request)
}

func readRequest(t *testing.T, c client.Client, key client.ObjectKey) *fleetv1alpha1.CapacityRequest {
	t.Helper()
	request := &fleetv1alpha1.CapacityRequest{}
	if err := c.Get(t.Context(), key, request); err != nil {
		t.Fatal(err)
	}
	return request
}

func TestOnlyARefusalOfTheAutoscalerEndsAWait(t *testing.T) {
	type state = fleetclient.State
	verdict := func(short int32, stalled bool) map[string]fleetclient.Verdict {
		return map[string]fleetclient.Verdict{"need": {Short: short, Stalled: stalled}}
	}
	machine := func(phase fleetv1alpha1.UpcomingNodePhase, readyIn time.Duration) map[string]*fleetclient.Machine {
		return map[string]*fleetclient.Machine{"m": {
			Spec:   fleetv1alpha1.UpcomingNodeSpec{Plan: map[string]int32{"need": 1}},
			Status: fleetv1alpha1.UpcomingNodeStatus{Phase: phase, EstimatedReadyTime: &metav1.Time{Time: now.Add(readyIn)}},
		}}
	}
	requested := machine(fleetv1alpha1.UpcomingNodeProvisioning, time.Minute)
	for name, c := range map[string]struct {
		state      *state
		node, want string
	}{
		"no feed yet":               {},
		"no verdict yet":            {state: &state{}},
		"a throttled launch":        {state: &state{Verdicts: verdict(0, true), Machines: requested}},
		"no plan after a restart":   {state: &state{Verdicts: verdict(1, true)}},
		"only another pod is short": {state: &state{Verdicts: verdict(1, false), Machines: requested}},
		"the pod has a node":        {state: &state{Verdicts: verdict(1, false)}, node: "a"},
		"no capacity":               {state: &state{Verdicts: verdict(1, false)}, want: "CapacityShort"},
		"a failed launch":           {state: &state{Verdicts: verdict(1, false), Machines: machine(fleetv1alpha1.UpcomingNodeFailed, 0)}, want: "CapacityShort"},
		"a slow machine":            {state: &state{Machines: machine(fleetv1alpha1.UpcomingNodeLaunched, 7*time.Minute)}, want: "NodeTooLate"},
		"no provider":               {state: &state{Verdicts: verdict(1, true), DryRun: true}, want: "DryRun"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, key := clusterWithWait(t, c.node)
			r := &reconciler{
				client: cluster, clock: clocktesting.NewFakeClock(now),
				state:  func() *state { return c.state },
				needOf: func(client.ObjectKey) string { return "need" },
			}
			if _, err := r.Reconcile(t.Context(), ctrl.Request{}); err != nil {
				t.Fatal(err)
			}
			conditions := ptr.Deref(readRequest(t, cluster, key).Status.Conditions, nil)
			refusal := meta.FindStatusCondition(conditions, fleetv1alpha1.ConditionLaunchRefused)
			if got := ptr.Deref(refusal, metav1.Condition{}).Reason; got != c.want {
				t.Errorf("the reason of the refusal is %q, want %q", got, c.want)
			}
		})
	}
}

func TestARunningPodLosesItsSlowOfferingsWhenItsTimeHasPassed(t *testing.T) {
	cluster, key := clusterWithWait(t, "a")
	clock := clocktesting.NewFakeClock(now)
	r := &slowOfferingsRemover{reader: cluster, writer: cluster, clock: clock}
	for _, want := range []int{1, 0} {
		result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: key})
		if err != nil {
			t.Fatal(err)
		}
		if got := podneeds.ProfileOfRequest(&readRequest(t, cluster, key).Spec).Exclusions; len(got) != want {
			t.Errorf("after %s, the need has the exclusions %v, want %d", clock.Since(now), got, want)
		}
		clock.Step(result.RequeueAfter)
	}
}
