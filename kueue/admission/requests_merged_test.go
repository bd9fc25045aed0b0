package admission

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

func TestThePodsOfMergedSetsTakeOverTheirRequests(t *testing.T) {
	r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "master", Count: 3})
	r.change(t, wl, func() {
		gpus := wl.Spec.PodSets[0].Template
		cores := corev1.PodTemplateSpec{Spec: builders.Pod("", "").Requests("cpu", "1").Obj().Spec}
		wl.Spec.PodSets = []kueue.PodSet{
			{Name: "master", Count: 1, Template: gpus}, {Name: "worker", Count: 2, Template: gpus}, {Name: "launcher", Count: 1, Template: cores},
		}
		wl.Status.Admission.PodSetAssignments = []kueue.PodSetAssignment{{Name: "master"}, {Name: "worker"}, {Name: "launcher"}}
	})
	r.addNodes(t, "r", 0, 3)
	r.pass(t)
	if got := r.acknowledge(t)[0].Annotations[podneeds.AnnotationMergedSets]; got != "w/worker" {
		t.Errorf("the roll-up is told that the requests also stand for %q, want the workers", got)
	}
	r.expectProvisioned(t, pr, metav1.ConditionTrue)

	podOf := func(name, workload, set string) *builders.PodBuilder {
		return builders.Pod("ns", name).Requests("nvidia.com/gpu", "8").Annotation(kueue.WorkloadAnnotation, workload).Label(podsets.LabelPodSet, set)
	}
	r.add(t, podOf("launcher", "w", "launcher").Obj())
	r.add(t, podOf("of-another-job", "other", "worker").Obj())
	r.pass(t)
	r.add(t, podOf("master", "w", "master").Annotation(autoscalingv1.ProvisioningRequestPodAnnotationKey, pr.Name).Obj())
	r.add(t, podOf("worker-0", "w", "worker").Obj())
	r.add(t, podOf("worker-1", "w", "worker").Obj())
	r.pass(t)
	var owners []string
	for _, cr := range r.acknowledge(t) {
		owners = append(owners, cr.OwnerReferences[0].Name)
	}
	slices.Sort(owners)
	if want := []string{"master", "worker-0", "worker-1"}; !slices.Equal(owners, want) {
		t.Errorf("the requests belong to %v, want %v", owners, want)
	}
}
