package backfill

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/waiting"
)

const gpu = "nvidia.com/gpu"

// world is one StrictFIFO queue with the annotation. The test plays Kueue.
type world struct {
	*testing.T
	objects
	memory *memory
	now    time.Time
	// writes counts the writes of all passes, warnings has the reasons of their Events, and sentBack the names of workloads.
	writes   int
	warnings []string
	sentBack []string
}

func gpus(count int64) resource.Quantity { return *resource.NewQuantity(count, resource.DecimalSI) }

func newWorld(t *testing.T, quota int64) *world {
	w := &world{T: t, memory: newMemory(), now: time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)}
	w.flavors = map[string]*kueue.ResourceFlavor{"f": {}}
	w.checks = map[kueue.AdmissionCheckReference]checkKind{"hint": hintModeCheck, "provision": provisionModeCheck}
	w.localQueues = []kueue.LocalQueue{{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "q"}, Spec: kueue.LocalQueueSpec{ClusterQueue: "q"}}}
	w.queues = []kueue.ClusterQueue{{
		ObjectMeta: metav1.ObjectMeta{Name: "q", UID: "q", Annotations: map[string]string{waiting.AnnotationBackfill: "true"}},
		Spec: kueue.ClusterQueueSpec{QueueingStrategy: kueue.StrictFIFO, ResourceGroups: []kueue.ResourceGroup{{
			CoveredResources: []corev1.ResourceName{gpu},
			Flavors:          []kueue.FlavorQuotas{{Name: "f", Resources: []kueue.ResourceQuota{{Name: gpu, NominalQuota: gpus(quota)}}}},
		}}},
	}}
	return w
}

// blockedWorld has a job that uses two of four GPUs for an hour, and a gang that needs all four.
func blockedWorld(t *testing.T) *world {
	w := newWorld(t, 4)
	w.add("first", 2, time.Hour)
	w.admit("first")
	w.add("gang", 4, time.Hour)
	w.try("gang")
	return w
}

func (w *world) spec() *kueue.ClusterQueueSpec { return &w.queues[0].Spec }

func (w *world) setQuota(quota int64) {
	w.spec().ResourceGroups[0].Flavors[0].Resources[0].NominalQuota = gpus(quota)
}

func (w *world) setCheck(name kueue.AdmissionCheckReference) {
	w.spec().AdmissionChecksStrategy = &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: name}}}
}

// add creates a workload whose pods need one GPU each, and lets two seconds pass. The result is valid until the next call.
func (w *world) add(name string, pods int32, limit time.Duration) *kueue.Workload {
	pod := corev1.PodSpec{
		TerminationGracePeriodSeconds: new(int64(0)),
		Containers:                    []corev1.Container{{Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{gpu: gpus(1)}}}},
	}
	w.workloads = append(w.workloads, kueue.Workload{
		ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: name, UID: types.UID(name), CreationTimestamp: metav1.NewTime(w.now)},
		Spec: kueue.WorkloadSpec{
			QueueName: "q", MaximumExecutionTimeSeconds: new(int32(limit.Seconds())),
			PodSets: []kueue.PodSet{{Name: "main", Count: pods, Template: corev1.PodTemplateSpec{Spec: pod}}},
		},
	})
	w.now = w.now.Add(2 * time.Second)
	return w.get(name)
}

func (w *world) get(name string) *kueue.Workload {
	return &w.workloads[slices.IndexFunc(w.workloads, func(wl kueue.Workload) bool { return wl.Name == name })]
}

func (w *world) end(name string) {
	w.workloads = slices.DeleteFunc(w.workloads, func(wl kueue.Workload) bool { return wl.Name == name })
}

func (w *world) set(name, condition string, status metav1.ConditionStatus, message string) {
	apimeta.SetStatusCondition(&w.get(name).Status.Conditions, metav1.Condition{
		Type: condition, Status: status, Reason: condition, Message: message, LastTransitionTime: metav1.NewTime(w.now),
	})
}

func needOf(wl *kueue.Workload) corev1.ResourceList {
	return corev1.ResourceList{gpu: gpus(int64(wl.Spec.PodSets[0].Count))}
}

// try writes what Kueue writes to a head that does not fit.
func (w *world) try(name string) {
	w.get(name).Status.ResourceRequests = []kueue.PodSetRequest{{Name: "main", Resources: needOf(w.get(name))}}
	w.set(name, kueue.WorkloadQuotaReserved, metav1.ConditionFalse, "insufficient quota")
}

func (w *world) reserve(name string) {
	wl := w.get(name)
	wl.Status.Admission = &kueue.Admission{ClusterQueue: "q", PodSetAssignments: []kueue.PodSetAssignment{{
		Name: "main", Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{gpu: "f"}, ResourceUsage: needOf(wl),
	}}}
	w.set(name, kueue.WorkloadQuotaReserved, metav1.ConditionTrue, "")
	if is(wl, kueue.WorkloadEvicted) {
		w.set(name, kueue.WorkloadEvicted, metav1.ConditionFalse, "Previously: "+conditionOf(wl, kueue.WorkloadEvicted).Message)
	}
}

func (w *world) admit(name string) {
	w.reserve(name)
	w.set(name, kueue.WorkloadAdmitted, metav1.ConditionTrue, "")
}

// pass lets some time go by, and applies a decision.
func (w *world) pass(after time.Duration) {
	w.now = w.now.Add(after)
	d := decide(&w.objects, w.memory, w.now)
	for _, write := range slices.Concat(d.undos, d.moves, d.otherWrites) {
		*write.before = *write.after
		w.writes++
	}
	for _, warning := range d.warnings {
		w.warnings = append(w.warnings, warning.reason)
	}
	for _, wl := range d.sendBack {
		w.sentBack = append(w.sentBack, wl.Name)
	}
}

func (w *world) expectMoved(want ...string) {
	w.Helper()
	var got []string
	for i := range w.workloads {
		if waiting.IsMoved(&w.workloads[i]) {
			got = append(got, w.workloads[i].Name)
		}
	}
	if !slices.Equal(got, want) {
		w.Fatalf("got the moved workloads %v, want %v", got, want)
	}
}

func (w *world) start(name string) waiting.Start {
	start, _ := waiting.StartOf(w.get(name))
	return start
}

func (w *world) expectStart(name, reason, text string) {
	w.Helper()
	if start := w.start(name); start.Reason != reason || !strings.Contains(start.Text, text) {
		w.Fatalf("%s is shown %+v, want the reason %q and %q", name, start, reason, text)
	}
}

func (w *world) expectWarnings(want ...string) {
	w.Helper()
	if fmt.Sprint(w.warnings) != fmt.Sprint(want) {
		w.Fatalf("got the Events %v, want %v", w.warnings, want)
	}
}
