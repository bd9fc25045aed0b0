package admission

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// part returns a pod set whose pods request these names and amounts.
func part(name kueue.PodSetReference, pods int32, requests ...string) kueue.PodSet {
	return kueue.PodSet{Name: name, Count: pods, Template: corev1.PodTemplateSpec{Spec: builders.Pod("", "").Requests(requests...).Obj().Spec}}
}

// withParts returns a workload with quota.
func withParts(name string, sets ...kueue.PodSet) *kueue.Workload {
	wl := reservedFor(name, 1, 0)
	flavors := wl.Status.Admission.PodSetAssignments[0].Flavors
	wl.Spec.PodSets = sets
	wl.Status.Admission.PodSetAssignments = nil
	for _, set := range sets {
		wl.Status.Admission.PodSetAssignments = append(wl.Status.Admission.PodSetAssignments, kueue.PodSetAssignment{Name: set.Name, Flavors: flavors})
	}
	return wl
}

// cpuOffering comes after the GPUs in the order of offerings.
func cpuOffering(count int32, memory string) *fleetv1alpha1.AvailableCapacity {
	h := offering("cpu", count, "kind", "cpu")
	h.Spec.Resources = fleetv1alpha1.ResourceList(builders.Resources("cpu", "96", "memory", memory))
	h.Spec.Availability = fleetv1alpha1.AvailabilityMedium
	return h
}

func TestNoPodSetTakesTheOnlyMachinesOfAnother(t *testing.T) {
	head := part("head", 1, "cpu", "8")
	workers := part("workers", 4, "cpu", "90", "nvidia.com/gpu", "8")
	for name, c := range map[string]struct {
		sets []kueue.PodSet
		want string
	}{
		"a head and workers":             {[]kueue.PodSet{head, workers}, assess.ReasonCapacityPromised},
		"the smaller pods need memory":   {[]kueue.PodSet{part("head", 1, "cpu", "90"), part("workers", 4, "cpu", "8", "memory", "900Gi")}, assess.ReasonCapacityPromised},
		"three sets":                     {[]kueue.PodSet{head, workers, part("loader", 1, "cpu", "80")}, assess.ReasonCapacityPromised},
		"each fits, and not all of them": {[]kueue.PodSet{head, workers, part("loader", 1, "cpu", "90")}, assess.ReasonCapacityShort},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 4, cpuOffering(1, "64Gi"))
			l.submit(withParts("w", c.sets...))
			l.is("w", c.want, 0, keepsQuota)
		})
	}
}

func TestAHeadIsKeptOffTheNodesOfItsWorkers(t *testing.T) {
	for _, c := range [][3]string{{"90", "cpu", "kind=cpu"}, {"90", "static", "kind=static"}, {"80", "cpu", ""}} {
		cpus := c[0]
		kind := c[1]
		want := c[2]
		cloud := cpuOffering(1000, "64Gi")
		cloud.Spec.Stock = unknown
		l := newTimeline(t, provisionMode, exact, 4, cloud)
		workers := part("workers", 4, "cpu", cpus, "nvidia.com/gpu", "8")
		workers.Template.Labels = map[string]string{eviction.LabelPodGroup: "workers"}
		l.submit(withParts("w", part("head", 1, "cpu", "8"), workers))
		l.is("w", assess.ReasonProvisioning, 5, keepsQuota)
		l.acknowledge()
		l.ready(4)
		l.create(builders.Node("z").Label("type", "h100").Label("kind", kind).Allocatable("cpu", "96", "pods", "110").Ready().Obj())
		l.count(0)
		l.pass()
		l.is("w", assess.ReasonNodesReady, 5, keepsQuota)
		selectors := map[kueue.PodSetReference]string{}
		for _, u := range l.workload("w").Status.AdmissionChecks[0].PodSetUpdates {
			selectors[u.Name] = labels.Set(u.NodeSelector).String()
		}
		if selectors["head"] != want || selectors["workers"] != "" {
			t.Errorf("with workers of %s CPUs, the selectors are %q, want %q for the head", cpus, selectors, want)
		}
	}
}

