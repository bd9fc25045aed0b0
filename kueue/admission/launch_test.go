package admission

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// fleetOverTime is a memoryPass in which time passes: objects get their time of creation, and offerings stay fresh.
type fleetOverTime struct {
	*memoryPass
	nodes int
}

// newTimeline starts with an offering that has so many nodes and is not atomic.
func newTimeline(t *testing.T, spec fleetv1alpha1.CapacityCheckConfigSpec, stock fleetv1alpha1.Stock, count int32, objects ...client.Object) *fleetOverTime {
	t.Helper()
	l := &fleetOverTime{memoryPass: newMemoryPass(t, append(theCheck(spec, count), objects...)...)}
	l.client = interceptor.NewClient(l.client.(client.WithWatch), interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			o.SetCreationTimestamp(metav1.NewTime(l.clock.Now()))
			return c.Create(ctx, o, opts...)
		},
	})
	l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Stock = stock })
	return l
}

func (l *fleetOverTime) changeOffering(change func(*fleetv1alpha1.AvailableCapacity)) {
	l.t.Helper()
	ac := theOffering(0)
	if err := l.client.Get(l.t.Context(), client.ObjectKeyFromObject(ac), ac); err != nil {
		l.t.Fatal(err)
	}
	l.update(ac, func() { change(ac) })
}

// count sets the count of the offering as the autoscaler does.
func (l *fleetOverTime) count(n int32) {
	l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) {
		ac.Spec.AvailableCount = n
		ac.Spec.Availability = fleetv1alpha1.AvailabilityMedium
		if n == 0 {
			ac.Spec.Availability = fleetv1alpha1.AvailabilityNone
		}
	})
}

// after lets time pass, and runs a pass.
func (l *fleetOverTime) after(d time.Duration) {
	l.t.Helper()
	l.clock.SetTime(l.clock.Now().Add(d))
	var offerings fleetv1alpha1.AvailableCapacityList
	if err := l.client.List(l.t.Context(), &offerings); err != nil {
		l.t.Fatal(err)
	}
	for _, ac := range offerings.Items {
		l.update(&ac, func() { ac.Status.ObservedTime = new(metav1.NewTime(l.clock.Now())) })
	}
	l.pass()
}

func (l *fleetOverTime) restart() { l.Controller = newTestController(l.t, l.client, l.clock) }

// ready adds Ready nodes with these keys and values of labels.
func (l *fleetOverTime) ready(count int, labels ...string) {
	for range count {
		l.create(l.nextNode(labels))
	}
}

// nextNode returns a node with a new name, and with labels that are given as keys and values.
func (l *fleetOverTime) nextNode(labels []string) *corev1.Node {
	l.nodes++
	n := h100(fmt.Sprint("n", l.nodes))
	for pair := range slices.Chunk(labels, 2) {
		n.Labels[pair[0]] = pair[1]
	}
	return n
}

// launch adds UpcomingNodes that are planned for the requests of a workload.
func (l *fleetOverTime) launch(workload string, count int, phase fleetv1alpha1.UpcomingNodePhase, labels ...string) {
	l.t.Helper()
	plan := map[string]int32{"need-of-" + workload: 1}
	for _, cr := range l.requests() {
		if profile, err := podneeds.ProfileOf(&cr); err != nil {
			l.t.Fatal(err)
		} else if cr.Namespace == workload {
			plan = map[string]int32{profile.ID(): 1}
		}
	}
	for range count {
		n := l.nextNode(labels)
		l.create(&fleetv1alpha1.UpcomingNode{
			ObjectMeta: metav1.ObjectMeta{Namespace: "fleet-system", Name: n.Name}, Status: fleetv1alpha1.UpcomingNodeStatus{Phase: phase},
			Spec: fleetv1alpha1.UpcomingNodeSpec{Labels: n.Labels, Resources: fleetv1alpha1.ResourceList(n.Status.Allocatable), Plan: plan},
		})
	}
}

func (l *fleetOverTime) remove(o client.Object) {
	l.t.Helper()
	if err := l.client.Delete(l.t.Context(), o); err != nil {
		l.t.Fatal(err)
	}
}

