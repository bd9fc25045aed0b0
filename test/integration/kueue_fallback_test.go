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

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/kueue/admission"
)

const allowedFlavors = "kueue.x-k8s.io/workload-allowed-resource-flavors"

// TestKueueFallback tests the fallback to another flavor on a Kueue with the gate ConcurrentAdmission. TestKueueStaysOnAFlavor has the
// case without the gate.
func TestKueueFallback(t *testing.T) {
	restart := func() {
		if err := stopKueue(); err != nil {
			t.Fatal(err)
		}
	}
	restart()
	t.Cleanup(restart)
	runKueue(t, "ConcurrentAdmission")
	t.Run("hints", fallbackOnHints)
	t.Run("fleet", fallbackOnTheFleet)
}

func fallbackOnHints(t *testing.T) {
	all := startKueueAlone(t)

	t.Run("the queue's order decides, and an eviction starts over", func(t *testing.T) {
		k := all.in(t, "kueue-fallback")
		k.hint("first", 1)
		k.hint("second", 2)
		k.hint("third", 9)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "16", "first", "second", "third")
		k.job("train", 2, "8")
		wl := k.untilIn("train", "second")
		if n := evictionsOf(wl); n != 1 {
			t.Errorf("%d evictions for one move", n)
		}
		k.job("next", 2, "8")
		k.untilIn("next", "third")
		k.hint("first", 2)
		k.untilHintsAreSeen()
		k.activate("train", false)
		k.untilJob("train", "releases its quota", func(wl *kueue.Workload) bool { return !is(wl, kueue.WorkloadQuotaReserved) })
		k.activate("train", true)
		k.untilIn("train", "first")
	})

	t.Run("a back-off ends when a flavor gets capacity", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-later")
		k.hint("first", 0)
		k.hint("second", 1)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{Timeout: of(0), BackoffBase: of(time.Hour), BackoffMax: of(time.Hour)}, "16", "first", "second")
		k.job("train", 2, "8")
		k.untilJob("train", "backs off, and shows why each flavor has lost", func(wl *kueue.Workload) bool {
			lines := consideredBy(wl)
			return backsOff(wl) && strings.Contains(lines, "flavor first: needs 2") && strings.Contains(lines, "\nflavor second: needs 2")
		})
		k.hint("second", 2)
		k.untilIn("train", "second")
	})

	t.Run("a workload that Kueue has set aside for lack of quota is woken", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-quota")
		k.hint("first", 0)
		k.hint("second", 9)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "16", "first", "second")
		k.changeQueue(func(cq *kueue.ClusterQueue) { cq.Spec.CohortName = "alone" }) // so Drover cannot know that there is nothing to borrow
		k.job("runs", 2, "8")
		k.untilIn("runs", "second")
		k.job("train", 2, "8")
		k.untilJob("train", "waits for quota in the second flavor", func(wl *kueue.Workload) bool {
			quota := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
			return quota != nil && strings.Contains(quota.Message, "skipping flavor first")
		})
		k.hint("first", 2)
		k.hint("second", 0)
		k.untilIn("train", "first")
	})

	t.Run("a dispatched copy goes to its flavor before anything is requested", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-copy")
		k.hint("first", 9)
		k.hint("second", 9)
		k.job("train", 2, "8")
		wl := k.untilJob("train", "exists", func(*kueue.Workload) bool { return true })
		k.edit(client.ObjectKeyFromObject(wl), wl, func() {
			metav1.SetMetaDataLabel(&wl.ObjectMeta, kueue.MultiKueueOriginLabel, "hub")
			metav1.SetMetaDataAnnotation(&wl.ObjectMeta, fleetv1alpha1.AnnotationDispatchedFlavors, "second")
		})
		seen := record(t)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "16", "first", "second")
		k.untilRequests("Workload", 2)
		after := k.untilJob("train", "launches in the second flavor", func(wl *kueue.Workload) bool { return flavorOf(wl) == "second" })
		seen.mu.Lock()
		defer seen.mu.Unlock()
		if n := len(seen.requests[""]); n > 2 || after.Generation != wl.Generation {
			t.Errorf("%d requests for 2 pods, and the spec was changed %d times", n, after.Generation-wl.Generation)
		}
	})
}

