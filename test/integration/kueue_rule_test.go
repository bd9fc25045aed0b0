package integration

import (
	"slices"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// TestKueueIsNeverWorseOff tests that the check and the class strand no job, follow Kueue's priorities and order, and serve running gangs first.
func TestKueueIsNeverWorseOff(t *testing.T) {
	startSharedCluster(t).runTenants(map[string]func(*tenant){
		"pinned": lostPodMovesToAnotherOffering,
		"volume": jobRunsInTheZoneOfItsVolume,
		"taints": jobStaysOffNodesThatAreTaintedForOthers,

		"minimum":      jobStartsWithItsMinimum,
		"spread-check": func(n *tenant) { jobIsSpreadByItsName(n, n.newDefaultCheck()) },
		"spread-class": func(n *tenant) { jobIsSpreadByItsName(n, n.newClass()) },

		"priority-check": func(n *tenant) { urgentPodsPreempt(n, n.newDefaultCheck()) },
		"priority-class": func(n *tenant) { urgentPodsPreempt(n, n.newClass()) },
		"in-vain":        jobLargerThanTheStockPreemptsOnce,
		"victims-rack":   gangReclaimsOneRack,
		"victims-half":   urgentJobGetsOneOfTwoHalfEmptyNodes,

		"strict":  smallJobDoesNotOvertakeInAStrictQueue,
		"backoff": freeCapacityEndsABackoff,

		"one-stock": checkAndClassShareOneOrder,

		"member":    runningGangGetsTheMachineThatComesBack,
		"hot-swap":  despiteOldCopies(evictedGangIsAdmittedAgainFirst),
		"preferred": gangGetsTheRackThatItPrefers,

		"kube-scheduler-check": func(n *tenant) { jobOfKubeSchedulerGetsItsNodes(n, n.newDefaultCheck()) },
		"kube-scheduler-class": func(n *tenant) { jobOfKubeSchedulerGetsItsNodes(n, n.newClass()) },
		"too-large-check":      func(n *tenant) { tooLargeJobRunsWhenAnOfferingFits(n, n.newDefaultCheck()) },
		"too-large-class":      func(n *tenant) { tooLargeJobRunsWhenAnOfferingFits(n, n.newClass()) },
		"class-retries":        waitingJobOutlastsTheRetriesOfTheClass,
		"copies":               copiesOfAJobDoNotShareAPromise,
		"stopped":              jobThatIsStoppedInItsBackoffStaysStopped,
	})
}

// TestKueueWithoutFailFast has a Kueue that waits for the replacement of a node, and does not evict the gang.
func TestKueueWithoutFailFast(t *testing.T) {
	restartKueue(t, "without-fail-fast", kueuemanager.Options{FeatureGates: map[string]bool{"TASFailedNodeReplacementFailFast": false}})
	startSharedCluster(t).runTenants(map[string]func(*tenant){"hot-swap-drained": despiteOldCopies(drainedNodeIsReplacedInItsRack)})
}

func lostPodMovesToAnotherOffering(n *tenant) {
	onDemand := gpuOffering("demand", 30, stocks{"a": 20})
	n.offer(gpuOffering("spot", 10, stocks{"a": 4}), onDemand)
	n.addQueue("queue", n.newDefaultCheck())
	n.addJob("gang", 4)
	s := n.awaitRunning("gang")
	n.expectPodsBy(s, "gang", corev1.LabelInstanceTypeStable, map[string]int{n.ns + "-spot": 4})

	n.offer(gpuOffering("spot", 10, stocks{"a": 3}), onDemand)
	n.loseNode(s.nodeOf("gang"))
	s = n.awaitAdmissions("gang")
	n.expectPodsBy(s, "gang", corev1.LabelInstanceTypeStable, map[string]int{n.ns + "-spot": 3, n.ns + "-demand": 1})
}

func jobRunsInTheZoneOfItsVolume(n *tenant) {
	n.offer(gpuOffering("cheap", 20, stocks{"a": 8}), gpuOffering("dear", 30, stocks{"b": 8}))
	n.addVolume("b")
	n.addQueue("queue", n.newDefaultCheck())
	n.addJob("train", 2, volumeIn("b"))
	n.expectPodsBy(n.awaitRunning("train"), "train", corev1.LabelTopologyZone, map[string]int{"b": 2})
}

func jobStaysOffNodesThatAreTaintedForOthers(n *tenant) {
	gpu := gpuOffering("gpu", 30, stocks{"a": 4})
	gpu.Taints = []corev1.Taint{{Key: "dedicated", Value: "research", Effect: corev1.TaintEffectNoSchedule}}
	cpu := gpuOffering("cpu", 1, stocks{"a": 50})
	delete(cpu.Allocatable, "nvidia.com/gpu")
	n.offer(gpu, cpu)
	check := n.newDefaultCheck()
	n.addQueue("queue", check)
	n.addQueue("research", check, func(_ *kueue.ClusterQueueSpec, flavor *kueue.ResourceFlavorSpec) {
		flavor.Tolerations = []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpExists}}
	})
	n.addJob("research", 1, inQueue("research"))
	n.awaitRunning("research")

	n.addJob("other-team", 1)
	n.awaitWaiting("other-team")

	n.addJob("etl", 2, podsNeed(8, corev1.ResourceCPU))
	n.expectPodsBy(n.awaitRunning("etl"), "etl", corev1.LabelInstanceTypeStable, map[string]int{n.ns + "-cpu": 2})
}

