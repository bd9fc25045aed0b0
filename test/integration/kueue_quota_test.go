package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const (
	followsAnnotation = "fleet.lucy.sh/quota-follows-stock"
	writtenAnnotation = "fleet.lucy.sh/written-quota"
	// ampleNodes is the quota of a queue without options.
	ampleNodes = 64
)

// TestKueueQuotaFollowsStock tests that Kueue preempts, lends and admits in part on the machines that exist, and that the administrator's
// numbers are kept.
func TestKueueQuotaFollowsStock(t *testing.T) {
	c := startSharedCluster(t)
	cases := map[string]func(*tenant){
		"quota-elastic":   elasticJobGoesOnWithoutItsGrowth,
		"quota-in-vain":   jobLargerThanTheStockPreemptsNothing,
		"quota-scheduler": urgentPodsPreemptInAQueueThatDoesNot,
		"quota-reserved":  jobGetsTheUnusedShareOfItsFirstFlavor,
		"quota-strict":    jobLargerThanTheStockBlocksNoStrictQueue,

		"quota-gitops":      restoredQuotaIsLeftAlone,
		"quota-edit":        editedQuotaReturnsAtOptOut,
		"quota-client-side": func(n *tenant) { appliedQuotaIsTheAdministrators(n, "apply") },
		"quota-server-side": func(n *tenant) { appliedQuotaIsTheAdministrators(n, "apply", "--server-side", "--force-conflicts") },
	}
	for name, stock := range map[string]stockKind{"known": knownStock, "cloud": soldOutCloud} {
		cases["quota-priority-"+name] = func(n *tenant) { urgentWorkloadPreemptsOnce(n, stock) }
		cases["quota-cohort-"+name] = func(n *tenant) { queueReclaimsBorrowedMachines(n, stock) }
		cases["quota-partial-"+name] = func(n *tenant) { jobStartsWithThePodsThatHaveMachines(n, stock) }
	}
	c.runTenants(cases)
	// These change a CRD, and stop the manager.
	c.runTenants(map[string]func(*tenant){"quota-effective": overriddenQuotaIsLeftAlone})
	c.runTenants(map[string]func(*tenant){"quota-uninstall": quotaSurvivesTheManager})
}

type stockKind int

const (
	knownStock stockKind = iota
	// soldOutCloud shows its stock only by a failed launch.
	soldOutCloud
)

func (n *tenant) offerNodes(kind stockKind, nodes int32) {
	n.t.Helper()
	o := gpuOffering("gpu", 30, stocks{"a": nodes})
	if kind == soldOutCloud {
		o.StockUnknown = true
		o.Domains = []configv1alpha1.OfferingDomain{{Name: "a", HiddenStock: &nodes}}
		// The tests' delay is shorter than Kueue can take to admit a job again. The nodes would go just before that, and launches are paused.
		o.KeepIdleFor = of(time.Minute)
	}
	n.offer(o)
}

// awaitQuota waits until the first quota of a ClusterQueue or a Cohort is that for so many nodes, with or without a record of the written one.
func (k *kueueCluster) awaitQuota(object client.Object, nodes int64, lowered bool) {
	k.t.Helper()
	what := fmt.Sprintf("%s has quota for %d nodes, lowered: %t", object.GetName(), nodes, lowered)
	eventually(k.t, what, func(ctx context.Context) (bool, string) {
		current := object.DeepCopyObject().(client.Object)
		if err := k.client.Get(ctx, client.ObjectKeyFromObject(object), current); err != nil {
			return false, err.Error()
		}
		var groups []kueue.ResourceGroup
		switch o := current.(type) {
		case *kueue.ClusterQueue:
			groups = o.Spec.ResourceGroups
		case *kueue.Cohort:
			groups = o.Spec.ResourceGroups
		}
		gpus := groups[0].Flavors[0].Resources[0].NominalQuota.Value()
		record := current.GetAnnotations()[writtenAnnotation]
		return gpus == nodes*gpusPerNode && lowered == (record != ""), fmt.Sprintf("%d GPUs, record %q", gpus, record)
	})
}