// is checks the reason of a workload's condition, the number of its requests, and whether it keeps its quota.
func (l *fleetOverTime) is(name, reason string, requests int, keeps bool) {
	l.t.Helper()
	wl := l.workload(name)
	have := 0
	for _, cr := range l.requests() {
		if cr.Namespace == name {
			have++
		}
	}
	cond := ptr.Deref(apimeta.FindStatusCondition(wl.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen), metav1.Condition{})
	state := wl.Status.AdmissionChecks[0]
	if cond.Reason != reason || have != requests || backsOff(wl) == keeps ||
		(cond.Status == metav1.ConditionTrue) != (state.State == kueue.CheckStateReady) {
		l.t.Fatalf("%s has the condition %s (%s), %d requests, keeps its quota: %t; expected %s, %d, %t\n%s: %s", name, cond.Status, cond.Reason, have,
			!backsOff(wl), reason, requests, keeps, state.State, state.Message)
	}
}

// podGroup returns a gang that has just got its quota.
func podGroup(name string, pods int32) *kueue.Workload {
	wl := reservedFor(name, pods, 0)
	wl.Spec.PodSets[0].Template.Labels = map[string]string{eviction.LabelPodGroup: name}
	return wl
}

func inOneRack(name string, pods int32) *kueue.Workload {
	wl := reservedFor(name, pods, 0)
	wl.Spec.PodSets[0].TopologyRequest = &kueue.PodSetTopologyRequest{Required: new("rack")}
	return wl
}

func atomicInRacks(racks ...string) func(*fleetv1alpha1.AvailableCapacity) {
	return func(ac *fleetv1alpha1.AvailableCapacity) {
		ac.Spec.SupportsAtomicProvisioning = true
		ac.Spec.Requirements = append(ac.Spec.Requirements,
			fleetv1alpha1.NodeSelectorRequirement{Key: "rack", Operator: corev1.NodeSelectorOpIn, Values: racks})
	}
}

var defaultSpec = fleetv1alpha1.CapacityCheckConfigSpec{}

const (
	exact      = fleetv1alpha1.StockExact
	rounded    = fleetv1alpha1.StockRounded
	unknown    = fleetv1alpha1.StockUnknown
	keepsQuota = true
	losesQuota = false
)

