package admission

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// runner is a job of one pod.
type runner struct {
	name, queue string
	// node counts from 1. Zero: Kueue has preempted the job for the workload w.
	node, gpus int
	priority   int32
}

func gpuList(n int) corev1.ResourceList {
	return corev1.ResourceList{"nvidia.com/gpu": *resource.NewQuantity(int64(n), resource.DecimalSI)}
}

// charged sets the size of the pods of a workload with quota.
func charged(wl *kueue.Workload, gpus int) *kueue.Workload {
	podSpec(wl).Containers[0].Resources.Requests = gpuList(gpus)
	wl.Status.Admission.PodSetAssignments[0].ResourceUsage = gpuList(gpus * int(wl.Spec.PodSets[0].Count))
	return wl
}

func cohortQueue(name string, nominal int, policy kueue.ClusterQueuePreemption) *kueue.ClusterQueue {
	quota := kueue.ResourceQuota{Name: "nvidia.com/gpu", NominalQuota: gpuList(nominal)["nvidia.com/gpu"]}
	return &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.ClusterQueueSpec{
		CohortName: "all", Preemption: &policy,
		ResourceGroups: []kueue.ResourceGroup{{
			CoveredResources: []corev1.ResourceName{"nvidia.com/gpu"}, Flavors: []kueue.FlavorQuotas{{Name: "gpu", Resources: []kueue.ResourceQuota{quota}}},
		}},
	}}
}

// withRunners returns a cluster with the nodes 1 and 2 in one rack, and 3 and 4 in another.
func withRunners(t *testing.T, stock int32, runners []runner, queues ...client.Object) *fleetOverTime {
	t.Helper()
	l := newTimeline(t, defaultSpec, exact, stock, queues...)
	l.ready(2, "rack", "a")
	l.ready(2, "rack", "b")
	for i, r := range runners {
		wl := charged(reservedFor(r.name, 1, time.Hour), r.gpus)
		wl.Spec.Priority = &r.priority
		wl.Status.AdmissionChecks[0].State = kueue.CheckStateReady
		wl.Status.Admission.ClusterQueue = kueue.ClusterQueueReference(r.queue)
		state := metav1.Condition{Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(now.Add(time.Duration(i-60) * time.Minute))}
		if r.node == 0 {
			wl.Status = kueue.WorkloadStatus{}
			state.Type = kueue.WorkloadPreempted
			state.Message = "Preempted to accommodate a workload (UID: w, JobUID: j) due to reclamation; preemptor path: /all/q; preemptee path: /all/" + r.queue
		} else {
			pod := builders.Pod(r.name, "pod").Requests("nvidia.com/gpu", fmt.Sprint(r.gpus)).Node(fmt.Sprint("n", r.node)).Obj()
			pod.Annotations = map[string]string{kueue.WorkloadAnnotation: r.name}
			l.create(pod)
		}
		wl.Status.Conditions = append(wl.Status.Conditions, state)
		l.create(wl)
	}
	return l
}

func (l *fleetOverTime) submitAndSettle(wl *kueue.Workload) {
	l.t.Helper()
	l.submit(wl)
	l.settle()
}

func (l *fleetOverTime) settle() {
	l.t.Helper()
	l.clock.SetTime(l.clock.Now().Add(settle))
	l.pass()
}

func (l *fleetOverTime) cordonForRemoval(name string) *corev1.Node {
	l.t.Helper()
	node := &corev1.Node{}
	if err := l.client.Get(l.t.Context(), client.ObjectKey{Name: name}, node); err != nil {
		l.t.Fatal(err)
	}
	l.update(node, func() {
		node.Spec.Unschedulable = true
		node.Spec.Taints = []corev1.Taint{{Key: fleetv1alpha1.TaintReclaiming, Effect: corev1.TaintEffectNoSchedule}}
	})
	return node
}

func (l *fleetOverTime) evicted(runners []runner) (names []string) {
	for _, r := range runners {
		if apimeta.IsStatusConditionTrue(l.workload(r.name).Status.Conditions, kueue.WorkloadEvicted) {
			names = append(names, r.name)
		}
	}
	return names
}

