package rollup

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// waiting returns a pod of a scheduler that does not read plans. The scheduler is not running: the test writes in its place.
func waiting(name, cpu string, priority int32) *corev1.Pod {
	p := builders.Pod("default", name).Requests("cpu", cpu).Priority(priority).Obj()
	p.Spec.SchedulerName = corev1.DefaultSchedulerName
	p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	return p
}

// launchedFor returns a machine that was launched for one pod like each of these.
func launchedFor(id string, pods ...*corev1.Pod) *fleetpb.UpcomingMachine {
	m := machineAt(id, "Launched")
	m.NodeName = id
	m.Plan = map[string]int32{}
	for _, p := range pods {
		m.Plan[podneeds.ProfileOfPod(p).ID()]++
	}
	return m
}

func nominatedPods(t *testing.T, c client.Client) map[string]string {
	t.Helper()
	var pods corev1.PodList
	if err := c.List(t.Context(), &pods, client.InNamespace("default")); err != nil {
		t.Fatal(err)
	}
	nominated := map[string]string{}
	for _, p := range pods.Items {
		if p.Status.NominatedNodeName != "" {
			nominated[p.Name] = p.Status.NominatedNodeName
		}
	}
	return nominated
}

func wantNominated(t *testing.T, c client.Client, want map[string]string) {
	t.Helper()
	eventually(t, func() error {
		got := nominatedPods(t, c)
		return is(maps.Equal(got, want), "nominated are %v, want %v", got, want)
	})
}

// setNomination writes a pod's nomination as a scheduler does.
func setNomination(t *testing.T, c client.Client, name, node string) {
	t.Helper()
	pod := &corev1.Pod{}
	pod.Namespace = "default"
	pod.Name = name
	patch := fmt.Appendf(nil, `{"status":{"nominatedNodeName":%q}}`, node)
	if err := c.Status().Patch(t.Context(), pod, client.RawPatch(types.MergePatchType, patch)); err != nil {
		t.Fatal(err)
	}
}

func TestPodsAreNominatedForTheirMachines(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	large := waiting("large", "12", 0)
	other := waiting("other", "12", 0)
	other.Spec.SchedulerName = "drover-scheduler"
	create(t, c, large, other)
	create(t, c, builders.CapacityRequest("default", "large").For(large).Spec(podneeds.ProfileOfPod(large).RequestSpec()).Obj())
	for i := range 3 {
		create(t, c, waiting(fmt.Sprint("small-", i), "1", 0))
	}
	mgr := startManager(t, conn, testConfig())
	say := func(machines ...*fleetpb.UpcomingMachine) {
		autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: machines})
	}
	say(launchedFor("m-1", large))
	wantNominated(t, c, map[string]string{"large": "m-1"})
	eventually(t, func() error {
		return is(autoscaler.lastRollup().GetIgnoresPlans(), "ignores_plans is not set")
	})

	mgr.stop()
	mgr = startManager(t, conn, testConfig())

	// A nomination by preemption is not changed. The next nomination shows that the new process has seen the plan.
	preemptor := waiting("preemptor", "12", 0)
	create(t, c, builders.Node("static").Obj())
	create(t, c, preemptor)
	setNomination(t, c, "preemptor", "static")
	created := waiting("second", "8", 0)
	create(t, c, created)
	say(launchedFor("m-1", large), launchedFor("m-2", preemptor, created))
	wantNominated(t, c, map[string]string{"large": "m-1", "preemptor": "static", "second": "m-2"})
	if n := mgr.writes.of("/pods/large/status"); n > 0 {
		t.Errorf("the new process has written the nomination %d times, though it stood there", n)
	}

	// The plan moves the pod.
	say(launchedFor("m-2", created), launchedFor("m-3", large))
	wantNominated(t, c, map[string]string{"large": "m-3", "preemptor": "static", "second": "m-2"})

	// A failed scheduling attempt clears the nomination. It is written again when the node exists, and removed when the machine fails.
	setNomination(t, c, "large", "")
	create(t, c, builders.Node("m-3").ProviderID("fake://m-3").Obj())
	wantNominated(t, c, map[string]string{"large": "m-3", "preemptor": "static", "second": "m-2"})
	failed := launchedFor("m-3", large)
	failed.Phase = "Failed"
	say(launchedFor("m-2", created), failed)
	wantNominated(t, c, map[string]string{"preemptor": "static", "second": "m-2"})
}

