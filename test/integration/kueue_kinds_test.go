package integration

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// The ways in which a queue gets its nodes: the two modes of the check, and the ProvisioningRequest class.
const (
	byHint      = "Hint"
	byProvision = "Provision"
	byClass     = "class"
)

// kindCase is a job with a namespace, a queue and an offering of its own, all with its name. So all cases can run at the same time.
type kindCase struct {
	name, by string
	// file in testdata/kinds; empty: an elastic Job of so many pods.
	file string
	pods int32
	// racks has the stock as "zone/rack: count", separated by commas.
	racks  string
	expect func(k *kueueCluster)
}

const (
	// In these two, the job fits only in the last racks, which have just enough nodes.
	racksForGroup  = "a/r1: 3, a/r2: 1, b/r3: 4"
	racksForSlices = "a/r1: 2, a/r2: 2, a/r3: 2, b/r4: 3, c/r5: 3"
	// The first four nodes in zone a are one, two and one. The surplus one is in a rack that no slice uses.
	racksForZone = "a/r1: 1, a/r2: 2, a/r3: 2, b/r4: 2"
)

// The nodes by rack that the jobs get of these.
var (
	nodesOfGroup  = map[string]int{"r3": 4}
	nodesOfSlices = map[string]int{"r4": 3, "r5": 3}
	nodesOfZone   = map[string]int{"r2": 2, "r3": 2}
)

// TestKueueKinds runs each kind of job with Kueue, the real controllers of JobSet and LeaderWorkerSet, the scheduler and the autoscaler.
func TestKueueKinds(t *testing.T) {
	jobs := startJobControllers(t)
	t.Run("Kueue places the pods", func(t *testing.T) {
		runKinds(t, kueuemanager.Options{Frameworks: jobs.Frameworks}, []kindCase{
			{name: "lws-class", by: byClass, file: "lws.yaml", racks: racksForGroup, expect: placedIn(nodesOfGroup)},
			{name: "jobset-class", by: byClass, file: "jobset.yaml", racks: racksForSlices, expect: placedIn(nodesOfSlices)},
			{name: "zone-class", by: byClass, file: "jobset-zone.yaml", racks: racksForZone, expect: placedIn(nodesOfZone)},
			{name: "trainjob-class", by: byClass, file: "trainjob.yaml", racks: racksForSlices, expect: admittedTo(nodesOfSlices)},
			{name: "elastic-class", by: byClass, pods: 2, racks: "a/r1: 7", expect: growsByTheClass},
			{name: "stages-hint", by: byHint, file: "jobset-stages.yaml", racks: "a/r1: 4", expect: runsInStages},
			{name: "ray-hint", by: byHint, file: "ray.yaml", racks: "a/r1: 5", expect: rayGrows},
			{name: "elastic-hint", by: byHint, pods: 12, racks: "a/r1: 20", expect: growsAndKeepsItsPods(12)},
			{name: "elastic-provision", by: byProvision, pods: 2, racks: "a/r1: 7", expect: growsAndKeepsItsPods(2)},
		})
	})

	// With the gate, Kueue gives quota to such a job only if it has a ProvisioningRequest check or if the nodes exist.
	t.Run("without TopologyAwareScheduling", func(t *testing.T) {
		runKinds(t, kueuemanager.Options{Frameworks: jobs.Frameworks, FeatureGates: withoutTopology}, []kindCase{
			{name: "lws-hint", by: byHint, file: "lws.yaml", racks: racksForGroup, expect: runsIn(nodesOfGroup)},
			{name: "lws-provision", by: byProvision, file: "lws.yaml", racks: racksForGroup, expect: runsIn(nodesOfGroup)},
			{name: "jobset-hint", by: byHint, file: "jobset.yaml", racks: racksForSlices, expect: runsIn(nodesOfSlices)},
			{name: "jobset-provision", by: byProvision, file: "jobset.yaml", racks: racksForSlices, expect: runsIn(nodesOfSlices)},
			{name: "zone-hint", by: byHint, file: "jobset-zone.yaml", racks: racksForZone, expect: admittedToZone},
		})
	})
}

// withoutTopology turns off the gate, and those that require it.
var withoutTopology = map[string]bool{
	"TopologyAwareScheduling": false, "TASProfileMixed": false, "TASHandleOverlappingFlavors": false, "TASFailedNodeReplacement": false,
	"TASFailedNodeReplacementFailFast": false, "TASReplaceNodeOnPodTermination": false, "TASReplaceNodeOnNodeTaints": false,
	"TASReplaceNodeDueToNotReadyOverFixedTime": false, "TASMultiLayerTopology": false, "TASRecomputeAssignmentWithinSchedulingCycle": false,
}