func TestOnlyWorkloadsThatHelpAndThatThePolicyAllowsAreEvicted(t *testing.T) {
	type policy = kueue.ClusterQueuePreemption
	within := policy{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
	reclaim := policy{ReclaimWithinCohort: kueue.PreemptionPolicyAny}
	single := func() *kueue.Workload { return reservedFor("w", 1, 0) }
	gang := func() *kueue.Workload { return inOneRack("w", 2) }
	full := func(queue string) []runner {
		return []runner{{"1", queue, 1, 8, 0}, {"2", queue, 2, 8, 0}, {"3", queue, 3, 8, 0}, {"4", queue, 4, 8, 0}}
	}
	onePerRack := []runner{{"1", "other", 1, 8, 0}, {"3", "other", 3, 8, 0}}
	inVain := append([]runner{{"2", "other", 0, 8, 0}, {"4", "other", 0, 8, 0}}, onePerRack...)
	for name, c := range map[string]struct {
		w       *kueue.Workload
		policy  policy
		runners []runner
		// own and other are the nominal quotas.
		own, other int
		stock      int32
		want       []string
	}{
		"one of two half-empty nodes": {w: single(), policy: within, own: 32, want: []string{"half"},
			runners: []runner{{"half", "q", 1, 4, 0}, {"important", "q", 2, 4, 200}, {"a", "q", 3, 4, 0}, {"b", "q", 3, 4, 0}, {"whole", "q", 4, 8, 0}}},
		"the lowest priority": {w: single(), policy: within, own: 32, want: []string{"a", "b"},
			runners: []runner{{"a", "q", 1, 4, 0}, {"b", "q", 1, 4, 0}, {"2", "q", 2, 4, 1}, {"3", "q", 3, 8, 1}, {"4", "q", 4, 8, 1}}},
		"one rack":             {w: gang(), policy: within, own: 64, runners: full("q"), want: []string{"3", "4"}},
		"more than a rack":     {w: inOneRack("w", 3), policy: within, own: 64, runners: full("q")},
		"the stock has a node": {w: single(), policy: within, own: 64, runners: full("q"), stock: 1},
		"no policy":            {w: single(), own: 64, runners: full("q")},
		"each rack has an equal priority": {w: gang(), policy: within, own: 64,
			runners: []runner{{"1", "q", 1, 8, 100}, {"2", "q", 2, 8, 0}, {"3", "q", 3, 8, 100}, {"4", "q", 4, 8, 0}}},
		"the policy is only for its own queue": {w: single(), policy: within, own: 32, runners: full("other")},

		"a queue that borrows":               {w: gang(), policy: reclaim, own: 16, other: 16, runners: full("other"), want: []string{"3", "4"}},
		"a queue that borrows too little":    {w: gang(), policy: reclaim, own: 16, other: 24, runners: full("other")},
		"a queue within its quota":           {w: gang(), policy: reclaim, own: 16, other: 16, runners: onePerRack},
		"the preemptor borrows":              {w: gang(), policy: reclaim, own: 8, other: 16, runners: full("other")},
		"Kueue's victims were in both racks": {w: gang(), policy: reclaim, own: 16, other: 16, runners: inVain, want: []string{"3"}},
		"the borrower has a higher priority": {w: single(), policy: policy{ReclaimWithinCohort: kueue.PreemptionPolicyLowerPriority}, own: 16,
			runners: []runner{{"1", "other", 1, 8, 200}, {"2", "other", 2, 8, 200}, {"3", "other", 3, 8, 200}, {"4", "other", 4, 8, 200}}},
	} {
		t.Run(name, func(t *testing.T) {
			l := withRunners(t, c.stock, c.runners, cohortQueue("q", c.own, c.policy), cohortQueue("other", c.other, policy{}))
			l.submitAndSettle(charged(prioritized(c.w), 8))
			// Their pods still run. Neither another pass nor a restart evicts more.
			l.settle()
			l.Controller = newTestController(t, l.client, l.clock)
			l.pass()
			l.settle()
			if got := l.evicted(c.runners); !slices.Equal(got, c.want) {
				t.Fatalf("%q are evicted, want %q", got, c.want)
			}
			if reason := l.chosen("w").Reason; (reason == workloads.ReasonPodsTerminating) != (len(c.want) > 0) {
				t.Errorf("w has the reason %s", reason)
			}
		})
	}
}

func TestAVictimDoesNotGetItsNodeBack(t *testing.T) {
	runners := []runner{{"1", "other", 1, 8, 200}, {"2", "other", 2, 8, 200}, {"3", "other", 3, 8, 200}, {"4", "other", 4, 8, 200}}
	reclaim := kueue.ClusterQueuePreemption{ReclaimWithinCohort: kueue.PreemptionPolicyAny}
	l := withRunners(t, 0, runners, cohortQueue("q", 32, reclaim), cohortQueue("other", 0, kueue.ClusterQueuePreemption{}))
	l.submitAndSettle(charged(reservedFor("w", 1, 0), 8))
	if got := l.evicted(runners); !slices.Equal(got, []string{"4"}) {
		t.Fatalf("%q are evicted, want the newest", got)
	}

	// The victim stops, and gets quota again, as the cohort has more quota than nodes.
	if err := l.client.Delete(t.Context(), builders.Pod("4", "pod").Obj()); err != nil {
		t.Fatal(err)
	}
	l.changeStatus("4", func(s *kueue.WorkloadStatus) {
		preempted := *apimeta.FindStatusCondition(s.Conditions, kueue.WorkloadPreempted)
		preempted.Status = metav1.ConditionFalse
		preempted.Message = "Previously: " + preempted.Message
		again := reservedFor("4", 1, 0).Status
		s.AdmissionChecks = again.AdmissionChecks
		s.Conditions = append(again.Conditions, preempted)
	})
	l.Controller = newTestController(t, l.client, l.clock)
	l.pass()
	l.is("w", assess.ReasonNodesReady, 0, keepsQuota)
	l.is("4", assess.ReasonCapacityShort, 0, keepsQuota)
}

func TestNoVictimIsEvictedThatCouldNotHelp(t *testing.T) {
	runners := []runner{{"1", "other", 1, 8, 0}, {"2", "other", 2, 8, 0}, {"3", "other", 3, 8, 0}, {"4", "other", 4, 8, 0}}
	for name, change := range map[string]func(*fleetOverTime, *kueue.ClusterQueue, *kueue.Workload){
		"without a check, it would take its node again": func(l *fleetOverTime, _ *kueue.ClusterQueue, _ *kueue.Workload) {
			for _, r := range runners {
				l.changeStatus(r.name, func(s *kueue.WorkloadStatus) { s.AdmissionChecks = nil })
			}
		},
		"its queue is on hold": func(l *fleetOverTime, other *kueue.ClusterQueue, _ *kueue.Workload) {
			l.update(other, func() { other.Spec.StopPolicy = new(kueue.Hold) })
		},
		"another cluster may get the preemptor": func(_ *fleetOverTime, _ *kueue.ClusterQueue, w *kueue.Workload) {
			w.Labels = map[string]string{kueue.MultiKueueOriginLabel: "manager"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			other := cohortQueue("other", 0, kueue.ClusterQueuePreemption{})
			l := withRunners(t, 0, runners, cohortQueue("q", 32, kueue.ClusterQueuePreemption{ReclaimWithinCohort: kueue.PreemptionPolicyAny}), other)
			w := charged(reservedFor("w", 1, 0), 8)
			change(l, other, w)
			l.submitAndSettle(w)
			if got := l.evicted(runners); len(got) > 0 {
				t.Errorf("%q are evicted", got)
			}
		})
	}
}

func TestAPreemptorLeavesTheNodesThatAnotherWorkloadCollects(t *testing.T) {
	runners := []runner{{"2", "other", 2, 8, 0}, {"3", "q", 3, 8, 0}, {"4", "other", 4, 8, 0}}
	within := kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
	l := withRunners(t, 0, runners, cohortQueue("q", 32, within), cohortQueue("other", 32, kueue.ClusterQueuePreemption{}))
	gang := charged(inOneRack("gang", 2), 8)
	gang.Spec.Priority = new(int32(1000))
	gang.Status.Admission.ClusterQueue = "other"
	podSpec(gang).NodeSelector = map[string]string{"rack": "a"}
	l.submit(gang)
	l.clock.SetTime(l.clock.Now().Add(defaultSpec.WithDefaults().CollectAfter.Duration))
	l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) { ac.Status.ObservedTime = new(metav1.NewTime(l.clock.Now())) })
	l.pass()

	l.submitAndSettle(charged(prioritized(reservedFor("w", 1, 0)), 8))
	l.pass()
	if got := l.evicted(runners); !slices.Equal(got, []string{"3"}) {
		t.Errorf("%q are evicted, want the job in the other rack", got)
	}
	if w, gang := l.chosen("w").Reason, l.chosen("gang").Reason; w != workloads.ReasonPodsTerminating || gang != "Collecting" {
		t.Errorf("w has the reason %s, and the gang %s", w, gang)
	}
}