func TestAWorkloadLaunchesFirstIfItsNodesAreNotCertain(t *testing.T) {
	inRackA := reservedFor("w", 2, 0)
	inRackA.Spec.PodSets[0].Template.Spec.NodeSelector = map[string]string{"rack": "a"}
	dispatched := reservedFor("w", 2, 0)
	dispatched.Annotations = map[string]string{fleetv1alpha1.AnnotationDispatchedFlavors: "gpu"}
	low := func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Availability = fleetv1alpha1.AvailabilityLow }
	for name, c := range map[string]struct {
		w        *kueue.Workload
		stock    fleetv1alpha1.Stock
		count    int32
		offering func(*fleetv1alpha1.AvailableCapacity)
		// racks are those of Ready nodes.
		racks []string

		reason, says string
	}{
		"an exact stock, to the last node":   {w: reservedFor("w", 3, 0), stock: exact, count: 3, reason: assess.ReasonCapacityPromised},
		"an unknown stock":                   {w: reservedFor("w", 3, 0), stock: unknown, count: 1e6, reason: assess.ReasonProvisioning, says: "is unknown"},
		"an unknown stock, low availability": {w: reservedFor("w", 3, 0), stock: unknown, count: 1e6, offering: low, reason: assess.ReasonProvisioning},
		"an unknown stock that is sold out":  {w: reservedFor("w", 3, 0), stock: unknown, reason: assess.ReasonCapacityShort},
		"an unknown stock, and Ready nodes":  {w: reservedFor("w", 1, 0), stock: unknown, count: 1e6, racks: []string{"a"}, reason: assess.ReasonNodesReady},
		"a rounded count that is enough":     {w: reservedFor("w", 16, 0), stock: rounded, count: 16, reason: assess.ReasonCapacityPromised},
		"a rounded count that may be enough": {w: reservedFor("w", 19, 0), stock: rounded, count: 16, reason: assess.ReasonProvisioning, says: "is rounded"},
		"a rounded count that is too low":    {w: reservedFor("w", 20, 0), stock: rounded, count: 16, reason: assess.ReasonCapacityShort, says: "at most 19"},
		"a count too small to be rounded":    {w: reservedFor("w", 8, 0), stock: rounded, count: 7, reason: assess.ReasonCapacityShort},
		"a gang, not atomic":                 {w: podGroup("w", 3), stock: exact, count: 3, reason: assess.ReasonProvisioning, says: "atomic"},
		"a gang that the stock cannot carry": {w: podGroup("w", 4), stock: exact, count: 3, reason: assess.ReasonCapacityShort},
		"a gang on Ready and new nodes":      {w: podGroup("w", 4), stock: exact, count: 3, racks: []string{"a"}, reason: assess.ReasonProvisioning},
		"one rack of one":                    {w: inOneRack("w", 3), stock: exact, count: 3, offering: atomicInRacks("a"), reason: assess.ReasonCapacityPromised},
		"one rack of two":                    {w: inOneRack("w", 3), stock: exact, count: 9, offering: atomicInRacks("a", "b"), reason: assess.ReasonProvisioning, says: "rack"},
		"one rack with Ready nodes":          {w: inOneRack("w", 3), stock: exact, count: 1, offering: atomicInRacks("a"), racks: []string{"a", "a"}, reason: assess.ReasonProvisioning},
		"Ready nodes in two racks":           {w: inOneRack("w", 3), stock: exact, count: 1, offering: atomicInRacks("a", "b"), racks: []string{"a", "b"}, reason: assess.ReasonCapacityShort},
		"Ready nodes in another rack":        {w: inOneRack("w", 3), stock: exact, count: 1, offering: atomicInRacks("a"), racks: []string{"b", "b"}, reason: assess.ReasonCapacityShort},
		"a selector for one rack of two":     {w: inRackA, stock: exact, count: 9, offering: atomicInRacks("a", "b"), reason: assess.ReasonProvisioning, says: "sum"},
		"stock that the dispatcher reserved": {w: dispatched, stock: exact, reason: assess.ReasonProvisioning},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, c.stock, c.count, c.w)
			if c.offering != nil {
				l.changeOffering(c.offering)
			}
			for _, rack := range c.racks {
				l.ready(1, "rack", rack)
			}
			l.pass()
			l.is("w", c.reason, map[string]int{assess.ReasonProvisioning: int(c.w.Spec.PodSets[0].Count)}[c.reason], keepsQuota)
			if got := l.workload("w").Status.AdmissionChecks[0].Message; !strings.Contains(got, c.says) {
				t.Errorf("the message %q does not say %q", got, c.says)
			}
		})
	}
}

func TestALaunchIsAdmittedWhenAllNodesAreReady(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6, podGroup("gang", 3))
	l.pass()
	l.acknowledge()
	l.ready(2)
	l.launch("gang", 1, fleetv1alpha1.UpcomingNodeLaunched)
	l.create(prioritized(reservedFor("urgent", 1, 0)))
	l.after(time.Minute)
	l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
	l.is("urgent", assess.ReasonProvisioning, 1, keepsQuota) // the Ready nodes are the gang's
	l.ready(2)
	l.acknowledge()
	l.pass()
	l.is("gang", assess.ReasonNodesReady, 3, keepsQuota)
	l.is("urgent", assess.ReasonNodesReady, 1, keepsQuota)
}

func prioritized(wl *kueue.Workload) *kueue.Workload {
	wl.Spec.Priority = new(int32(100))
	return wl
}

