package rollup

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// The marks follow the feed, also across a restart, and leave alone what others have written.
func TestRetiringNodesAreMarked(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	foreign := map[string]string{"example.com/owner": "team"} // the manager's cache drops it
	node := managed(0)
	steered := replica("steered", "node-00").Obj()
	node.Annotations = maps.Clone(foreign)
	steered.Annotations = maps.Clone(foreign)
	users := replica("users", "node-00").Annotation(corev1.PodDeletionCost, "7").Obj()
	create(t, c, node, managed(1), steered, users)
	expect := func(marked bool, cost int32) {
		t.Helper()
		eventually(t, func() error {
			node.Annotations = nil
			node.Spec.Taints = nil
			steered.Annotations = nil
			for _, object := range []client.Object{node, steered} {
				if err := c.Get(t.Context(), client.ObjectKeyFromObject(object), object); err != nil {
					return err
				}
			}
			return is(retire.Marked(node) == marked && retire.DeletionCost(steered) == cost,
				"node: %v, %v; pod: %v", node.Spec.Taints, node.Annotations, steered.Annotations)
		})
	}
	retiring := func() {
		autoscaler.sendState(&fleetpb.FeedState{Retiring: []*fleetpb.RetiringMachine{{Id: "m-00", SavingPerHour: 1}}})
	}

	first := startManager(t, conn, testConfig())
	retiring()
	expect(true, 0) // all replicas are on this node
	create(t, c, replica("elsewhere", "node-01").Obj())
	expect(true, -50_000)
	eventually(t, func() error {
		n := first.metric("drover_rollup_deletion_cost_writes_total")
		return is(n == 1, "%v writes are counted", n)
	})
	first.stop()

	autoscaler.sendState(&fleetpb.FeedState{})
	ahead := &clockAhead{}
	second := startManager(t, conn, testConfig(), func(o *Options) { o.Clock = ahead })
	expect(false, 0)
	if !maps.Equal(node.Annotations, foreign) || !maps.Equal(steered.Annotations, foreign) {
		t.Errorf("the annotations are %v and %v, want %v", node.Annotations, steered.Annotations, foreign)
	}

	retiring()
	expect(true, -50_000)
	autoscaler.stop()
	ahead.by.Store(int64(time.Hour))
	if err := c.Patch(t.Context(), node, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"any":"event"}}}`))); err != nil {
		t.Fatal(err)
	}
	expect(false, 0)
	if n := first.writes.of("/pods/users") + second.writes.of("/pods/users"); n > 0 {
		t.Errorf("%d writes to the pod with a user's cost", n)
	}
}

// clockAhead is the real clock with an offset.
type clockAhead struct {
	clock.RealClock
	by atomic.Int64
}

func (c *clockAhead) Now() time.Time { return time.Now().Add(time.Duration(c.by.Load())) }

func TestANodeIsTakenOverWithItsPodsAndGivenBack(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	n := builders.Node("old").ProviderID("fake://m-old").Label("disk", "ssd").Ready().Obj()
	pod := replica("web", "old").Obj()
	create(t, c, n, managed(1), pod, replica("elsewhere", "node-01").Obj())
	startManager(t, conn, testConfig())
	expect := func(demand, cost int32) {
		t.Helper()
		eventually(t, func() error {
			var pods int32
			for _, need := range autoscaler.lastRollup().GetNeeds() {
				pods += need.Count
			}
			var now corev1.Pod
			err := c.Get(t.Context(), client.ObjectKeyFromObject(pod), &now)
			return is(err == nil && pods == demand && retire.DeletionCost(&now) == cost, "%d pods in the roll-up; the pod has %v; %v", pods, now.Annotations, err)
		})
	}
	patch := func(text string) {
		t.Helper()
		if err := c.Patch(t.Context(), n, client.RawPatch(types.MergePatchType, []byte(text))); err != nil {
			t.Fatal(err)
		}
	}
	autoscaler.sendState(&fleetpb.FeedState{})
	expect(1, 0)

	patch(`{"metadata":{"labels":{"fleet.lucy.sh/provisioned":"true"}}}`)
	expect(2, 0)
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-old", "Launched")},
		Retiring: []*fleetpb.RetiringMachine{{Id: "m-old", SavingPerHour: 1}}})
	wantReported(t, autoscaler, "m-old", fleetclient.Ready)
	autoscaler.set(func(a *fakeAutoscaler) {
		if !slices.ContainsFunc(a.reports, func(o *fleetpb.MachineObservation) bool { return o.Labels["disk"] == "ssd" }) {
			t.Errorf("no report has the node's labels: %v", a.reports)
		}
	})
	expect(2, -100_000)

	patch(`{"metadata":{"labels":null,"annotations":null},"spec":{"taints":null}}`) // the feed is behind
	expect(1, 0)
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-next", "Launched")}})
	wantUpcoming(t, c, "m-next=Launched")
	if now := node(t, c, "old"); now.ResourceVersion != n.ResourceVersion || autoscaler.hasReported("m-old", fleetclient.Gone) {
		t.Errorf("the node has %v and %v, and was reported %v", now.Labels, now.Spec.Taints, autoscaler.reported("m-old"))
	}
}
