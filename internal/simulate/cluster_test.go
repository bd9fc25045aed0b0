package simulate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// rig is a cluster without an autoscaler. It has two nodes with 8 cores in two zones. Pods start in 20 s and stop in 30 s.
type rig struct {
	*cluster
	t       *testing.T
	ledger  *ledger
	figures *figures
}

func newRig(t *testing.T, objects ...string) *rig {
	t.Helper()
	return newRigWith(t, schedulerStock, objects...)
}

func newRigWith(t *testing.T, scheduler string, objects ...string) *rig {
	t.Helper()
	scenario := parse(t, `
until: 1h
offerings: [{name: cpu, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 1}]}]
clusters:
- id: c
  scheduler: `+scheduler+`
  pods: {start: 20s, stop: 30s}
  staticNodes:
  - {count: 1, allocatable: {cpu: "8"}, labels: {topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: "8"}, labels: {topology.kubernetes.io/zone: b}}
  objects: [`+strings.Join(objects, ", ")+"]")
	agenda := newAgenda()
	ledger := newLedger(agenda, epoch)
	c, err := newCluster(t.Context(), scenario.Clusters[0], 1, agenda, ledger.open("c"))
	if err != nil {
		t.Fatal(err)
	}
	c.react = func() {
		if err := c.reconcile(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return &rig{c, t, ledger, ledger.all}
}

// create creates the workload w, whose pods have the label app=w and request one core.
func (r *rig) create(fields string) *workload {
	r.t.Helper()
	return r.createWith(fields, "")
}

func (r *rig) createWith(fields, spec string) *workload {
	r.t.Helper()
	text, _, _ := strings.Cut(example, "events:")
	r.workloads.create(*parse(r.t, text+fmt.Sprintf(`events: [{cluster: east, create: {name: w, template: {metadata: {labels: {app: w}},
  spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}], %s}}, %s}}]`, spec, fields)).Events[0].Create)
	return r.workloads.byName["w"]
}

func (r *rig) applyYAML(object string) {
	r.t.Helper()
	text, _, _ := strings.Cut(example, "events:")
	if err := r.apply(*parse(r.t, text+"events: [{cluster: east, apply: "+object+"}]").Events[0].Apply); err != nil {
		r.t.Fatal(err)
	}
}

// run lets time pass, and calls the checks after each step.
func (r *rig) run(d time.Duration, checks ...func()) {
	for end := r.now().Add(d); r.now().Before(end); {
		r.agenda.advance(end)
		r.agenda.runDue()
		for _, check := range checks {
			check()
		}
	}
	r.figures.settle(r.now())
}

// in returns the pods in one of the phases, by name.
func (r *rig) in(phases ...phase) []*pod {
	pods := slices.DeleteFunc(slices.Collect(maps.Values(r.pods)), func(p *pod) bool { return !slices.Contains(phases, p.phase) })
	return slices.SortedFunc(slices.Values(pods), func(a, b *pod) int { return strings.Compare(a.Name, b.Name) })
}

// has compares the numbers of pods in each phase.
func (r *rig) has(nUnbound, nStarting, nReady, nStopping int) {
	r.t.Helper()
	got := []int{len(r.in(unbound)), len(r.in(starting)), len(r.in(ready)), len(r.in(stopping))}
	if want := []int{nUnbound, nStarting, nReady, nStopping}; !slices.Equal(got, want) {
		r.t.Fatalf("at %s: %v pods are unbound, starting, ready and stopping, want %v", r.now().Sub(epoch), got, want)
	}
}

func (r *rig) mustEvict(p *pod, cause capacity.RemovalCause) {
	r.t.Helper()
	if err := r.evict(p, cause, false); err != nil {
		r.t.Fatal(err)
	}
}

func budgetOf(name, spec string) string {
	return fmt.Sprintf("{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s}, spec: {selector: {matchLabels: {app: w}}, %s}}", name, spec)
}

func daemonSetOf(cores int) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: kube-system},
  spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "%d"}}}]}}}}`, cores)
}

func TestTheEvictionRulesSeeReplicaSetsAndTheSameBudgetEachTime(t *testing.T) {
	r := newRig(t, budgetOf("c", "minAvailable: 1"), budgetOf("a", "minAvailable: 1"), budgetOf("b", "minAvailable: 1"))
	r.create("replicas: 1")
	r.run(time.Minute)
	p := r.in(ready)[0]
	cluster := r.drains.Evictions()
	for range 20 {
		if b := cluster.BudgetOf(p.Pod); b.Name != "a" || b.Status.ExpectedPods != 1 {
			t.Fatalf("got the budget %s with the status %+v, want a with one expected pod", b.Name, b.Status)
		}
	}
	r.applyYAML(budgetOf("a", "minAvailable: 2"))
	if all := r.drains.Evictions().Budgets(p.Namespace); len(all) != 3 || all[0].Spec.MinAvailable.IntVal != 2 {
		t.Errorf("after a change of the first budget, the budgets are %v", all)
	}
	if name := p.OwnerReferences[0].Name; cluster.ReplicaSet == nil || cluster.ReplicaSet(p.Namespace, name) == nil {
		t.Errorf("the ReplicaSet %s is unknown", name)
	}
}

func TestAnEvictedPodKeepsItsRoomUntilItHasStopped(t *testing.T) {
	r := newRig(t)
	r.create("replicas: 16")
	r.run(20 * time.Second)
	r.has(0, 16, 0, 0)
	r.run(time.Second)
	r.has(0, 0, 16, 0)
	p := r.in(ready)[0]
	r.mustEvict(p, capacity.RemovalSurplus)
	r.mustEvict(p, capacity.RemovalSurplus)
	if p.DeletionTimestamp == nil || r.figures.Evictions != 1 {
		t.Errorf("after two calls: deletion at %v, %d evictions", p.DeletionTimestamp, r.figures.Evictions)
	}
	r.run(29 * time.Second)
	r.has(1, 0, 15, 1)
	r.run(2 * time.Second)
	r.has(0, 1, 15, 0)
}

func TestABudgetCountsAnEvictedPodUntilItsReplacementIsReady(t *testing.T) {
	for _, spec := range []string{"maxUnavailable: 1", "minAvailable: 1", "minAvailable: 50%", "maxUnavailable: 10%"} {
		r := newRig(t, budgetOf("b", spec))
		r.create("replicas: 2")
		r.run(time.Minute)
		pods := r.in(ready)
		allowed := func(want bool) {
			t.Helper()
			if err := r.evict(pods[1], capacity.RemovalSurplus, true); want != (err == nil) || (!want && !apierrors.IsTooManyRequests(err)) {
				t.Errorf("%s: at %s: got %v, want an eviction: %v", spec, r.now().Sub(epoch), err, want)
			}
		}
		allowed(true)
		r.has(0, 0, 2, 0) // it was a dry run
		r.mustEvict(pods[0], capacity.RemovalSurplus)
		allowed(false)
		r.run(19 * time.Second)
		allowed(false)
		r.run(2 * time.Second)
		allowed(true)
	}
}

func TestAnAppliedBudgetReplacesTheOneOfItsName(t *testing.T) {
	r := newRig(t)
	r.create("replicas: 2")
	r.run(time.Minute)
	for _, step := range []struct{ budget, want string }{
		{budgetOf("b", "maxUnavailable: 0"), "disruption budget"},
		{budgetOf("b", "maxUnavailable: 1"), "<nil>"},
		{budgetOf("second", "maxUnavailable: 1"), "more than one PodDisruptionBudget"},
	} {
		r.applyYAML(step.budget)
		if got := fmt.Sprint(r.evict(r.in(ready)[0], capacity.RemovalSurplus, true)); !strings.Contains(got, step.want) {
			t.Errorf("%s: got %s, want %s", step.budget, got, step.want)
		}
	}
}

func TestABudgetCoversPodsThatAreCreatedAfterIt(t *testing.T) {
	r := newRig(t, budgetOf("b", "maxUnavailable: 1"))
	r.create("")
	r.run(time.Minute)
	r.workloads.scale("w", 0)
	r.run(time.Minute)
	r.applyYAML(budgetOf("b", "maxUnavailable: 0"))
	r.workloads.scale("w", 2)
	r.run(time.Minute)
	r.applyYAML(strings.Replace(budgetOf("other", "maxUnavailable: 1"), "app: w", "app: other", 1))
	if err := r.evict(r.in(ready)[0], capacity.RemovalSurplus, true); !apierrors.IsTooManyRequests(err) {
		t.Errorf("got %v, want a refusal", err)
	}
	if got := r.budgets.byName[types.NamespacedName{Namespace: namespace, Name: "b"}].Status.ExpectedPods; got != 2 {
		t.Errorf("the roll-up was told of %d expected pods, want 2", got)
	}
}

func TestAPodIsRequestedOnceANewNodeWouldHelp(t *testing.T) {
	r := newRig(t)
	w := r.create("")
	r.workloads.sync()
	p := w.pods[0]
	for _, request := range []bool{false, true} {
		r.request(p, podneeds.Decision{Request: request, Message: "it matters what runs elsewhere"})
		r.rollup.Snapshot()
		if got := r.rollup.Counted(types.NamespacedName{Namespace: p.Namespace, Name: demand.Name(p.Name, p.UID)}); got != request {
			t.Errorf("a node would help: %v, and the pod has asked for one: %v", request, got)
		}
	}
}

func TestAnAppliedDaemonSetStartsWhereThereIsRoom(t *testing.T) {
	r := newRig(t)
	r.createWith("replicas: 8", "nodeSelector: {topology.kubernetes.io/zone: a}")
	r.run(time.Minute)
	r.applyYAML(daemonSetOf(1))
	r.run(time.Minute)
	r.has(1, 0, 9, 0)
	r.workloads.scale("w", 7)
	r.run(time.Minute)
	r.has(0, 0, 9, 0)
	if daemons := r.rollup.Snapshot().Daemons; len(daemons) != 1 || daemons[0].Resources[corev1.ResourceCPU] != 1000 {
		t.Errorf("the roll-up has the DaemonSets %+v", daemons)
	}
}

func TestAChangedDaemonSetIsReplacedNodeByNode(t *testing.T) {
	r := newRig(t, daemonSetOf(1))
	r.run(time.Minute)
	r.applyYAML(daemonSetOf(1))
	r.run(time.Minute, func() { r.has(0, 0, 2, 0) })
	r.applyYAML(daemonSetOf(2))
	r.run(2*time.Minute, func() {
		if len(r.in(ready)) == 0 || len(r.pods) > 2 {
			t.Fatalf("%d of %d pods are Ready", len(r.in(ready)), len(r.pods))
		}
	})
	r.has(0, 0, 2, 0)
	for _, p := range r.in(ready) {
		if cpu := podneeds.RequestsOf(&p.Spec)[corev1.ResourceCPU]; cpu != 2000 {
			t.Errorf("%s requests %dm", p.Name, cpu)
		}
	}
}

func TestOnlyEvictionsThatDroverChoseCountAsHarm(t *testing.T) {
	for cause, chosen := range map[capacity.RemovalCause]bool{
		capacity.RemovalSurplus: true, capacity.RemovalConsolidated: true, capacity.RemovalReplaced: true,
		capacity.RemovalInterrupted: false, capacity.RemovalPreempted: false,
	} {
		for _, test := range []struct {
			fields   string
			outage   float64
			jobs     int
			lostWork float64
		}{
			{fields: "replicas: 1", outage: 20.25},                           // a reaction and the start
			{fields: "kind: StatefulSet", outage: 50.25},                     // the stop, too
			{fields: "replicas: 2"},                                          // the other pod is Ready
			{fields: "kind: Job, duration: 10h", jobs: 1, lostWork: 2 * 0.5}, // two hours of an eighth of a node for 4
		} {
			r := newRig(t)
			r.create(test.fields)
			r.ledger.prices.cost = map[string]float64{"": 4}
			r.run(2*time.Hour + 20*time.Second + reaction)
			r.mustEvict(r.in(ready)[0], cause)
			r.run(time.Hour)
			if !chosen {
				test.outage = 0
				test.jobs = 0
				test.lostWork = 0
			}
			if f := r.figures.result(); f.Evictions != 1 || f.OutageSeconds != test.outage || f.EvictionsOfJobs != test.jobs || f.LostWork != test.lostWork {
				t.Errorf("%s: got %+v, want %+v", cause, f, test)
			}
		}
	}
}

func TestAnOutageEndsWhenNoPodIsWanted(t *testing.T) {
	for _, end := range []func(*rig){func(r *rig) { r.workloads.delete("w") }, func(r *rig) { r.workloads.scale("w", 0) }} {
		r := newRig(t)
		r.create("")
		r.run(time.Minute)
		r.mustEvict(r.in(ready)[0], capacity.RemovalSurplus)
		r.run(10 * time.Second)
		end(r)
		r.run(time.Hour)
		if got := r.figures.OutageSeconds; got < 10 || got > 10+reaction.Seconds() {
			t.Errorf("got an outage of %v s, want 10 s", got)
		}
	}
}