func TestNothingIsEvictedWhileAMachineReturnsToTheStock(t *testing.T) {
	runners := []runner{{"2", "q", 2, 8, 0}, {"3", "q", 3, 8, 0}, {"4", "q", 4, 8, 0}}
	l := withRunners(t, 0, runners, cohortQueue("q", 32, kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}))
	expect := func(when string, want int) {
		t.Helper()
		l.pass()
		l.settle()
		if got := l.evicted(runners); len(got) != want {
			t.Fatalf("%s, %q are evicted; want %d", when, got, want)
		}
	}
	idle := l.cordonForRemoval("n1")
	l.submit(charged(prioritized(reservedFor("w", 1, 0)), 8))
	expect("while an idle node is removed", 0)

	if err := l.client.Delete(t.Context(), idle); err != nil {
		t.Fatal(err)
	}
	l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) { ac.Status.Terminating = new(int32(1)) })
	expect("while its machine terminates", 0)

	l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) { ac.Status.Terminating = new(int32(0)) })
	expect("when another cluster has got the machine", 1)
}

func TestAPreemptorKeepsItsIdleNodeBeforeItEvicts(t *testing.T) {
	runners := []runner{{"1", "q", 1, 8, 0}, {"3", "q", 3, 8, 200}}
	l := withRunners(t, 0, runners, cohortQueue("q", 32, kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}))
	l.submit(charged(prioritized(inOneRack("w", 2)), 8))
	if got := l.evicted(runners); len(got) > 0 {
		t.Errorf("%q are evicted at once", got)
	}
	l.is("w", workloads.ReasonPodsTerminating, 1, keepsQuota)
}