// Each case has its own offerings, so that none has to wait for the nodes of another to go.
var fallbackOfferings = func() string {
	text := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
	for name, rest := range map[string]string{
		"cloud": "stockUnknown: true, domains: [{name: zone-a, hiddenStock: 0}]", "owned": "domains: [{name: zone-a, stock: 2}]",
		"small-rack": "domains: [{name: zone-a/rack-1, stock: 1}]", "large-rack": "domains: [{name: zone-a/rack-2, stock: 2}]",
		"short": "domains: [{name: zone-a, stock: 1}]", "better": "taints: [{key: nvidia.com/gpu, effect: NoSchedule}], domains: [{name: zone-a, stock: 2}]", "worse": "domains: [{name: zone-a, stock: 2}]",
		"few": "domains: [{name: zone-a, stock: 1}]", "many": "domains: [{name: zone-a, stock: 3}]",
		"scarce": "domains: [{name: zone-a, stock: 1}]", "busy": "domains: [{name: zone-a, stock: 3}]",
	} {
		text += fmt.Sprintf("- {name: %s, cost: 30, allocatable: {cpu: \"96\", memory: 1000Gi, nvidia.com/gpu: \"8\"}, %s}\n", name, rest)
	}
	return text
}()

func fallbackOnTheFleet(t *testing.T) {
	all := startKueueWithout(t)
	all.fleet.setOfferings(t, fallbackOfferings)
	// runs waits until the job's two pods run, and checks that no other node of the flavors was launched.
	runs := func(k *kueueCluster, flavor string, others []string, change func(*batchv1.Job)) {
		waitAvailable(k.t, flavor, 2)
		seen := record(k.t)
		k.job("train", 2, "8", change, func(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "drover-scheduler" })
		k.untilIn("train", flavor)
		k.untilPodsRun(2)
		seen.mu.Lock()
		defer seen.mu.Unlock()
		launched := map[string]int{}
		for _, node := range seen.nodes {
			launched[node.Labels[corev1.LabelInstanceTypeStable]]++
		}
		if launched[flavor] > 2 || slices.ContainsFunc(others, func(other string) bool { return launched[other] > 0 }) {
			k.t.Errorf("nodes were launched in vain for 2 pods of %s: %v", flavor, launched)
		}
	}

	t.Run("a launch fails on an unknown stock", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-cloud")
		k.queueWith(func(cq *kueue.ClusterQueue) { cq.Spec.QueueingStrategy = kueue.StrictFIFO }, fleetv1alpha1.CapacityCheckConfigSpec{}, "16", "cloud", "owned")
		runs(k, "owned", []string{"cloud"}, func(*batchv1.Job) {})
	})

	onFleet := func(j *batchv1.Job) { j.Spec.Template.Spec.SchedulerName = "drover-scheduler" }
	t.Run("in a strict queue, a gang collects the quota of the other flavor", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-strict")
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CollectAfter: of(time.Second)}, "24", "scarce", "busy")
		k.changeQueue(func(cq *kueue.ClusterQueue) { cq.Spec.QueueingStrategy = kueue.StrictFIFO })
		waitAvailable(t, "busy", 3)
		k.job("runs", 2, "8", onFleet)
		k.untilPodsRun(2)
		k.job("gang", 3, "8", onFleet)
		k.untilJob("gang", "waits for quota in the second flavor", func(wl *kueue.Workload) bool {
			quota := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
			return quota != nil && strings.Contains(quota.Message, "skipping flavor scarce")
		})
		k.remove("runs")
		k.untilIn("gang", "busy")
	})

	t.Run("a gang moves to the flavor in which it can collect", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-collect")
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{CollectAfter: of(time.Second)}, "64", "few", "many")
		waitAvailable(t, "many", 3)
		k.job("runs", 2, "8", onFleet)
		k.untilPodsRun(2)
		k.job("gang", 3, "8", onFleet)
		k.untilJob("gang", "has quota in the second flavor", func(wl *kueue.Workload) bool { return flavorOf(wl) == "many" })
		k.untilReason("gang", "Collecting")
		k.remove("runs")
		k.untilIn("gang", "many")
	})

	t.Run("a topology-aware job moves before the class launches", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-racks")
		k.topologyQueue("small-rack", "large-rack")
		runs(k, "large-rack", []string{"small-rack"}, func(j *batchv1.Job) {
			j.Spec.Template.Annotations = map[string]string{eviction.AnnotationRequiredTopology: fleetv1alpha1.LabelRack}
		})
	})

	t.Run("one variant of a concurrent admission gets nodes", func(t *testing.T) {
		k := all.in(t, "kueue-fallback-variants")
		k.queueWith(func(cq *kueue.ClusterQueue) {
			cq.Spec.ConcurrentAdmissionPolicy = &kueue.ConcurrentAdmissionPolicy{
				Migration: kueue.ConcurrentAdmissionMigration{Mode: kueue.ConcurrentAdmissionTryPreferredFlavors},
			}
		}, fleetv1alpha1.CapacityCheckConfigSpec{Mode: fleetv1alpha1.CapacityCheckProvision, Timeout: of(time.Second)}, "16", "short", "better", "worse")
		runs(k, "better", []string{"short", "worse"}, func(*batchv1.Job) {})
		k.untilRequests("Workload", 0)
		// The requests may be gone with the first pods: Kueue replaces these when it deactivates the variant of "worse".
		eventually(t, "2 pods have the annotation by which they take over requests", func(ctx context.Context) (bool, string) {
			var pods corev1.PodList
			err := k.client.List(ctx, &pods, client.InNamespace(k.ns))
			marked := slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return pod.Annotations["fleet.lucy.sh/promise-"+k.ns] == "" })
			return len(marked) == 2, fmt.Sprint(len(marked), " pods; ", err)
		})
	})
}