// runKinds starts Kueue and the fleet, submits the jobs of all cases, and then checks one after the other.
func runKinds(t *testing.T, o kueuemanager.Options, cases []kindCase) {
	restartKueue(t, cases[0].name, o)
	all := startKueueWithout(t)
	all.fleet.setOfferings(t, offeringsOf(cases))
	for _, c := range cases {
		all.in(t, c.name)
	}
	t.Cleanup(all.removeJobs)
	for _, c := range cases {
		(&kueueCluster{t: t, client: all.client, ns: c.name}).submit(c)
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { c.expect(&kueueCluster{t: t, fleet: all.fleet, client: all.client, ns: c.name}) })
	}
}

// placedIn is runsIn for pods that Kueue places: all pods of a Job are in one rack.
func placedIn(want map[string]int) func(k *kueueCluster) {
	return func(k *kueueCluster) {
		runsIn(want)(k)
		k.until("each Job is in one rack", func(s kindState) bool {
			rackOfJob := map[string]string{}
			for _, pod := range s.pods {
				rack := s.racks[pod.Spec.NodeName]
				job := pod.Labels[batchv1.JobNameLabel]
				if other, is := rackOfJob[job]; is && other != rack {
					return false
				}
				rackOfJob[job] = rack
			}
			return true
		})
	}
}

// runsIn expects so many nodes in each rack, each with a running pod. Each pod has a request of its slice.
func runsIn(want map[string]int) func(k *kueueCluster) {
	return func(k *kueueCluster) {
		k.until(fmt.Sprintf("the pods and the nodes are in %v", want), func(s kindState) bool {
			return len(s.running()) == len(s.racks) && maps.Equal(s.nodesByRack(), want)
		})
		k.until("each request belongs to a pod, and each group to one Job", func(s kindState) bool {
			jobOfGroup := map[string]string{}
			for _, cr := range s.requests {
				i := slices.IndexFunc(s.pods, func(p corev1.Pod) bool { return p.UID == cr.OwnerReferences[0].UID })
				if i < 0 || cr.Spec.Group == nil {
					return false
				}
				job := s.pods[i].Labels[batchv1.JobNameLabel]
				if other, is := jobOfGroup[cr.Spec.Group.Name]; is && other != job && cr.Spec.Group.TopologyKey == fleetv1alpha1.LabelRack {
					return false
				}
				jobOfGroup[cr.Spec.Group.Name] = job
			}
			return len(s.requests) == len(s.pods)
		})
	}
}

// admittedTo expects an admitted workload, and so many nodes in each rack.
func admittedTo(want map[string]int) func(k *kueueCluster) {
	return func(k *kueueCluster) {
		k.until(fmt.Sprintf("the workload is admitted, and the nodes are in %v", want), func(s kindState) bool {
			return is(s.current(), kueue.WorkloadAdmitted) && maps.Equal(s.nodesByRack(), want)
		})
	}
}

// admittedToZone is admittedTo for nodesOfZone and pods that Kueue does not place: one may run on the surplus node, which then stays.
func admittedToZone(k *kueueCluster) {
	k.until("the workload is admitted, and both racks have two nodes", func(s kindState) bool {
		nodes := s.nodesByRack()
		return is(s.current(), kueue.WorkloadAdmitted) && nodes["r2"] == 2 && nodes["r3"] == 2
	})
}

func runsInStages(k *kueueCluster) {
	for _, pod := range k.until("the first stage runs", func(s kindState) bool { return len(s.running()) == 4 }).running() {
		k.kubectl("patch", "pod", pod.Name, "--subresource=status", "--type=merge", "-p", `{"status":{"phase":"Succeeded"}}`)
	}
	k.until("the second stage runs", func(s kindState) bool { return len(s.running()) == 1 })
}