// The time of a launch starts with its requests. Neither the timeout nor a restart changes it.
func TestAPartialLaunchIsReturned(t *testing.T) {
	for _, mode := range []fleetv1alpha1.CapacityCheckMode{fleetv1alpha1.CapacityCheckHint, fleetv1alpha1.CapacityCheckProvision} {
		for _, timeout := range []time.Duration{0, time.Hour} {
			t.Run(fmt.Sprint(mode, " ", timeout), func(t *testing.T) {
				spec := fleetv1alpha1.CapacityCheckConfigSpec{Mode: mode, Timeout: &metav1.Duration{Duration: timeout}}
				l := newTimeline(t, spec, unknown, 1e6, podGroup("gang", 3))
				l.after(2 * time.Minute)
				l.acknowledge()
				l.ready(2)
				l.count(0)
				l.after(time.Second)
				l.is("gang", assess.ReasonCapacityShort, 3, keepsQuota)
				l.restart()
				l.after(fleetv1alpha1.DefaultCheckLaunchTimeout - 2*time.Second)
				l.is("gang", assess.ReasonCapacityShort, 3, keepsQuota)
				if again := l.pass().RequeueAfter; again != time.Second {
					t.Errorf("the next pass comes after %s, expected the second that the launch has left", again)
				}
				l.after(time.Second)
				l.is("gang", reasonLaunchTimeout, 0, losesQuota)
				l.expect("gang", kueue.CheckStatePending, "Ready nodes for 2 of 3 pods; released its quota after 10m0s; queued again in 60 s")
			})
		}
	}
}

// Users of mode Provision have set the timeout for their slowest nodes.
func TestInModeProvisionTheTimeoutBoundsALaunch(t *testing.T) {
	for timeout, lasts := range map[time.Duration]time.Duration{time.Minute: time.Minute, time.Hour: time.Hour, 0: fleetv1alpha1.DefaultCheckLaunchTimeout} {
		spec := fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision, Timeout: &metav1.Duration{Duration: timeout}}
		l := newTimeline(t, spec, exact, 9, reservedFor("w", 1, 0))
		l.pass()
		l.after(lasts - time.Second)
		l.is("w", assess.ReasonProvisioning, 1, keepsQuota)
		l.after(time.Second)
		l.pass()
		l.is("w", assess.ReasonProvisioning, 0, losesQuota)
	}
}

func TestAStockOutOfAnUnknownStockCountsAtOnce(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6, podGroup("gang", 3))
	l.pass()
	l.count(0)
	l.pass()
	l.is("gang", assess.ReasonCapacityShort, 3, keepsQuota)
	l.after(settle)
	l.is("gang", assess.ReasonCapacityShort, 0, keepsQuota)
	l.count(1e6)
	l.pass()
	l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
}

func TestAPartialLaunchKeepsNodesThatAreSeenAfterTheStockOut(t *testing.T) {
	l := newTimeline(t, fleetv1alpha1.CapacityCheckConfigSpec{Timeout: &metav1.Duration{}}, unknown, 1e6, podGroup("gang", 3))
	l.pass()
	l.acknowledge()
	l.count(0)
	l.pass()
	l.launch("gang", 2, fleetv1alpha1.UpcomingNodeLaunched)
	l.pass()
	l.after(time.Minute)
	l.is("gang", assess.ReasonCapacityShort, 3, keepsQuota)
}

func TestAWorkloadsOwnLaunchIsNoStockOut(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 3, podGroup("gang", 3))
	l.pass()
	l.acknowledge()
	l.count(0) // before its UpcomingNodes are written
	l.after(time.Second)
	l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
	l.launch("gang", 3, fleetv1alpha1.UpcomingNodeProvisioning)
	l.after(time.Second)
	l.restart()
	l.after(time.Minute)
	l.after(time.Minute)
	l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
}

func TestALaunchThatGetsNoNodesHasNoCapacity(t *testing.T) {
	for name, c := range map[string]struct {
		happens  func(*fleetOverTime)
		after    time.Duration
		requests int
	}{
		"its nodes fail":                 {func(l *fleetOverTime) { l.count(0); l.launch("gang", 3, fleetv1alpha1.UpcomingNodeFailed) }, settleAfterFailure, 0},
		"another cluster took the stock": {func(l *fleetOverTime) { l.count(2) }, settle, 0},
		"other pods got the nodes":       {func(l *fleetOverTime) { l.count(0); l.launch("other", 3, fleetv1alpha1.UpcomingNodeLaunched) }, settle, 0},
		"the autoscaler launches none":   {func(*fleetOverTime) {}, settle, 3},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 3, podGroup("gang", 3))
			l.pass()
			l.acknowledge()
			c.happens(l)
			l.pass()
			l.after(c.after - time.Millisecond)
			l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
			for range 2 {
				l.after(time.Millisecond)
				l.is("gang", assess.ReasonCapacityShort, c.requests, keepsQuota)
			}
		})
	}
}

