package rollup

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// wantObject reads an object until it meets a condition.
func wantObject[T any, P interface {
	*T
	client.Object
}](t *testing.T, c client.Client, object P, what string, holds func(P) bool) {
	t.Helper()
	eventually(t, func() error {
		now := P(new(T))
		err := c.Get(t.Context(), client.ObjectKeyFromObject(object), now)
		return is(err == nil && holds(now), "%s is not %s: %+v (%v)", object.GetName(), what, now, err)
	})
}

func TestARequestHasAConditionWhileRollUpsAreRefused(t *testing.T) {
	const why = "it is in the cluster west"
	c := api(t)
	request := request20(0)
	create(t, c, request)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.set(func(a *fakeAutoscaler) {
		a.onRollup = func(*fleetpb.ClusterCapacityNeeds) error { return status.Error(codes.FailedPrecondition, why) }
	})
	startManager(t, conn, testConfig())
	wantObject(t, c, request, "refused", func(r *fleetv1alpha1.CapacityRequest) bool {
		got := meta.FindStatusCondition(ptr.Deref(r.Status.Conditions, nil), fleetv1alpha1.ConditionAccepted)
		return got != nil && got.Status == metav1.ConditionFalse && got.Reason == "DuplicateClusterID" && !strings.Contains(got.Message, why) &&
			r.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged
	})

	autoscaler.set(func(a *fakeAutoscaler) { a.onRollup = nil })
	wantObject(t, c, request, "acknowledged without a condition", func(r *fleetv1alpha1.CapacityRequest) bool {
		return r.Status == fleetv1alpha1.CapacityRequestStatus{Phase: fleetv1alpha1.CapacityRequestAcknowledged}
	})
}

func TestRollUpsHaveTheStatesOfNodesAndTheClusterUID(t *testing.T) {
	c := api(t)
	cordoned := managed(2)
	cordoned.Spec.Unschedulable = true
	create(t, c, managed(0), managed(1), cordoned, builders.Node("static").Obj())
	setCondition(t, c, "node-01", corev1.ConditionUnknown)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-03", "Launched")}})
	startManager(t, conn, testConfig())
	expect := func(want *fleetpb.NodeStates) {
		t.Helper()
		eventually(t, func() error {
			got := autoscaler.lastRollup().GetNodes()
			return is(got.GetManaged() == want.Managed && slices.Equal(got.Absent, want.Absent) && slices.Equal(got.NotReady, want.NotReady) &&
				slices.Equal(got.Cordoned, want.Cordoned), "the nodes are {%v}, want {%v}", got, want)
		})
	}
	expect(&fleetpb.NodeStates{Managed: 3, NotReady: []string{"m-01"}, Cordoned: []string{"m-02"}, Absent: []string{"m-03"}})
	wantObject(t, c, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem}}, "the source of cluster_uid",
		func(ns *corev1.Namespace) bool { return string(ns.UID) == autoscaler.lastRollup().ClusterUid })

	setReady(t, c, "node-01")
	mergePatch(t, c, cordoned, `{"spec":{"unschedulable":false}}`)
	create(t, c, builders.Node("node-03").ProviderID("fake://m-03").Ready().Obj())
	expect(&fleetpb.NodeStates{Managed: 4})
}

// The request, the spec and the status have different sizes, so the roll-up shows whether the cache has kept the status.
func TestAResizedPodCountsWithWhatItsKubeletGranted(t *testing.T) {
	c := api(t)
	pod := replica("resized", "node-00").Obj()
	create(t, c, managed(0), pod)
	create(t, c, builders.CapacityRequest("default", "resized").Requests("cpu", "1").For(pod).Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	expect := func(cpu string) {
		t.Helper()
		eventually(t, func() error {
			needs := autoscaler.lastRollup().GetNeeds()
			return is(len(needs) == 1 && needs[0].Count == 1 && needs[0].Resources["cpu"] == cpu, "the needs are %v, want one pod of %s cores", needs, cpu)
		})
	}
	expect("1")

	before := pod.DeepCopy()
	pod.Spec.Containers[0].Resources.Requests = builders.Resources("cpu", "3")
	if err := c.SubResource("resize").Patch(t.Context(), pod, client.StrategicMergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	for _, cpu := range []string{"2", "3"} {
		before = pod.DeepCopy()
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", Resources: &corev1.ResourceRequirements{Requests: builders.Resources("cpu", cpu)}}}
		if err := c.Status().Patch(t.Context(), pod, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
		expect(cpu)
	}
}
