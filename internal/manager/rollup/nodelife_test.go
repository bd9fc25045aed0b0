package rollup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

func node(t *testing.T, c client.Client, name string) *corev1.Node {
	t.Helper()
	var n corev1.Node
	if err := c.Get(t.Context(), client.ObjectKey{Name: name}, &n); err != nil {
		t.Fatal(err)
	}
	return &n
}

func setReady(t *testing.T, c client.Client, name string) {
	t.Helper()
	setCondition(t, c, name, corev1.ConditionTrue)
}

func setCondition(t *testing.T, c client.Client, name string, ready corev1.ConditionStatus) {
	t.Helper()
	n := node(t, c, name)
	before := n.DeepCopy()
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready,
		LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.Now()}}
	n.Status.Allocatable = builders.Resources("cpu", "15", "memory", "60Gi", "pods", "110")
	n.Status.Capacity = n.Status.Allocatable
	if err := c.Status().Patch(t.Context(), n, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
}

func wantReported(t *testing.T, s *fakeAutoscaler, machine, state string) {
	t.Helper()
	eventually(t, func() error {
		return is(s.hasReported(machine, state), "machine %s was reported %v, want %s", machine, s.reported(machine), state)
	})
}

// The autoscaler replaces a machine whose Node stays unready.
func TestANodeThatIsNoLongerReadyIsReported(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched")}})
	create(t, c, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}, Spec: corev1.NodeSpec{ProviderID: "fake://m-1"}})
	wantReported(t, autoscaler, "m-1", fleetclient.Registered)
	last := func(want string) {
		t.Helper()
		eventually(t, func() error {
			reported := autoscaler.reported("m-1")
			return is(len(reported) > 0 && reported[len(reported)-1] == want, "machine m-1 was reported %v, want %s last", reported, want)
		})
	}
	setReady(t, c, "node-1")
	last(fleetclient.Ready)
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes()}) // the autoscaler knows that it is Ready
	wantUpcoming(t, c, "")
	setCondition(t, c, "node-1", corev1.ConditionUnknown)
	last(fleetclient.Registered)
	setReady(t, c, "node-1")
	last(fleetclient.Ready)
}

// An UpcomingNode goes through all phases, and is deleted when the autoscaler has acknowledged Ready. A restart at any step changes nothing.
func TestUpcomingNodeLifecycle(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	restart := func() {
		mgr.stop()
		mgr = startManager(t, conn, testConfig())
	}
	listed := func(phase string) *fleetpb.FeedState {
		return &fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", phase)}}
	}
	autoscaler.sendState(listed("Provisioning"))
	wantUpcoming(t, c, "m-1=Provisioning")
	restart()

	// Nodes that do not belong to the machine are not labelled: one is unknown, the other has the same name but another provider ID.
	create(t, c, builders.Node("static").ProviderID("fake://other").Ready().Obj())
	create(t, c, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}, Spec: corev1.NodeSpec{ProviderID: "fake://m-1"}})
	wantUpcoming(t, c, "m-1=Registered")
	wantReported(t, autoscaler, "m-1", fleetclient.Registered)
	if got := node(t, c, "node-1").Labels[fleetv1alpha1.LabelMachine]; got != "m-1" {
		t.Errorf("the node's machine label is %q, want m-1", got)
	}
	if got := node(t, c, "static").Labels[fleetv1alpha1.LabelMachine]; got != "" {
		t.Errorf("a static node was labelled %q", got)
	}
	if got := upcoming(t, c)["m-1"].Status.NodeRef; got == nil || got.Name != "node-1" {
		t.Errorf("nodeRef is %v, want node-1", got)
	}
	restart()

	// The object exists, with phase Ready, until the report is acknowledged.
	autoscaler.set(func(s *fakeAutoscaler) {
		s.onReport = func(*fleetpb.MachineReport) error { return errors.New("not now") }
	})
	setReady(t, c, "node-1")
	wantUpcoming(t, c, "m-1=Ready")
	restart()
	wantUpcoming(t, c, "m-1=Ready")
	autoscaler.set(func(s *fakeAutoscaler) { s.onReport = nil })
	wantReported(t, autoscaler, "m-1", fleetclient.Ready)
	wantUpcoming(t, c, "")
	autoscaler.mu.Lock()
	last := autoscaler.reports[len(autoscaler.reports)-1]
	autoscaler.mu.Unlock()
	if last.NodeName != "node-1" || last.Allocatable["cpu"] != "15" {
		t.Errorf("the report is %v, want the node's name and what is allocatable", last)
	}

	// If the autoscaler still lists the machine, the object is not created again. After a restart, Ready is reported again.
	autoscaler.sendState(listed("Launched"))
	restart()
	reports := len(autoscaler.reported("m-1"))
	eventually(t, func() error {
		return is(len(autoscaler.reported("m-1")) > reports, "not reported again after a restart")
	})
	wantUpcoming(t, c, "")

	autoscaler.sendState(&fleetpb.FeedState{})
	// It is also reported again after a restart of the autoscaler.
	reports = len(autoscaler.reported("m-1"))
	autoscaler.restart("b")
	autoscaler.sendState(&fleetpb.FeedState{})
	eventually(t, func() error { return is(len(autoscaler.reported("m-1")) > reports, "not reported to the new process") })

	// If the label is removed, it is written again, and the machine is not reported as gone.
	n := node(t, c, "node-1")
	before := n.DeepCopy()
	delete(n.Labels, fleetv1alpha1.LabelMachine)
	if err := c.Patch(t.Context(), n, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		return is(node(t, c, "node-1").Labels[fleetv1alpha1.LabelMachine] == "m-1", "the label is not back")
	})
	if slices.Contains(autoscaler.reported("m-1"), fleetclient.Gone) {
		t.Error("a machine whose node exists was reported gone")
	}
	if err := c.Delete(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	wantReported(t, autoscaler, "m-1", fleetclient.Gone)
}