// submitStages submits a JobSet in which each pod set waits for the completion of the one before it.
func (l *fleetOverTime) submitStages(sets ...kueue.PodSet) {
	var jobs, before []any
	for _, set := range sets {
		jobs = append(jobs, map[string]any{"name": string(set.Name), "dependsOn": before})
		before = []any{map[string]any{"name": string(set.Name), "status": "Complete"}}
	}
	l.create(&unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "jobset.x-k8s.io/v1alpha2", "kind": "JobSet",
		"metadata": map[string]any{"namespace": "w", "name": "run"}, "spec": map[string]any{"replicatedJobs": jobs},
	}})
	l.apiReader = l.client
	wl := withParts("w", sets...)
	wl.OwnerReferences = []metav1.OwnerReference{{Kind: "JobSet", Name: "run", Controller: new(true)}}
	l.submit(wl)
}

func TestStagesAreNotAddedUp(t *testing.T) {
	train := part("train", 4, "cpu", "8", "nvidia.com/gpu", "8")
	small := part("small", 1, "nvidia.com/gpu", "8")
	for name, c := range map[string]struct {
		sets     []kueue.PodSet
		reserved int32
	}{
		"the largest is first":     {[]kueue.PodSet{train, small}, 4},
		"the largest is last":      {[]kueue.PodSet{small, train}, 4},
		"their pods differ":        {[]kueue.PodSet{part("prepare", 4, "cpu", "96"), train}, 4},
		"another stage cannot fit": {[]kueue.PodSet{train, part("report", 5, "cpu", "96")}, 0},
	} {
		l := newTimeline(t, defaultSpec, exact, 4)
		l.submitStages(c.sets...)
		if got := l.memory.Ledger.Totals()["gpu-h100"]; got != c.reserved {
			t.Errorf("%s: %d machines are promised, want %d: %s", name, got, c.reserved, l.workload("w").Status.AdmissionChecks[0].Message)
		}
	}
}

func TestTheNextStageGetsTheNodesOfTheLastOne(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0)
	l.ready(2)
	l.submitStages(part("train", 2, "nvidia.com/gpu", "8"), part("eval", 1, "nvidia.com/gpu", "8"))
	l.admit("w")
	pods := []*corev1.Pod{l.podOf("w", "a", "n1"), l.podOf("w", "b", "n2")}
	for _, pod := range pods {
		pod.Labels = map[string]string{podsets.LabelPodSet: "train"}
		l.create(pod)
	}
	l.after(time.Hour)
	l.submit(reservedFor("x", 1, 0))
	l.submit(reservedFor("y", 1, 0))
	for i := range pods {
		pods[i].Status.Phase = corev1.PodSucceeded
		if err := l.client.Status().Update(t.Context(), pods[i]); err != nil {
			t.Fatal(err)
		}
		l.pass()
		l.is("x", assess.ReasonNodesReady, 0, keepsQuota)
		l.is("y", assess.ReasonCapacityShort, 0, keepsQuota)
	}
}

// There are five nodes, and the second stage needs four.
func TestALongFirstStageKeepsTheMachinesOfTheSecond(t *testing.T) {
	for _, cpus := range []string{"1", "96"} {
		l := newTimeline(t, defaultSpec, exact, 0)
		l.ready(5)
		l.submitStages(part("load", 1, "cpu", cpus), part("train", 4, "cpu", "8", "nvidia.com/gpu", "8"))
		l.admit("w")
		pod := builders.Pod("w", "load").Label(podsets.LabelPodSet, "load").Requests("cpu", cpus).Node("n1").Obj()
		pod.Annotations = map[string]string{kueue.WorkloadAnnotation: "w"}
		l.create(pod)
		for _, job := range [][2]string{{"x", assess.ReasonNodesReady}, {"y", assess.ReasonCapacityShort}} {
			l.after(10 * time.Minute)
			l.submit(withParts(job[0], part("main", 1, "cpu", "8", "nvidia.com/gpu", "8")))
			l.is(job[0], job[1], 0, keepsQuota)
		}
	}
}
