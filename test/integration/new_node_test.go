package integration

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Each subtest of TestANewNodeInsteadOfLostWork selects its own offerings by the label "case".
const lostWorkOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: stocked, labels: {case: stocked}, allocatable: {cpu: "64", nvidia.com/gpu: "8"}, cost: 30, provisioningTime: 1s, domains: [{name: a, stock: 100}]}
- {name: slow, labels: {case: speed}, allocatable: {cpu: "8"}, cost: 1, provisioningTime: 7m, domains: [{name: a, stock: 10}]}
- {name: fast, labels: {case: speed}, allocatable: {cpu: "8"}, cost: 2, provisioningTime: 1s, domains: [{name: a, stock: 10}]}
- {name: zoned, labels: {case: zoned}, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 1}, {name: b, stock: 10}]}
- {name: scarce, labels: {case: scarce}, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 3}]}
- {name: alone, labels: {case: alone}, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 10}]}
`

func newUrgentClass(t *testing.T, ns string) string {
	t.Helper()
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent-" + ns}, Value: 1000}
	create(t, class)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := env.client.Delete(ctx, class); err != nil {
			t.Error(err)
		}
	})
	return class.Name
}

func onNodesWith(key, value string) podOption {
	return func(s *corev1.PodSpec) {
		if s.NodeSelector == nil {
			s.NodeSelector = map[string]string{}
		}
		s.NodeSelector[key] = value
	}
}

// countSpared returns how many of these pods still run.
func countSpared(t *testing.T, pods []corev1.Pod) (count int) {
	t.Helper()
	now, failure := running(t.Context(), pods[0].Namespace, pods[0].Labels["app"])
	if failure != "" {
		t.Fatal(failure)
	}
	for _, before := range pods {
		if slices.ContainsFunc(now, func(p corev1.Pod) bool { return p.UID == before.UID }) {
			count++
		}
	}
	return count
}

func expectSpared(t *testing.T, pods []corev1.Pod) {
	t.Helper()
	if got := countSpared(t, pods); got != len(pods) {
		t.Errorf("%d of the Job's %d pods still run", got, len(pods))
	}
}

// refusalsIn counts the requests of a namespace with a wait, by the reason of their condition LaunchRefused. It is empty without one.
func refusalsIn(t *testing.T, ns string) map[string]int {
	t.Helper()
	var all fleetv1alpha1.CapacityRequestList
	if failure := list(t.Context(), &all, client.InNamespace(ns)); failure != "" {
		t.Fatal(failure)
	}
	reasons := map[string]int{}
	for _, request := range all.Items {
		refusal := meta.FindStatusCondition(ptr.Deref(request.Status.Conditions, nil), fleetv1alpha1.ConditionLaunchRefused)
		if request.Spec.PreemptAfter != nil {
			reasons[ptr.Deref(refusal, metav1.Condition{}).Reason]++
		}
	}
	return reasons
}

func expectOneRefusal(t *testing.T, ns, reason string) {
	t.Helper()
	if got := refusalsIn(t, ns); got[reason] != 1 {
		t.Errorf("the waits have ended with %v, want one with %s", got, reason)
	}
}

// endWaits makes the time of all requests in a namespace pass.
func endWaits(t *testing.T, ns string) {
	t.Helper()
	patch := fmt.Sprintf(`{"spec":{"preemptAfter":%q}}`, time.Now().UTC().Format(time.RFC3339))
	var waiting fleetv1alpha1.CapacityRequestList
	if failure := list(t.Context(), &waiting, client.InNamespace(ns)); failure != "" {
		t.Fatal(failure)
	}
	for i := range waiting.Items {
		if err := env.client.Patch(t.Context(), &waiting.Items[i], client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
			t.Fatal(err)
		}
	}
}

func TestANewNodeInsteadOfLostWork(t *testing.T) {
	f := startFleet(t, fleetOptions{offerings: lostWorkOfferings})
	t.Run("one replica does not end a training run", func(t *testing.T) {
		ns := namespace(t, "spared")
		urgent := priorityClass(newUrgentClass(t, ns))
		job(t, ns, "train", 4, requests("nvidia.com/gpu", "8"))
		train := waitRunning(t, ns, "train", 4)
		replicas(t, ns, "serve", 1, requests("nvidia.com/gpu", "1"), urgent)
		serve := waitRunning(t, ns, "serve", 1)[0]
		expectSpared(t, train)
		eventually(t, "an event says what the pod has waited for", func(ctx context.Context) (bool, string) {
			var events corev1.EventList
			failure := list(ctx, &events, client.InNamespace(ns), client.MatchingFields{"involvedObject.name": serve.Name, "reason": "WaitingForNewNode"})
			return len(events.Items) == 1, fmt.Sprint(events.Items, failure)
		})
	})
	t.Run("the node comes from the offering that starts in time", func(t *testing.T) {
		ns := namespace(t, "speed")
		urgent := priorityClass(newUrgentClass(t, ns))
		job(t, ns, "train", 1, requests("cpu", "8"), onNodesWith(corev1.LabelInstanceTypeStable, "fast"))
		train := waitRunning(t, ns, "train", 1)
		replicas(t, ns, "serve", 1, requests("cpu", "8"), onNodesWith("case", "speed"), urgent)
		var node corev1.Node
		if err := env.client.Get(t.Context(), client.ObjectKey{Name: waitRunning(t, ns, "serve", 1)[0].Spec.NodeName}, &node); err != nil {
			t.Fatal(err)
		}
		if got := node.Labels[corev1.LabelInstanceTypeStable]; got != "fast" {
			t.Errorf("the pod runs on a node of the offering %s", got)
		}
		expectSpared(t, train)
		endWaits(t, ns)
		eventually(t, "the pod may move to the slow offering", func(ctx context.Context) (bool, string) {
			var all fleetv1alpha1.CapacityRequestList
			failure := list(ctx, &all, client.InNamespace(ns))
			isLimited := func(r fleetv1alpha1.CapacityRequest) bool {
				return len(r.Spec.SlowOfferings)+len(r.Spec.Exclusions) > 0
			}
			return failure == "" && !slices.ContainsFunc(all.Items, isLimited), fmt.Sprint(all.Items, failure)
		})
	})
	t.Run("stock in another zone is of no use", func(t *testing.T) {
		ns := namespace(t, "zoned")
		urgent := priorityClass(newUrgentClass(t, ns))
		inZone := []podOption{requests("cpu", "8"), onNodesWith("case", "zoned"), onNodesWith(corev1.LabelTopologyZone, "a")}
		job(t, ns, "train", 1, inZone...)
		waitRunning(t, ns, "train", 1)
		replicas(t, ns, "serve", 1, append(inZone, urgent)...)
		waitRunning(t, ns, "serve", 1)
		expectOneRefusal(t, ns, "CapacityShort")
	})
	t.Run("only the pods beyond the stock preempt", func(t *testing.T) {
		ns := namespace(t, "scarce")
		urgent := priorityClass(newUrgentClass(t, ns))
		job(t, ns, "train", 2, requests("cpu", "8"), onNodesWith("case", "scarce"))
		train := waitRunning(t, ns, "train", 2)
		replicas(t, ns, "serve", 2, requests("cpu", "8"), onNodesWith("case", "scarce"), urgent)
		waitRunning(t, ns, "serve", 2)
		if got := countSpared(t, train); got != 1 {
			t.Errorf("%d of the Job's pods still run, want 1", got)
		}
	})
	t.Run("a restart of the autoscaler does not end the wait", func(t *testing.T) {
		ns := namespace(t, "alone")
		urgent := priorityClass(newUrgentClass(t, ns))
		job(t, ns, "train", 1, requests("cpu", "8"), onNodesWith("case", "alone"))
		train := waitRunning(t, ns, "train", 1)
		if err := f.running["autoscaler"].Kill(); err != nil {
			t.Fatal(err)
		}
		replicas(t, ns, "serve", 1, requests("cpu", "8"), onNodesWith("case", "alone"), urgent)
		eventually(t, "the pod waits", func(context.Context) (bool, string) {
			waits := refusalsIn(t, ns)
			return len(waits) > 0, fmt.Sprint(waits)
		})
		f.kill("autoscaler")
		waitRunning(t, ns, "serve", 1)
		expectSpared(t, train)
	})
}

// onlyNodeRunsAJob fills a static node with a Job, and adds an urgent pod that an offering would fit.
func onlyNodeRunsAJob(t *testing.T, ns string, stock int32) {
	t.Helper()
	urgent := priorityClass(newUrgentClass(t, ns))
	staticNode(t, "full", "cpu", "8")
	waitAvailable(t, "cpu-16", stock)
	job(t, ns, "train", 1, requests("cpu", "8"))
	waitRunning(t, ns, "train", 1)
	replicas(t, ns, "serve", 1, requests("cpu", "8"), urgent)
}

func TestNoPodWaitsForANewNodeInADryRun(t *testing.T) {
	startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) { c.Policy.DryRun = true }})
	ns := namespace(t, "dry-run")
	onlyNodeRunsAJob(t, ns, 60)
	waitRunning(t, ns, "serve", 1)
	if got := refusalsIn(t, ns); len(got) > 0 {
		t.Errorf("the pod has waited: %v", got)
	}
}

func TestNoPodWaitsForANewNodeWithoutAProvider(t *testing.T) {
	startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Provider = configv1alpha1.ProviderConfig{None: &configv1alpha1.NoProvider{OfferingsFile: c.Provider.KWOK.OfferingsFile}}
	}})
	ns := namespace(t, "no-provider-waits")
	onlyNodeRunsAJob(t, ns, 0)
	waitRunning(t, ns, "serve", 1)
	if got := refusalsIn(t, ns); len(got) > 0 {
		t.Errorf("the pod has waited: %v", got)
	}
}

func TestACoschedulingGangSparesAJob(t *testing.T) {
	startFleet(t, fleetOptions{values: "coscheduling.enabled=true", autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.SettleTime = nil // the default, which is more than a gang's back-off
	}})
	ns := namespace(t, "coscheduling-spares")
	urgent := priorityClass(newUrgentClass(t, ns))
	staticNode(t, "full", "cpu", "16")
	waitAvailable(t, "cpu-16", 60)
	job(t, ns, "batch", 2, requests("cpu", "8"))
	batch := waitRunning(t, ns, "batch", 2)
	mustApply(t, `{apiVersion: scheduling.x-k8s.io/v1alpha1, kind: PodGroup, metadata: {name: train}, spec: {minMember: 2}}`, "-n", ns)
	for i := range 2 {
		create(t, &corev1.Pod{Spec: podSpec(requests("cpu", "8"), urgent), ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprint("train-", i),
			Labels: map[string]string{"app": "train", "scheduling.x-k8s.io/pod-group": "train"}}})
	}
	waitRunning(t, ns, "train", 2)
	expectSpared(t, batch)
}

func TestAFailedLaunchEndsTheWaitForANewNode(t *testing.T) {
	startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) { c.Provider.KWOK.Faults.FailLaunch = 1 }})
	ns := namespace(t, "failed-launch")
	onlyNodeRunsAJob(t, ns, 60)
	waitRunning(t, ns, "serve", 1)
	expectOneRefusal(t, ns, "CapacityShort")
}

// The only machine in stock never arrives.
func TestPodsWaitForTheLastMachineUntilTheirTimeHasPassed(t *testing.T) {
	const oneMachine = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings: [{name: last, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 1}]}]
`
	f := startFleet(t, fleetOptions{offerings: oneMachine, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Provider.KWOK.RegisterLatency = &metav1.Duration{Duration: time.Hour}
	}})
	ns := namespace(t, "last-machine")
	urgent := priorityClass(newUrgentClass(t, ns))
	staticNode(t, "full", "cpu", "8")
	waitAvailable(t, "last", 1)
	train := job(t, ns, "train", 1, requests("cpu", "8"))
	waitRunning(t, ns, "train", 1)
	for _, name := range []string{"first", "second"} {
		replicas(t, ns, name, 1, requests("cpu", "4"), urgent)
		expectParts(t, []string{"why", "-n", ns, "replicaset/" + name},
			"waits for a new node instead of preempting pods that would lose work. It preempts in", "1 node is on the way")
		waitAvailable(t, "last", 0)
	}

	// The time passes while the scheduler restarts.
	endWaits(t, ns)
	f.kill("scheduler")
	waitRunning(t, ns, "first", 1)
	waitRunning(t, ns, "second", 1)
	remove(t, train) // its next pod would get the machine
	eventually(t, "the machine is planned for no pod", func(ctx context.Context) (bool, string) {
		var upcoming fleetv1alpha1.UpcomingNodeList
		failure := list(ctx, &upcoming)
		hasPlan := func(node fleetv1alpha1.UpcomingNode) bool { return len(node.Spec.Plan) > 0 }
		return failure == "" && !slices.ContainsFunc(upcoming.Items, hasPlan), fmt.Sprint(upcoming.Items, failure)
	})
}