func jobStartsWithItsMinimum(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 3}))
	n.addQueue("queue", n.newDefaultCheck())
	n.addJob("sweep", 4, func(j *batchv1.Job) { j.Annotations = map[string]string{"kueue.x-k8s.io/job-min-parallelism": "2"} })
	n.await("three pods of sweep run", func(s tenantState) bool { return len(s.running("sweep")) == 3 })
}

func jobIsSpreadByItsName(n *tenant, check queueOption) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 2, "b": 2}))
	n.addQueue("queue", check)
	n.addJob("train", 4, podsNeed(1, "nvidia.com/gpu"), func(j *batchv1.Job) {
		j.Spec.Template.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
			TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, MinDomains: new(int32(2)), WhenUnsatisfiable: corev1.DoNotSchedule,
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"job-name": "train"}},
		}}
	})
	n.expectPodsBy(n.awaitRunning("train"), "train", corev1.LabelTopologyZone, map[string]int{"a": 2, "b": 2})
}

// There is quota for all jobs, so only the scheduler preempts.
func urgentPodsPreempt(n *tenant, check queueOption) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.addQueue("queue", check, preempting)
	n.addJob("low", 4)
	n.awaitRunning("low")

	n.addJob("high", 4, urgentPods)
	n.awaitAdmissions("low", "high")
}

func jobLargerThanTheStockPreemptsOnce(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 2}))
	config := fleetv1alpha1.CapacityCheckConfigSpec{Timeout: of(6 * time.Second), BackoffBase: of(3 * time.Second), BackoffMax: of(3 * time.Second)}
	n.addQueue("queue", n.newCheck(config), preempting, quotaOfNodes(4))
	n.addJob("low", 2)
	n.awaitRunning("low")

	n.addJob("high", 4, urgentWorkload)
	n.awaitBackoff("high")
	n.awaitRunning("low")
	// The timeout is longer than the back-off. So when that of a new job is over, Drover has seen the back-off expire.
	n.addJob("witness", 1)
	s := n.await("witness has waited for its timeout", func(s tenantState) bool {
		if high := s.workloads["high"]; !backsOff(high) || evictionsOf(high) != 1 {
			n.t.Fatalf("high is queued again, although the stock cannot carry it:%s", s)
		}
		return evictionsOf(orEmpty(s.workloads["witness"])) > 0
	})
	n.expectEvictions(s, "low", 1)
	n.endJob("witness")

	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.awaitRunning("high")
}

func smallJobDoesNotOvertakeInAStrictQueue(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.addQueue("queue", n.newDefaultCheck(), strictFIFO)
	n.addJob("first", 2)
	n.awaitRunning("first")
	n.addJob("large", 4)
	n.awaitWaiting("large")
	n.addJob("small", 2)
	n.awaitWaiting("small")

	n.endJob("first")
	n.awaitAdmissions("first", "large")
	n.endJob("large")
	n.awaitAdmissions("first", "large", "small")
}