func (n *tenant) clusterQueue(name string) *kueue.ClusterQueue {
	return &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: n.ns + "-" + name}}
}

func (n *tenant) awaitLowered(queue string, nodes int64) {
	n.t.Helper()
	n.awaitQuota(n.clusterQueue(queue), nodes, true)
}

func (n *tenant) awaitWritten(queue string, nodes int64) {
	n.t.Helper()
	n.awaitQuota(n.clusterQueue(queue), nodes, false)
}

// addFollower offers nodes to a queue with the check that follows the stock. It returns when a known stock has lowered the quota.
func (n *tenant) addFollower(kind stockKind, nodes int32, options ...queueOption) {
	n.t.Helper()
	n.offerNodes(kind, nodes)
	n.addQueue("queue", options...)
	n.followStock("queue")
	if kind == knownStock {
		n.awaitLowered("queue", int64(nodes))
	}
}

// expectPreemptions counts those of the jobs with a prefix. It leaves out the evictions by which a workload without machines returns its quota.
func (n *tenant) expectPreemptions(s tenantState, job string, want int32) {
	n.t.Helper()
	var got int32
	for name, wl := range s.workloads {
		for _, e := range ptr.Deref(wl.Status.SchedulingStats, kueue.SchedulingStats{}).Evictions {
			if e.Reason == kueue.WorkloadEvictedByPreemption && strings.HasPrefix(name, job) {
				got += e.Count
			}
		}
	}
	if got != want {
		n.t.Fatalf("Kueue has preempted %s %d times, want %d%s", job, got, want, s)
	}
}

func lacksQuota(wl *kueue.Workload) bool {
	return wl != nil && apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
}

func urgentWorkloadPreemptsOnce(n *tenant, kind stockKind) {
	n.addFollower(kind, 2, n.newDefaultCheck(), preempting)
	n.addJob("low", 2)
	n.awaitRunning("low")

	n.addJob("high", 2, urgentWorkload)
	n.awaitAdmissions("low", "high")
	if kind == soldOutCloud {
		n.awaitWritten("queue", ampleNodes) // the cloud is tried again
	}
	n.endJob("high")
	n.expectPreemptions(n.awaitAdmissions("low", "high", "low"), "low", 1)
}

// The priority of "own" only says which of its two jobs the other queue loses.
func queueReclaimsBorrowedMachines(n *tenant, kind stockKind) {
	n.offerNodes(kind, 6)
	options := []queueOption{n.newDefaultCheck(), quotaOfNodes(4), n.inCohort, reclaiming(kueue.PreemptionPolicyAny)}
	n.addQueue("queue", options...)
	n.addQueue("other", options...)
	n.followStock("queue", "other")
	if kind == knownStock {
		n.awaitLowered("queue", 3)
		n.awaitLowered("other", 3)
	}
	n.addJob("own", 4, inQueue("other"), urgentWorkload)
	n.awaitRunning("own")
	n.addJob("borrowed", 2, inQueue("other"))
	n.awaitRunning("borrowed")

	n.addJob("lender", 2)
	s := n.awaitAdmissions("own", "borrowed", "lender")
	n.expectPreemptions(s, "borrowed", 1)
	n.expectEvictions(s, "own", 0)
}

func jobStartsWithThePodsThatHaveMachines(n *tenant, kind stockKind) {
	n.addFollower(kind, 3, n.newDefaultCheck())
	n.addJob("flexible", 5, func(j *batchv1.Job) { j.Annotations = map[string]string{"kueue.x-k8s.io/job-min-parallelism": "2"} })
	s := n.await("flexible is admitted", func(s tenantState) bool { return is(s.workloads["flexible"], kueue.WorkloadAdmitted) })
	if count := *s.workloads["flexible"].Status.Admission.PodSetAssignments[0].Count; count != 3 {
		n.t.Fatalf("flexible is admitted with %d pods, want 3%s", count, s)
	}
	n.await("3 pods run", func(s tenantState) bool { return len(s.running("flexible")) == 3 })
}

