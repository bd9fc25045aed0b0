package admission

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
)

// busy adds nodes, each with a pod of so many GPUs, and returns the pods.
func (l *fleetOverTime) busy(nodes int, gpus string, restart corev1.RestartPolicy, labels ...string) (pods []*corev1.Pod) {
	for range nodes {
		l.ready(1, labels...)
		pod := builders.Pod("jobs", fmt.Sprint("p", l.nodes)).Requests("nvidia.com/gpu", gpus).Node(fmt.Sprint("n", l.nodes)).Obj()
		pod.Spec.RestartPolicy = restart
		l.create(pod)
		pods = append(pods, pod)
	}
	return pods
}

// submit adds a workload that gets its quota at this moment, and runs a pass.
func (l *fleetOverTime) submit(wl *kueue.Workload) {
	l.t.Helper()
	wl.Status.Conditions[0].LastTransitionTime.Time = l.clock.Now()
	l.create(wl)
	l.pass()
}

const collectAfter = fleetv1alpha1.DefaultCheckCollectAfter

func TestAGangThatHasWaitedCollects(t *testing.T) {
	for _, spec := range []fleetv1alpha1.CapacityCheckConfigSpec{defaultSpec, provisionMode} {
		t.Run(string(spec.WithDefaults().Mode), func(t *testing.T) {
			l := newTimeline(t, spec, exact, 0, podGroup("gang", 4))
			pods := l.busy(4, "8", corev1.RestartPolicyNever)
			l.after(collectAfter - time.Second)
			l.is("gang", assess.ReasonCapacityShort, 0, keepsQuota)
			l.after(time.Second)
			l.is("gang", reasonCollecting, 0, keepsQuota)

			// One node becomes free, and one is reclaimed. For a while that is neither a node nor stock.
			l.remove(pods[0])
			l.remove(pods[1])
			l.after(time.Hour)
			l.remove(h100("n2"))
			l.restart()
			l.after(time.Minute)
			l.is("gang", reasonCollecting, 0, keepsQuota)
			l.count(1)
			l.submit(reservedFor("a-small-one", 1, 0))
			l.is("a-small-one", assess.ReasonCapacityShort, 0, keepsQuota)
			l.expect("a-small-one", kueue.CheckStatePending, "these nodes are held for a gang that has waited longer")

			l.remove(pods[2])
			l.remove(pods[3])
			l.pass()
			l.is("gang", assess.ReasonProvisioning, 4, keepsQuota)
			l.acknowledge()
			l.count(0)
			l.ready(1)
			l.after(time.Minute)
			l.is("gang", assess.ReasonNodesReady, 4, keepsQuota)
		})
	}
}

func TestWhoGetsNodesThatAGangCollects(t *testing.T) {
	oneGPU := reservedFor("w", 1, 0)
	oneGPU.Spec.PodSets[0].Template.Spec.Containers[0].Resources.Requests["nvidia.com/gpu"] = resource.MustParse("1")
	otherFlavor := reservedFor("w", 1, 0)
	otherFlavor.Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"] = "old"
	for name, c := range map[string]struct {
		w      *kueue.Workload
		reason string
	}{
		"not a later workload":        {reservedFor("w", 1, 0), assess.ReasonCapacityShort},
		"not a pod that fills a gap":  {oneGPU, assess.ReasonCapacityShort},
		"a higher priority":           {prioritized(reservedFor("w", 1, 0)), assess.ReasonCapacityPromised},
		"other nodes are not blocked": {otherFlavor, assess.ReasonNodesReady},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 1, reservedFor("big", 3, 0),
				&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "old"}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"type": "a100"}}})
			l.busy(2, "4", corev1.RestartPolicyNever)
			l.ready(1, "type", "a100")
			l.after(collectAfter)
			l.submit(c.w)
			l.is("big", reasonCollecting, 0, keepsQuota)
			l.is("w", c.reason, 0, keepsQuota)
		})
	}
}

func TestAGangThatCannotFitDoesNotCollect(t *testing.T) {
	for name, c := range map[string]struct {
		gang    *kueue.Workload
		restart corev1.RestartPolicy
	}{
		"it is larger than nodes and stock": {podGroup("gang", 4), corev1.RestartPolicyNever},
		"services run on its nodes":         {podGroup("gang", 3), corev1.RestartPolicyAlways},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 1, c.gang)
			l.busy(2, "8", c.restart)
			l.after(collectAfter)
			l.submit(reservedFor("small", 1, 0))
			l.is("small", assess.ReasonCapacityPromised, 0, keepsQuota)
			l.after(fleetv1alpha1.DefaultCheckTimeout)
			l.is("gang", assess.ReasonCapacityShort, 0, losesQuota)
		})
	}
}

func TestAGangStopsCollectingIfPodsNeverEnd(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 1, podGroup("gang", 2))
	l.busy(1, "8", corev1.RestartPolicyNever)
	l.after(firstPeriod)
	l.submit(reservedFor("small", 1, 0))
	l.is("small", assess.ReasonCapacityShort, 0, keepsQuota)
	l.after(collectAfter)
	l.is("gang", assess.ReasonCapacityShort, 0, losesQuota)
	l.is("small", assess.ReasonCapacityPromised, 0, keepsQuota)
}