func TestNewNodesAreLaunchedBeforeVictimsAreEvictedForTheRest(t *testing.T) {
	runners := []runner{{"1", "q", 1, 8, 200}, {"2", "q", 2, 8, 200}, {"3", "q", 3, 8, 0}, {"4", "q", 4, 8, 0}}
	for _, launches := range []bool{true, false} {
		l := withRunners(t, 1, runners, cohortQueue("q", 64, kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}))
		l.submitAndSettle(charged(prioritized(reservedFor("w", 3, 0)), 8))
		l.is("w", workloads.ReasonPodsTerminating, 1, keepsQuota)
		if got := l.evicted(runners); len(got) > 0 {
			t.Fatalf("%q are evicted before the launch", got)
		}
		var want []string
		if launches {
			l.ready(1)
			l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.AvailableCount = 0 })
			want = []string{"3", "4"}
		}
		for range 3 {
			l.settle()
		}
		if got := l.evicted(runners); !slices.Equal(got, want) {
			t.Errorf("with a launch: %t, %q are evicted; want %q", launches, got, want)
		}
		if !launches {
			l.is("w", assess.ReasonCapacityShort, 0, keepsQuota)
		}
	}
}

// Kueue's victims have left one node in each rack, and both nodes were being removed before the gang got its quota.
func TestARequestForNewNodesStaysWhileAMachineReturns(t *testing.T) {
	runners := []runner{{"1", "q", 1, 8, 0}, {"3", "q", 3, 8, 0}}
	for _, returns := range []bool{true, false} {
		l := withRunners(t, 1, runners, cohortQueue("q", 32, kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}))
		if err := l.client.Delete(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n2"}}); err != nil {
			t.Fatal(err)
		}
		l.changeOffering(atomicInRacks("a", "b"))
		drained := l.cordonForRemoval("n4")
		l.submit(charged(prioritized(inOneRack("w", 2)), 8))
		l.is("w", workloads.ReasonPodsTerminating, 1, keepsQuota)
		for range 4 {
			l.settle()
		}
		l.is("w", workloads.ReasonPodsTerminating, 1, keepsQuota)

		var want []string
		if returns {
			l.update(drained, func() { drained.Spec = corev1.NodeSpec{} })
			want = []string{"3"}
		} else {
			l.ready(1, "rack", "a")
			l.cordonForRemoval("n5") // a machine of the other rack is no reason to wait
			if err := l.client.Delete(t.Context(), drained); err != nil {
				t.Fatal(err)
			}
		}
		for range 3 {
			l.settle()
		}
		if got := l.evicted(runners); !slices.Equal(got, want) {
			t.Errorf("with the node back: %t, %q are evicted; want %q", returns, got, want)
		}
		if !returns {
			l.is("w", assess.ReasonCapacityShort, 0, keepsQuota)
		}
	}
}
