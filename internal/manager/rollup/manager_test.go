package rollup

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func request20(i int) *fleetv1alpha1.CapacityRequest {
	return builders.CapacityRequest("default", fmt.Sprintf("cr-%03d", i)).Requests("cpu", fmt.Sprint(1+i%20)).Obj()
}

func total(m *fleetpb.ClusterCapacityNeeds) (n int32) {
	for _, need := range m.GetNeeds() {
		n += need.Count
	}
	return n
}

func phases(t *testing.T, c client.Client) map[fleetv1alpha1.CapacityRequestPhase]int {
	t.Helper()
	var list fleetv1alpha1.CapacityRequestList
	if err := c.List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	out := map[fleetv1alpha1.CapacityRequestPhase]int{}
	for _, cr := range list.Items {
		out[cr.Status.Phase]++
	}
	return out
}

// The first roll-up after a start is complete. Each request in it is acknowledged by one write, and not again after a restart.
func TestFirstRollUpIsCompleteAndAcknowledgedOnce(t *testing.T) {
	c := api(t)
	const n = 100
	for i := range n {
		create(t, c, request20(i))
	}
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	eventually(t, func() error {
		got := phases(t, c)
		return is(got[fleetv1alpha1.CapacityRequestAcknowledged] == n, "phases are %v", got)
	})
	autoscaler.mu.Lock()
	first := autoscaler.rollups[0]
	autoscaler.mu.Unlock()
	if got := total(first); got != n || len(first.Needs) != 20 {
		t.Errorf("the first roll-up has %d rows and counts %d, want 20 and %d: a partial one looks like a collapse",
			len(first.Needs), got, n)
	}
	sends := autoscaler.rollupCount()
	eventually(t, func() error { return is(autoscaler.rollupCount() >= sends+2, "no periodic roll-up yet") })
	if got := mgr.writes.of("/status"); got != n {
		t.Errorf("%d writes of status, want one for each of %d requests", got, n)
	}
	mgr.stop()

	next := startManager(t, conn, testConfig())
	sends = autoscaler.rollupCount()
	eventually(t, func() error { return is(autoscaler.rollupCount() >= sends+3, "the next process has not sent yet") })
	if got := next.writes.of("/status"); got != 0 {
		t.Errorf("the next process wrote %d statuses that were acknowledged already", got)
	}
	if a, b := first.Session, autoscaler.lastRollup().Session; a == b {
		t.Errorf("both processes call their session %q", a)
	}
}

// A request that does not count stays Pending. Here, its pod is bound to a static node.
func TestOnlyCountedRequestsAreAcknowledged(t *testing.T) {
	c := api(t)
	create(t, c, builders.Node("static").Ready().Obj())
	placed := builders.Pod("default", "placed").Requests("cpu", "1").Node("static").Obj()
	waiting := builders.Pod("default", "waiting").Requests("cpu", "1").Obj()
	create(t, c, placed, waiting)
	create(t, c, builders.CapacityRequest("default", "placed").Requests("cpu", "1").For(placed).Obj(),
		builders.CapacityRequest("default", "waiting").Requests("cpu", "1").For(waiting).Obj())
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	eventually(t, func() error {
		got := phases(t, c)
		return is(got[fleetv1alpha1.CapacityRequestAcknowledged] == 1, "phases are %v", got)
	})
	sends := autoscaler.rollupCount()
	eventually(t, func() error { return is(autoscaler.rollupCount() >= sends+2, "no later roll-up yet") })
	var cr fleetv1alpha1.CapacityRequest
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "placed"}, &cr); err != nil {
		t.Fatal(err)
	}
	if cr.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged {
		t.Error("a request was acknowledged that no roll-up carried")
	}
	if need := autoscaler.lastRollup().Needs; len(need) != 1 || need[0].Count != 1 || need[0].Pending != 1 {
		t.Errorf("the roll-up is %v, want one pod, pending", need)
	}
}

// Writes that fail are retried; the others are not repeated.
func TestAcknowledgingIsRetried(t *testing.T) {
	c := api(t)
	for i := range 10 {
		create(t, c, request20(i))
	}
	_, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	eventually(t, func() error {
		got := phases(t, c)
		return is(got[fleetv1alpha1.CapacityRequestAcknowledged] == 10, "phases are %v", got)
	})
	// From here on, the first write of each request fails.
	seen := map[string]bool{}
	mgr.writes.mu.Lock()
	mgr.writes.fail = func(r *http.Request) bool {
		first := !seen[r.URL.Path]
		seen[r.URL.Path] = true
		return first && strings.HasSuffix(r.URL.Path, "/status")
	}
	mgr.writes.mu.Unlock()
	for i := 10; i < 20; i++ {
		create(t, c, request20(i))
	}
	eventually(t, func() error {
		got := phases(t, c)
		return is(got[fleetv1alpha1.CapacityRequestAcknowledged] == 20, "phases are %v", got)
	})
	if got := mgr.writes.of("/status"); got != 20 {
		t.Errorf("%d writes reached the API server, want 20", got)
	}
}