// The older gang has just come back from a back-off.
func TestOnlyTheOldestGangCollects(t *testing.T) {
	older := podGroup("older", 3)
	older.CreationTimestamp.Time = now.Add(-time.Hour)
	l := newTimeline(t, defaultSpec, exact, 0, older, reservedFor("newer", 2, 2*collectAfter))
	pods := l.busy(3, "8", corev1.RestartPolicyNever)
	for _, pod := range pods {
		l.pass()
		l.is("older", reasonCollecting, 0, keepsQuota)
		l.is("newer", reasonCollecting, 0, keepsQuota)
		l.remove(pod)
	}
	l.pass()
	l.is("older", assess.ReasonNodesReady, 0, keepsQuota)
	l.is("newer", reasonCollecting, 0, keepsQuota)
}

// The count is enough, but no rack has the nodes. Only a gang that fits the nodes of a rack is known not to wait in vain.
func TestAGangCollectsARack(t *testing.T) {
	for nodes, fits := range map[int]bool{2: false, 3: true} {
		l := newTimeline(t, defaultSpec, exact, 3, inOneRack("gang", 3))
		l.changeOffering(atomicInRacks("a", "b", "c"))
		pods := l.busy(nodes, "8", corev1.RestartPolicyNever, "rack", "a")
		l.pass()
		l.acknowledge()
		l.pass()
		l.after(collectAfter)
		l.is("gang", reasonCollecting, 3, keepsQuota)
		l.remove(pods[0])
		l.submit(reservedFor("small", 1, 0))
		l.is("small", assess.ReasonCapacityShort, 0, keepsQuota)
		l.after(time.Hour)
		if !fits {
			l.is("gang", reasonLaunchTimeout, 0, losesQuota)
			continue
		}
		l.restart()
		l.pass()
		l.is("gang", reasonCollecting, 3, keepsQuota)
		l.remove(pods[1])
		l.remove(pods[2])
		l.pass()
		l.is("gang", assess.ReasonNodesReady, 3, keepsQuota)
	}
}

// The launcher of a job needs one node of another offering. Only that one is kept.
func TestAWorkloadCollectsOnlyWhatItLacks(t *testing.T) {
	onCPUs := func(wl *kueue.Workload) {
		wl.Spec.PodSets[0].Template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"cpu": resource.MustParse("90")}
		wl.Status.Admission.PodSetAssignments[0].Flavors = map[corev1.ResourceName]kueue.ResourceFlavorReference{"cpu": "cpu"}
	}
	job := reservedFor("job", 1, 0)
	workers := reservedFor("job", 2, 0)
	cpus := theOffering(2)
	onCPUs(job)
	job.Spec.PodSets[0].Name = "launcher"
	job.Status.Admission.PodSetAssignments[0].Name = "launcher"
	job.Spec.PodSets = append(job.Spec.PodSets, workers.Spec.PodSets...)
	job.Status.Admission.PodSetAssignments = append(job.Status.Admission.PodSetAssignments, workers.Status.Admission.PodSetAssignments...)
	cpus.Name = "cpu"
	cpus.UID = "cpu"
	cpus.Spec.Requirements[0].Values = []string{"cpu"}
	l := newTimeline(t, defaultSpec, exact, 0, job, cpus,
		&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "cpu"}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"type": "cpu"}}})
	l.busy(2, "8", corev1.RestartPolicyNever)
	l.after(collectAfter)
	for i, reason := range []string{assess.ReasonCapacityPromised, assess.ReasonCapacityShort} {
		wl := reservedFor(fmt.Sprint("w", i), 1, 0)
		onCPUs(wl)
		l.submit(wl)
		l.is("job", reasonCollecting, 0, keepsQuota)
		l.is(wl.Name, reason, 0, keepsQuota)
	}
}

func TestAGangDoesNotWaitForAServiceOfItsQueue(t *testing.T) {
	for _, c := range []struct {
		kind    string
		restart corev1.RestartPolicy
		limit   *int32
		want    string
	}{
		{"Pod", corev1.RestartPolicyAlways, nil, assess.ReasonCapacityShort},
		{"LeaderWorkerSet", corev1.RestartPolicyAlways, nil, assess.ReasonCapacityShort},
		{"RayService", corev1.RestartPolicyNever, nil, assess.ReasonCapacityShort},
		{"RayCluster", corev1.RestartPolicyAlways, new(int32(3600)), reasonCollecting},
		{"RayJob", corev1.RestartPolicyAlways, nil, reasonCollecting},
	} {
		t.Run(c.kind, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 3)
			l.ready(1)
			model := reservedFor("model", 1, 0)
			model.OwnerReferences = []metav1.OwnerReference{{Kind: c.kind, UID: "owner"}}
			model.Spec.MaximumExecutionTimeSeconds = c.limit
			podSpec(model).RestartPolicy = c.restart
			l.submit(model)
			l.admit("model")
			l.submit(reservedFor("gang", 4, 0))
			l.after(collectAfter)
			l.is("gang", c.want, 0, keepsQuota)

			pod := l.podOf("model", "model", "n1")
			pod.Spec.RestartPolicy = c.restart
			l.create(pod)
			l.nodes = 0 // the UpcomingNode of n1 is late
			l.launch("model", 1, fleetv1alpha1.UpcomingNodeLaunched)
			l.after(time.Second)
			l.is("gang", c.want, 0, keepsQuota)
		})
	}
}