func freeCapacityEndsABackoff(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 1}))
	config := fleetv1alpha1.CapacityCheckConfigSpec{Timeout: of(3 * time.Second), BackoffBase: of(time.Hour), BackoffMax: of(time.Hour)}
	n.addQueue("queue", n.newCheck(config), strictFIFO)
	n.addJob("first", 1)
	n.awaitRunning("first")
	n.addJob("high", 1, urgentWorkload)
	n.awaitBackoff("high")
	n.addJob("later", 1)
	n.awaitWaiting("later")

	n.endJob("first")
	n.awaitAdmissions("first", "high")
	n.endJob("high")
	n.awaitAdmissions("first", "high", "later")
}

// Each job needs the whole stock. If that were given twice, a job would be admitted before the test has ended the previous one.
func checkAndClassShareOneOrder(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 0}))
	n.addQueue("check", n.newDefaultCheck())
	n.addQueue("class", n.newClass())
	enqueue := func(job string, options ...jobOption) {
		n.addJob(job, 2, options...)
		n.awaitWaiting(job)
	}
	enqueue("old", inQueue("class"))
	enqueue("middle", inQueue("check"))
	enqueue("young", inQueue("class"))
	enqueue("urgent-old", inQueue("check"), urgentWorkload)
	enqueue("urgent-young", inQueue("class"), urgentWorkload)

	n.offer(gpuOffering("gpu", 30, stocks{"a": 2}))
	order := []string{"urgent-old", "urgent-young", "old", "middle", "young"}
	for i, job := range order {
		n.awaitAdmissions(order[:i+1]...)
		n.endJob(job)
	}
}

// The Job controller replaces the lost pod after ten seconds. Until then, no pod asks for the machine.
func runningGangGetsTheMachineThatComesBack(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 4}))
	n.addQueue("queue", n.newDefaultCheck())
	n.addJob("gang", 4)
	s := n.awaitRunning("gang")
	n.addJob("later", 1)
	n.awaitWaiting("later")

	n.loseNode(s.nodeOf("gang"))
	n.awaitAdmissions("gang")
	n.endJob("gang")
	n.awaitAdmissions("gang", "later")
}

// The waiting job would fit on the three nodes that the eviction frees. Kueue may find the new node before it evicts
// the gang, so the test does not count evictions.
func evictedGangIsAdmittedAgainFirst(n *tenant) {
	n.offerRacks(stocks{"a/r1": 4})
	n.addJob("gang", 4, requiresRack)
	s := n.awaitRunning("gang")
	n.addJob("later", 3, requiresRack)
	n.awaitWaiting("later")

	n.loseNode(s.nodeOf("gang"))
	n.awaitReplacement("gang", func(s tenantState) bool {
		if slices.Contains(s.admissions, "later") {
			n.t.Fatalf("the waiting job has got the machines of the gang:%s", s)
		}
		return s.runsCompletely("gang")
	})
	n.endJob("gang")
	n.awaitRunning("later")
}

func gangGetsTheRackThatItPrefers(n *tenant) {
	n.offerRacks(stocks{"a/r1": 2, "b/r2": 3, "c/r3": 8})
	n.addJob("gang", 6, prefersRack)
	n.expectPodsBy(n.awaitRunning("gang"), "gang", fleetv1alpha1.LabelRack, map[string]int{"r3": 6})
}

func drainedNodeIsReplacedInItsRack(n *tenant) {
	n.offerRacks(stocks{"a/r1": 8, "a/r2": 8})
	n.addJob("gang", 4, requiresRack)
	before := n.awaitRunning("gang")

	drained := before.nodeOf("gang")
	n.kubectl("drain", drained, "--ignore-daemonsets", "--timeout="+waitTimeout.String())
	n.await("the Job has replaced the evicted pod", func(s tenantState) bool { return len(s.podsNotIn(before)) > 0 })
	n.loseNode(drained)
	n.awaitReplacement("gang", func(s tenantState) bool { return s.runsCompletely("gang") })
	after := n.awaitAdmissions("gang")
	n.expectPodsBy(after, "gang", fleetv1alpha1.LabelRack, before.podsBy("gang", fleetv1alpha1.LabelRack))
	if gone := before.podsNotIn(after); len(gone) != 1 {
		n.t.Errorf("the pods %v are gone, want only that of the drained node:%s", gone, after)
	}
}