// After an outage, the autoscaler gets the current demand, not the changes in between.
func TestDemandChangesDuringAnOutage(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.stop()
	mgr := startManager(t, conn, testConfig())
	for i := range 60 {
		create(t, c, request20(i))
	}
	for i := range 30 {
		if err := c.Delete(t.Context(), request20(i)); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, func() error {
		return is(mgr.metric("drover_rollup_sends_total") >= 5, "the manager has hardly tried yet")
	})
	if got := phases(t, c); got[fleetv1alpha1.CapacityRequestAcknowledged] != 0 {
		t.Errorf("phases are %v, but no request was sent", got)
	}
	autoscaler.start()
	eventually(t, func() error {
		got := phases(t, c)
		return is(got[fleetv1alpha1.CapacityRequestAcknowledged] == 30, "phases are %v", got)
	})
	eventually(t, func() error {
		got := total(autoscaler.lastRollup())
		return is(got == 30, "the roll-up counts %d", got)
	})
	eventually(t, func() error { return is(autoscaler.subscribers() == 1, "the feed is not back") })

	// The same with errors instead of an outage.
	autoscaler.set(func(s *fakeAutoscaler) {
		s.onRollup = func(*fleetpb.ClusterCapacityNeeds) error { return errors.New("full") }
	})
	create(t, c, request20(60))
	failures := mgr.metric("drover_rollup_sends_total")
	eventually(t, func() error {
		return is(mgr.metric("drover_rollup_sends_total") > failures+3, "no failed send yet")
	})
	autoscaler.set(func(s *fakeAutoscaler) { s.onRollup = nil })
	eventually(t, func() error {
		got := total(autoscaler.lastRollup())
		return is(got == 31, "the roll-up counts %d", got)
	})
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

func upcoming(t *testing.T, c client.Client) map[string]fleetv1alpha1.UpcomingNode {
	t.Helper()
	var list fleetv1alpha1.UpcomingNodeList
	if err := c.List(t.Context(), &list, client.InNamespace(fleetv1alpha1.SystemNamespace)); err != nil {
		t.Fatal(err)
	}
	out := map[string]fleetv1alpha1.UpcomingNode{}
	for _, un := range list.Items {
		out[un.Name] = un
	}
	return out
}

// summary returns "name=phase" of all UpcomingNodes, by name.
func summary(t *testing.T, c client.Client) string {
	t.Helper()
	var list fleetv1alpha1.UpcomingNodeList
	if err := c.List(t.Context(), &list, client.InNamespace(fleetv1alpha1.SystemNamespace)); err != nil {
		t.Fatal(err)
	}
	var parts []string
	for _, un := range list.Items {
		parts = append(parts, un.Name+"="+string(un.Status.Phase))
	}
	return strings.Join(parts, " ")
}

func wantUpcoming(t *testing.T, c client.Client, want string) {
	t.Helper()
	eventually(t, func() error {
		got := summary(t, c)
		return is(got == want, "UpcomingNodes are %q, want %q", got, want)
	})
}

// States arrive twice, late or not at all, streams break, and both sides restart: the UpcomingNodes always reflect the last state. A state
// without changes causes no writes.
func TestFeedFaults(t *testing.T) {
	c := api(t)
	foreign := builders.UpcomingNode("foreign").Obj()
	create(t, c, foreign)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	eventually(t, func() error { return is(autoscaler.subscribers() == 1, "not subscribed") })

	one := autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{
		machineAt("m-1", "Provisioning"), machineAt("m-2", "Provisioning"),
	}})
	wantUpcoming(t, c, "foreign= m-1=Provisioning m-2=Provisioning")
	un := upcoming(t, c)["m-1"]
	if un.Spec.Labels[corev1.LabelTopologyZone] != "z1" || un.Spec.Labels[corev1.LabelInstanceTypeStable] != "m16" ||
		len(un.Spec.Taints) != 1 || un.Status.ProviderID != "fake://m-1" {
		t.Errorf("the UpcomingNode is %+v, want shape, zone and provider's id", un)
	}
	two := autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{
		machineAt("m-1", "Launched"), machineAt("m-2", "Launched"), machineAt("m-3", "Provisioning"),
	}})
	wantUpcoming(t, c, "foreign= m-1=Launched m-2=Launched m-3=Provisioning")

	// Late and repeated messages of the same session.
	before := mgr.writes.all()
	for range 5 {
		autoscaler.send(one)
		autoscaler.send(two)
	}
	autoscaler.sendState(two) // the same state with a new sequence number
	eventually(t, func() error {
		n := mgr.metric("drover_rollup_feed_states_total")
		return is(n >= 13, "%v of 13 states were seen", n)
	})
	wantUpcoming(t, c, "foreign= m-1=Launched m-2=Launched m-3=Provisioning")
	if got := mgr.writes.all(); got != before {
		t.Errorf("states without changes caused %d writes", got-before)
	}

	// One state is lost with the stream, one is partly invalid, and phases never go back.
	autoscaler.cutStreams()
	broken := machineAt("m-2", "Exploded")
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{
		machineAt("m-1", "Provisioning"), broken, machineAt("m-4", "Provisioning"), {Id: "m-5", Phase: "Launched", Shape: 7},
	}})
	wantUpcoming(t, c, "foreign= m-1=Launched m-2=Launched m-4=Provisioning")

	// The autoscaler restarts. Its sequence numbers start from 1 again.
	failed := machineAt("m-4", "Failed")
	failed.Message = "no capacity in zone z1"
	autoscaler.restart("b")
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched"), failed}})
	wantUpcoming(t, c, "foreign= m-1=Launched m-4=Failed")
	if got := upcoming(t, c)["m-4"].Status.Message; got != failed.Message {
		t.Errorf("the failure's message is %q, want %q", got, failed.Message)
	}

	// The manager restarts, and has missed a state.
	mgr.stop()
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-6", "Launched")}})
	if got := summary(t, c); got != "foreign= m-1=Launched m-4=Failed" {
		t.Errorf("UpcomingNodes are %q with no manager", got)
	}
	startManager(t, conn, testConfig())
	wantUpcoming(t, c, "foreign= m-6=Launched")
	autoscaler.sendState(&fleetpb.FeedState{})
	wantUpcoming(t, c, "foreign=")
}