// The API server may have applied a write whose response was lost. The nomination is still the manager's, which has to remove it.
func TestANominationWhoseResponseWasLostIsRemoved(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	large := waiting("large", "12", 0)
	create(t, c, large, waiting("small", "1", 0))
	mgr := startManager(t, conn, testConfig())
	failWrites := func(fail func(*http.Request) bool) {
		mgr.writes.mu.Lock()
		defer mgr.writes.mu.Unlock()
		mgr.writes.fail = fail
	}
	say := func(machines ...*fleetpb.UpcomingMachine) {
		autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: machines})
	}
	failWrites(func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/pods/large/status") })
	say(launchedFor("m-1", large))
	eventually(t, func() error { return is(mgr.metric("drover_rollup_nominations_total") > 0, "no write was tried") })
	setNomination(t, c, "large", "m-1")

	// The nomination of a newer pod shows that a pass has seen the first.
	second := waiting("second", "8", 0)
	create(t, c, second)
	say(launchedFor("m-1", large), launchedFor("m-2", second))
	wantNominated(t, c, map[string]string{"large": "m-1", "second": "m-2"})
	failWrites(nil)
	say(launchedFor("m-2", second))
	wantNominated(t, c, map[string]string{"second": "m-2"})
}

// Each new node makes the scheduler try the pod and clear its nomination. The clock stands still, so no back-off ever ends.
func TestANominationIsWrittenAgainWhileNodesStart(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	large := waiting("large", "12", 0)
	node := builders.Node("m-1").ProviderID("fake://m-1").Obj()
	create(t, c, large, waiting("small", "1", 0), node)
	startManager(t, conn, testConfig(), func(o *Options) { o.Clock = clocktesting.NewFakeClock(time.Now()) })
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{launchedFor("m-1", large)}})
	taints := []string{`[{"key": "starting", "effect": "NoSchedule"}]`, "[]"}
	for range 4 {
		eventually(t, func() error {
			slices.Reverse(taints)
			if err := c.Patch(t.Context(), node, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec": {"taints": %s}}`, taints[0]))); err != nil {
				return err
			}
			return is(nominatedPods(t, c)["large"] == "m-1", "the pod is not nominated")
		})
		setNomination(t, c, "large", "")
	}
}

func TestNominationsAreRateLimited(t *testing.T) {
	c := api(t)
	autoscaler, conn := newFakeAutoscaler(t)
	clock := clocktesting.NewFakeClock(time.Now())
	config := testConfig()
	config.Nominations.QPS = 2
	var machines []*fleetpb.UpcomingMachine
	for i := range 6 {
		pod := waiting(fmt.Sprint("large-", i), fmt.Sprint(8+i), 0)
		create(t, c, pod)
		machines = append(machines, launchedFor(fmt.Sprint("m-", i), pod))
	}
	create(t, c, waiting("small", "1", 0))
	startManager(t, conn, config, func(o *Options) { o.Clock = clock })
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Machines: machines})
	// The largest pods are first, two per second.
	for _, want := range []string{
		"[large-4 large-5]", "[large-2 large-3 large-4 large-5]", "[large-0 large-1 large-2 large-3 large-4 large-5]",
	} {
		eventually(t, func() error {
			got := fmt.Sprint(slices.Sorted(maps.Keys(nominatedPods(t, c))))
			return is(got == want, "nominated are %s, want %s", got, want)
		})
		clock.Step(time.Second)
	}
}