func elasticJobGoesOnWithoutItsGrowth(n *tenant) {
	n.addFollower(knownStock, 2, n.newDefaultCheck())
	n.addJob("grow", 2, func(j *batchv1.Job) {
		j.Annotations = map[string]string{"kueue.x-k8s.io/elastic-job": "true"}
		j.Spec.Completions = new(int32(100))
	})
	first := n.awaitRunning("grow").running("grow")

	n.kubectl("patch", "job", "grow", "--type=merge", "-p", `{"spec":{"parallelism":4}}`)
	n.await("Kueue has no quota for the growth", func(tenantState) bool {
		var all kueue.WorkloadList
		n.read(&all, client.InNamespace(n.ns))
		return slices.ContainsFunc(all.Items, func(wl kueue.Workload) bool { return wl.Spec.PodSets[0].Count == 4 && lacksQuota(&wl) })
	})
	for _, pod := range first {
		n.kubectl("patch", "pod", pod.Name, "--subresource=status", "--type=merge", "-p", `{"status":{"phase":"Succeeded"}}`)
	}
	n.await("two other pods run", func(s tenantState) bool {
		return len(slices.DeleteFunc(s.running("grow"), func(p corev1.Pod) bool { return p.UID == first[0].UID || p.UID == first[1].UID })) == 2
	})
}

// A gang that is old enough to collect must not get the quota either. The witness shows that Drover and Kueue have seen it at that age.
func jobLargerThanTheStockPreemptsNothing(n *tenant) {
	check := n.newCheck(fleetv1alpha1.CapacityCheckConfigSpec{CollectAfter: of(time.Second)})
	n.addFollower(knownStock, 2, check, preempting, quotaOfNodes(4))
	n.addJob("low", 2)
	n.awaitRunning("low")

	n.addJob("high", 4, urgentWorkload)
	n.await("Kueue has no quota for high", func(s tenantState) bool { return lacksQuota(s.workloads["high"]) })
	n.addJob("witness", 1)
	n.offerNodes(knownStock, 3)
	n.expectEvictions(n.awaitAdmissions("low", "witness"), "low", 0)

	n.offerNodes(knownStock, 4)
	n.expectPreemptions(n.awaitAdmissions("low", "witness", "high"), "low", 1)
}

// With the written quota, Kueue would admit the job and the scheduler would preempt for it.
func urgentPodsPreemptInAQueueThatDoesNot(n *tenant) {
	n.addFollower(knownStock, 1, n.newDefaultCheck())
	n.addJob("low", 1)
	n.awaitRunning("low")

	n.addJob("high", 1, urgentPods)
	n.awaitAdmissions("low", "high")
}

func jobLargerThanTheStockBlocksNoStrictQueue(n *tenant) {
	n.addFollower(knownStock, 1, n.newCheck(fleetv1alpha1.CapacityCheckConfigSpec{Timeout: of(3 * time.Second)}), strictFIFO)
	n.addJob("large", 2, urgentWorkload)
	n.await("large is queued", func(s tenantState) bool { return s.workloads["large"] != nil })
	n.addJob("small", 1)
	n.awaitAdmissions("small")
}

func jobGetsTheUnusedShareOfItsFirstFlavor(n *tenant) {
	n.offer(gpuOffering("reserved", 1, stocks{spotZone: 4}), gpuOffering("demand", 30, stocks{demandZone: 50}))
	options := []queueOption{n.newDefaultCheck(), n.flavorsByZone()}
	n.addQueue("queue", options...)
	n.addQueue("other", options...)
	n.followStock("queue", "other")
	n.awaitLowered("other", 4)
	n.addJob("train", 3)
	n.expectPodsBy(n.awaitRunning("train"), "train", corev1.LabelTopologyZone, map[string]int{spotZone: 3})
	n.awaitLowered("other", 1)
}