// growsAndKeepsItsPods is for an elastic Job of n pods.
func growsAndKeepsItsPods(n int) func(k *kueueCluster) {
	return func(k *kueueCluster) {
		scale := func(to int) {
			k.kubectl("patch", "job", "elastic", "--type=merge", "-p", fmt.Sprintf(`{"spec":{"parallelism":%d}}`, to))
		}
		runs := func(pods int) (uids []types.UID) {
			s := k.until(fmt.Sprintf("%d pods run on as many nodes", pods), func(s kindState) bool {
				return len(s.running()) == pods && len(s.racks) == pods && is(s.current(), kueue.WorkloadAdmitted)
			})
			for _, pod := range s.running() {
				uids = append(uids, pod.UID)
			}
			return uids
		}
		first := runs(n)
		scale(n + 2)
		runs(n + 2)

		// Beyond the stock and the time-out, without the replaced workloads, and after a restart.
		scale(n + 12)
		k.untilCheckSays("needs 10 × ")
		k.configure(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.Timeout = of(0) })
		for _, wl := range k.untilCheckSays("it keeps its quota and waits").workloads {
			if is(&wl, kueue.WorkloadFinished) {
				// Kueue leaves its finalizer until the retention of finished workloads deletes them.
				k.kubectl("patch", "workloads.kueue.x-k8s.io", wl.Name, "--type=merge", "-p", `{"metadata":{"finalizers":null}}`)
				k.kubectl("delete", "workloads.kueue.x-k8s.io", wl.Name)
			}
		}
		k.fleet.kill("manager")
		scale(n + 11)
		s := k.untilCheckSays("needs 9 × ")
		if wl := s.current(); is(wl, kueue.WorkloadEvicted) || wl.Status.AdmissionChecks[0].State != kueue.CheckStatePending {
			k.t.Errorf("the workload does not wait: %s", s)
		}

		scale(n + 4)
		scale(n + 5)
		last := runs(n + 5)
		if lost := slices.DeleteFunc(first, func(uid types.UID) bool { return slices.Contains(last, uid) }); len(lost) > 0 {
			k.t.Errorf("%d of the first %d pods were replaced", len(lost), n)
		}
	}
}

// growsByTheClass is for an elastic Job of two pods. Kueue does not start the added ones, as they name the first request of the job.
func growsByTheClass(k *kueueCluster) {
	k.until("two pods run", func(s kindState) bool { return len(s.running()) == 2 })
	k.kubectl("patch", "job", "elastic", "--type=merge", "-p", `{"spec":{"parallelism":12}}`)
	k.untilCheckSays("room for 0 of 10 pods")
	k.kubectl("patch", "job", "elastic", "--type=merge", "-p", `{"spec":{"parallelism":4}}`)
	k.until("the workload is admitted with two more nodes", func(s kindState) bool {
		return is(s.current(), kueue.WorkloadAdmitted) && len(s.racks) == 4 && len(s.running()) == 2
	})
}

// rayGrows is for a RayCluster of three pods, on a stock of five. No controller creates the pods, so all nodes stay promised.
func rayGrows(k *kueueCluster) {
	scale := func(to int) {
		k.kubectl("patch", "raycluster", "ray", "--type=json", "-p", fmt.Sprintf(`[{"op":"replace","path":"/spec/workerGroupSpecs/0/replicas","value":%d}]`, to))
	}
	k.untilCheckSays("3 × ray-hint")
	k.until("it is admitted", func(s kindState) bool { return is(s.current(), kueue.WorkloadAdmitted) })
	scale(5)
	k.untilCheckSays("needs 3 × 8 nvidia.com/gpu in flavor ray-hint; no node has room for a pod, and machines can be launched for only 2 pods")
	k.configure(func(c *fleetv1alpha1.CapacityCheckConfigSpec) {
		c.Timeout = of(0)
		c.CheckPeriod = of(time.Second)
	})
	k.untilCheckSays("it keeps its quota and waits")
	scale(4)
	k.untilCheckSays("nodes are available: 2 × ray-hint")
}

func (k *kueueCluster) untilCheckSays(part string) kindState {
	k.t.Helper()
	return k.until(fmt.Sprintf("the check says %q", part), func(s kindState) bool {
		return slices.ContainsFunc(orEmpty(s.current()).Status.AdmissionChecks, func(c kueue.AdmissionCheckState) bool { return strings.Contains(c.Message, part) })
	})
}

// until waits for a state of the namespace, and returns it.
func (k *kueueCluster) until(what string, wanted func(kindState) bool) (s kindState) {
	k.t.Helper()
	eventually(k.t, what, func(ctx context.Context) (bool, string) {
		var (
			pods      corev1.PodList
			nodes     corev1.NodeList
			workloads kueue.WorkloadList
			requests  fleetv1alpha1.CapacityRequestList
		)
		for _, l := range []client.ObjectList{&pods, &workloads, &requests} {
			if err := k.client.List(ctx, l, client.InNamespace(k.ns)); err != nil {
				return false, err.Error()
			}
		}
		if err := k.client.List(ctx, &nodes, client.MatchingLabels{corev1.LabelInstanceTypeStable: k.ns}); err != nil {
			return false, err.Error()
		}
		s = kindState{pods: pods.Items, workloads: workloads.Items, requests: requests.Items, racks: map[string]string{}}
		for _, n := range nodes.Items {
			s.racks[n.Name] = n.Labels[fleetv1alpha1.LabelRack]
		}
		return wanted(s), s.String()
	})
	return s
}