// topologyQueue creates a queue whose flavors have racks, and whose nodes the ProvisioningRequest class launches.
func (k *kueueCluster) topologyQueue(flavors ...string) {
	k.t.Helper()
	topology := &kueue.Topology{ObjectMeta: metav1.ObjectMeta{Name: k.ns}, Spec: kueue.TopologySpec{
		Levels: []kueue.TopologyLevel{{NodeLabel: fleetv1alpha1.LabelRack}, {NodeLabel: corev1.LabelHostname}},
	}}
	k.create(topology,
		&kueue.ProvisioningRequestConfig{ObjectMeta: metav1.ObjectMeta{Name: k.ns}, Spec: kueue.ProvisioningRequestConfigSpec{ProvisioningClassName: admission.ProvisioningClassName}},
		&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "class"}, Spec: kueue.AdmissionCheckSpec{
			ControllerName: kueue.ProvisioningRequestControllerName,
			Parameters:     &kueue.AdmissionCheckParametersReference{APIGroup: kueue.SchemeGroupVersion.Group, Kind: "ProvisioningRequestConfig", Name: k.ns},
		}})
	k.t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := k.client.Delete(ctx, topology); err != nil {
			k.t.Error(err)
		}
	})
	k.queueWith(func(cq *kueue.ClusterQueue) { cq.Spec.AdmissionChecksStrategy.AdmissionChecks[0].Name = "class" },
		fleetv1alpha1.CapacityCheckConfigSpec{}, "16", flavors...)
	for _, name := range flavors {
		var flavor kueue.ResourceFlavor
		k.edit(client.ObjectKey{Name: name}, &flavor, func() { flavor.Spec.TopologyName = ptr.To(kueue.TopologyReference(k.ns)) })
	}
}

// untilJob waits until the workload of a Job is as wanted.
func (k *kueueCluster) untilJob(job, what string, wanted func(*kueue.Workload) bool) (wl *kueue.Workload) {
	k.t.Helper()
	eventually(k.t, job+" "+what, func(ctx context.Context) (bool, string) {
		wls, err := k.workloads(ctx)
		wl = wls[job]
		if err != nil || wl == nil {
			return false, fmt.Sprint("no workload: ", err)
		}
		return wanted(wl), fmt.Sprintf("%s\n%s\n%v", summary(wls), consideredBy(wl), wl.Annotations)
	})
	return wl
}

// untilIn waits until a Job is admitted in a flavor, and may use all flavors again.
func (k *kueueCluster) untilIn(job, flavor string) *kueue.Workload {
	k.t.Helper()
	return k.untilJob(job, "is admitted in flavor "+flavor, func(wl *kueue.Workload) bool {
		return is(wl, kueue.WorkloadAdmitted) && flavorOf(wl) == flavor && wl.Annotations[allowedFlavors] == ""
	})
}

func flavorOf(wl *kueue.Workload) string {
	if wl.Status.Admission == nil {
		return ""
	}
	return string(wl.Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"])
}

func consideredBy(wl *kueue.Workload) string {
	return ptr.Deref(apimeta.FindStatusCondition(wl.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen), metav1.Condition{}).Message
}

func evictionsOf(wl *kueue.Workload) (n int32) {
	for _, e := range ptr.Deref(wl.Status.SchedulingStats, kueue.SchedulingStats{}).Evictions {
		n += e.Count
	}
	return n
}