// The UpcomingNode has the plan before the Node registers, and its changes.
func TestThePlanIsInTheUpcomingNode(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	for _, plan := range []map[string]int32{{"a": 3}, {"a": 2, "b": 40}, nil} {
		m := machineAt("m-1", "Provisioning")
		m.Plan = plan
		autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{m}})
		eventually(t, func() error {
			un := upcoming(t, c)["m-1"]
			return is(un.Name != "" && maps.Equal(un.Spec.Plan, plan), "the plan is %v, want %v", un.Spec.Plan, plan)
		})
	}
}

// The name identifies a node only if a provider ID is missing.
func TestNodeIsRecognisedByName(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	byName := machineAt("m-1", "Launched")
	byName.ProviderId = ""
	byName.NodeName = "node-1"
	mismatch := machineAt("m-2", "Launched")
	mismatch.NodeName = "node-2"
	create(t, c, builders.Node("node-1").Ready().Obj(), builders.Node("node-2").ProviderID("fake://somebody").Ready().Obj())
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{byName, mismatch}})
	wantReported(t, autoscaler, "m-1", fleetclient.Ready)
	wantUpcoming(t, c, "m-2=Launched")
	if got := node(t, c, "node-2").Labels[fleetv1alpha1.LabelMachine]; got != "" {
		t.Errorf("a node with another provider's id was labelled %q", got)
	}
}

// A Ready node with a startup taint is still upcoming.
func TestANodeIsReadyWhenItsStartupTaintsAreGone(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched")}})
	n := builders.Node("node-1").ProviderID("fake://m-1").Ready().Obj()
	n.Status.Conditions[0].LastTransitionTime = metav1.Now()
	n.Spec.Taints = []corev1.Taint{{Key: "driver", Effect: corev1.TaintEffectNoSchedule}}
	create(t, c, n)
	wantUpcoming(t, c, "m-1=Registered")
	wantReported(t, autoscaler, "m-1", fleetclient.Registered)
	if slices.Contains(autoscaler.reported("m-1"), fleetclient.Ready) {
		t.Error("the machine was reported Ready while its node had a startup taint")
	}
	before := node(t, c, "node-1")
	after := before.DeepCopy()
	after.Spec.Taints = nil
	if err := c.Patch(t.Context(), after, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	wantReported(t, autoscaler, "m-1", fleetclient.Ready)
	wantUpcoming(t, c, "")
}

// Many machines at once need only a few writes each.
func TestManyMachines(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	const n = 100
	state := &fleetpb.FeedState{Shapes: shapes()}
	for i := range n {
		state.Machines = append(state.Machines, machineAt(fmt.Sprintf("m-%03d", i), "Launched"))
	}
	autoscaler.sendState(state)
	eventually(t, func() error { got := len(upcoming(t, c)); return is(got == n, "%d UpcomingNodes", got) })
	for i := range n {
		create(t, c, builders.Node(fmt.Sprintf("node-%03d", i)).ProviderID(fmt.Sprintf("fake://m-%03d", i)).
			Allocatable("cpu", "16", "pods", "110").Ready().Obj())
	}
	eventually(t, func() error { got := len(upcoming(t, c)); return is(got == 0, "%d UpcomingNodes are left", got) })
	// Create, status, label, one or two more status updates, delete.
	if got := mgr.writes.all(); got > 7*n {
		t.Errorf("%d writes for %d machines", got, n)
	}
}