func TestTwoLaunchesDoNotCountOnTheSameStock(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 5, podGroup("a", 3), podGroup("b", 3))
	l.pass()
	l.create(prioritized(reservedFor("urgent", 3, 0)))
	for range 2 {
		l.pass()
		l.is("a", assess.ReasonProvisioning, 3, keepsQuota)
		l.is("b", assess.ReasonCapacityShort, 0, keepsQuota)
		l.expect("urgent", kueue.CheckStatePending, "for only 2 pods (other workloads have reserved 3 machines)")
		l.restart()
	}
}

// A cloud gives each of two gangs half of its nodes.
func TestTwoLaunchesDoNotEachKeepHalf(t *testing.T) {
	for nodes, want := range map[int]string{4: assess.ReasonNodesReady, 2: assess.ReasonCapacityShort} {
		l := newTimeline(t, defaultSpec, unknown, 1e6, podGroup("a", 4), podGroup("b", 4))
		l.pass()
		l.acknowledge()
		l.ready(nodes)
		l.count(0)
		l.pass()
		l.is("a", want, 4, keepsQuota)
		l.after(settle)
		l.is("b", assess.ReasonCapacityShort, 0, keepsQuota)
	}
}

// The nodes of a launch are not those that were reserved for an admitted workload.
func TestALaunchDoesNotReduceAReservation(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 5, reservedFor("a", 2, 0), podGroup("gang", 3))
	l.pass()
	l.admit("a")
	l.pass()
	l.count(2)
	l.launch("gang", 3, fleetv1alpha1.UpcomingNodeLaunched)
	l.create(reservedFor("late", 1, 0))
	l.pass()
	l.expect("late", kueue.CheckStatePending, "no machine is left to launch (other workloads have reserved 2 machines)")
}

func TestADispatchedWorkloadComesFirst(t *testing.T) {
	dispatched := reservedFor("z", 1, 0)
	dispatched.Annotations = map[string]string{fleetv1alpha1.AnnotationDispatchedFlavors: "gpu"}
	l := newTimeline(t, defaultSpec, exact, 0, prioritized(reservedFor("a", 1, 0)), dispatched, h100("n"))
	l.pass()
	l.is("z", assess.ReasonNodesReady, 0, keepsQuota)
	l.is("a", assess.ReasonCapacityShort, 0, keepsQuota)
}

func TestADispatchedWorkloadUsesTheChosenNodes(t *testing.T) {
	dispatched := func(flavors string) *kueue.Workload {
		wl := reservedFor("w", 1, 0)
		wl.Annotations = map[string]string{fleetv1alpha1.AnnotationDispatchedFlavors: flavors, podsets.AnnotationDispatchedNodes: "rack=b"}
		return wl
	}
	start := func(wl *kueue.Workload) *fleetOverTime {
		l := newTimeline(t, defaultSpec, exact, 1, wl)
		l.changeOffering(atomicInRacks("a", "b"))
		l.ready(1, "rack", "a")
		l.pass()
		return l
	}
	selector := func(l *fleetOverTime) string {
		return l.workload("w").Status.AdmissionChecks[0].PodSetUpdates[0].NodeSelector["rack"]
	}

	l := start(dispatched("gpu"))
	l.is("w", assess.ReasonProvisioning, 1, keepsQuota)
	if cr := slices.Collect(maps.Values(l.requests()))[0]; !slices.ContainsFunc(podneeds.ProfileOfRequest(&cr.Spec).Requirements, func(r capacity.Requirement) bool {
		return r.Key == "rack" && slices.Equal(r.Values, []string{"b"})
	}) {
		t.Errorf("the request is not for rack b: %+v", cr.Spec)
	}
	l.acknowledge()
	l.ready(1, "rack", "b")
	l.pass()
	l.is("w", assess.ReasonNodesReady, 1, keepsQuota)
	if selector(l) != "b" {
		t.Errorf("the pods select rack %q", selector(l))
	}

	withTopology := dispatched("gpu")
	withTopology.Status.Admission.PodSetAssignments[0].TopologyAssignment = &kueue.TopologyAssignment{Levels: []string{"rack"}}
	for name, wl := range map[string]*kueue.Workload{"another flavor": dispatched("other"), "nodes": withTopology} {
		l = start(wl)
		l.is("w", assess.ReasonNodesReady, 0, keepsQuota)
		if selector(l) != "" {
			t.Errorf("Kueue has assigned %s, and the pods select rack %q", name, selector(l))
		}
	}
}

