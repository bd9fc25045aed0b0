package admission

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
)

// checkForClass returns an AdmissionCheck that makes ProvisioningRequests of a class, and its configuration.
func checkForClass(name, class string) []client.Object {
	return []client.Object{
		&kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.AdmissionCheckSpec{
			ControllerName: kueue.ProvisioningRequestControllerName, Parameters: &kueue.AdmissionCheckParametersReference{Name: name},
		}},
		&kueue.ProvisioningRequestConfig{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.ProvisioningRequestConfigSpec{ProvisioningClassName: class}},
	}
}

func TestOnlyPodsOfAWorkloadThatHasPassedTheCheckOrTheClassAreServed(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2)
	l.submit(changed(reservedFor("w", 1, 0), func(wl *kueue.Workload) { wl.OwnerReferences = ownedByJob("job") }))
	reservation := l.annotationsOf("w")
	withoutCheck := func(wl *kueue.Workload) { wl.Status.AdmissionChecks = nil }
	unreserved := func(check kueue.AdmissionCheckReference) func(*kueue.Workload) {
		return func(wl *kueue.Workload) {
			wl.Status.AdmissionChecks = []kueue.AdmissionCheckState{{Name: check, State: kueue.CheckStateReady}}
		}
	}
	checks := slices.Concat(theCheck(defaultSpec, 0)[:2], checkForClass("class", booking.ClassName), checkForClass("other", "other.example.com"))
	byClass := func(wl *kueue.Workload) {
		wl.Status.AdmissionChecks[0].Name = "class"
		wl.Status.AdmissionChecks[0].PodSetUpdates[0].Annotations = consuming("w-class-1")
	}
	variant := func(wl *kueue.Workload) {
		wl.OwnerReferences = []metav1.OwnerReference{{APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: "parent", Controller: new(true)}}
	}
	finished := func(wl *kueue.Workload) {
		wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{Type: kueue.WorkloadFinished, Status: metav1.ConditionTrue})
	}
	type changes = []func(*kueue.Workload)
	for name, c := range map[string]struct {
		workload    changes
		annotations map[string]string
		job         types.UID
		affinity    *corev1.Affinity
		served      bool
	}{
		"a pod of the Job":               {annotations: reservation, job: "job", served: true},
		"a pod of another kind of job":   {annotations: reservation, served: true},
		"a pod of the class":             {workload: changes{byClass}, annotations: consuming("w-class-1"), served: true},
		"a pod of a variant":             {workload: changes{byClass, variant}, annotations: map[string]string{kueue.WorkloadAnnotation: "parent"}, served: true},
		"it ran before the check":        {workload: changes{unreserved("check")}, job: "job", served: true},
		"it has no managed resource":     {workload: changes{unreserved("class")}, job: "job", served: true},
		"another autoscaler's class":     {workload: changes{unreserved("other")}, job: "job"},
		"a check that was deleted":       {workload: changes{unreserved("deleted")}, job: "job"},
		"a pod without Kueue":            {},
		"a queue without the check":      {workload: changes{withoutCheck}, job: "job"},
		"a copy of a running job":        {annotations: reservation, job: "copy"},
		"a copy of a job that is over":   {workload: changes{finished}, annotations: reservation},
		"a pod that the fence keeps off": {workload: changes{byClass}, job: "job", affinity: onProvisioned(corev1.NodeSelectorOpDoesNotExist)},
	} {
		t.Run(name, func(t *testing.T) {
			wl := changed(l.workload("w"), c.workload...)
			cache := fake.NewClientBuilder().WithScheme(l.client.Scheme()).WithObjects(wl).WithObjects(checks...).WithIndex(wl, podIndex, keysOfWorkload).Build()
			pod := builders.Pod("w", "p").Obj()
			pod.Annotations = c.annotations
			pod.Spec.Affinity = c.affinity
			if c.job != "" {
				pod.OwnerReferences = ownedByJob(c.job)
			}
			if served, err := isChecked(t.Context(), cache, pod); served != c.served || err != nil {
				t.Errorf("served: %t, %v; want %t", served, err, c.served)
			}
		})
	}
}