// AvailableCapacity reflects the offerings. Objects that other clients created do not change.
func TestHints(t *testing.T) {
	c := api(t)
	foreign := builders.AvailableCapacity("foreign", 3).Resources("cpu", "4").Obj()
	create(t, c, foreign)
	autoscaler, conn := newFakeAutoscaler(t)
	mgr := startManager(t, conn, testConfig())
	offering := func(name string, count int32) *fleetpb.Offering {
		return &fleetpb.Offering{Name: name, AvailableCount: count, Availability: "High", Cost: 2.5,
			Requirements: []*fleetpb.NodeSelectorRequirement{{Key: corev1.LabelInstanceTypeStable, Operator: "In", Values: []string{"m16"}}}}
	}
	counts := func() string {
		var list fleetv1alpha1.AvailableCapacityList
		if err := c.List(t.Context(), &list); err != nil {
			t.Fatal(err)
		}
		var parts []string
		for _, h := range list.Items {
			fresh := ""
			if h.Status.ObservedTime != nil {
				fresh = "*"
			}
			parts = append(parts, fmt.Sprintf("%s=%d%s", h.Name, h.Spec.AvailableCount, fresh))
		}
		return strings.Join(parts, " ")
	}
	want := func(want string) {
		t.Helper()
		eventually(t, func() error { got := counts(); return is(got == want, "hints are %q, want %q", got, want) })
	}
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Offerings: []*fleetpb.Offering{offering("a", 5), offering("b", 7), offering("foreign", 9)}})
	want("a=5* b=7* foreign=3")
	before := mgr.writes.all()
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Offerings: []*fleetpb.Offering{offering("b", 7), offering("a", 5), offering("foreign", 9)}})
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Offerings: []*fleetpb.Offering{offering("a", 5), offering("b", 6), offering("foreign", 9)}})
	want("a=5* b=6* foreign=3")
	if got := mgr.writes.all() - before; got != 1 {
		t.Errorf("one count changed and %d writes were made", got)
	}
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Offerings: []*fleetpb.Offering{offering("b", 6)}})
	want("b=6* foreign=3")
}