// While the configuration is missing, even across a restart, launches and reservations stay. They go on when it is back.
func TestAMissingConfigurationLosesNothing(t *testing.T) {
	spec := fleetv1alpha1.CapacityCheckConfigSpec{PromiseTimeout: &metav1.Duration{Duration: time.Hour}}
	l := newTimeline(t, spec, exact, 5, reservedFor("promised", 2, 0))
	l.pass()
	l.after(20 * time.Minute)
	gang := podGroup("gang", 3)
	gang.Status.Conditions[0].LastTransitionTime.Time = l.clock.Now()
	l.create(gang)
	l.pass()
	l.remove(theCheck(spec, 0)[0])
	for range 2 {
		l.after(time.Minute)
		l.is("gang", checks.ReasonBadParameters, 3, keepsQuota)
		if got := l.memory.Ledger.Totals()["gpu-h100"]; got != 2 {
			t.Errorf("%d nodes are promised, expected 2", got)
		}
		l.restart()
	}
	l.create(theCheck(spec, 0)[0], prioritized(reservedFor("urgent", 1, -22*time.Minute)))
	l.pass()
	l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
	l.is("urgent", assess.ReasonCapacityShort, 0, keepsQuota)
}

// A dispatcher does not get the nodes that a launch has so far.
func TestALaunchHoldsItsRoomAfterARestart(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6, podGroup("gang", 3))
	l.pass()
	l.restart()
	held, err := l.reservedByCheck(t.Context(), l.inCluster())
	if err != nil || len(held) != 1 || held[0].PodSets[0].Count != 3 {
		t.Errorf("the check holds %+v (%v), expected three pods", held, err)
	}
}

// Two checks of one workload share the condition. Each write triggers a pass, so they must not take turns.
func TestTheConditionIsThatOfTheCheckThatWaits(t *testing.T) {
	wl := reservedFor("w", 1, 0)
	wl.Status.AdmissionChecks = append(wl.Status.AdmissionChecks, kueue.AdmissionCheckState{Name: "lenient", State: kueue.CheckStatePending})
	l := newTimeline(t, fleetv1alpha1.CapacityCheckConfigSpec{MinAvailability: fleetv1alpha1.AvailabilityHigh}, exact, 1, wl,
		&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "lenient"}, Spec: kueue.AdmissionCheckSpec{ControllerName: checks.ControllerName}})
	l.count(2)
	for range 3 {
		l.pass()
	}
	before := l.workload("w")
	l.pass()
	l.is("w", assess.ReasonCapacityShort, 0, keepsQuota)
	if after := l.workload("w"); after.ResourceVersion != before.ResourceVersion || after.Status.AdmissionChecks[1].State != kueue.CheckStateReady {
		t.Errorf("the workload is still written, or its second check is not Ready: %+v", after.Status)
	}
}

// The true stock is 16, so the autoscaler launches nothing for the gang.
func TestADeclinedLaunchKeepsNoStock(t *testing.T) {
	l := newTimeline(t, defaultSpec, rounded, 16, podGroup("gang", 19))
	l.pass()
	l.acknowledge()
	l.submit(reservedFor("small", 1, 0))
	l.is("small", assess.ReasonCapacityShort, 0, keepsQuota)
	l.after(settle)
	l.is("gang", assess.ReasonCapacityShort, 19, keepsQuota)
	l.is("small", assess.ReasonCapacityPromised, 0, keepsQuota)
}
