package pass

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
)

// The needs of a pod set come from its template, its flavors and Kueue's resource usage: partial admission reduces the
// count, limits replace missing requests, and only the usage has the overhead of a RuntimeClass.
func TestPodSetsAreReadWithTheirFlavors(t *testing.T) {
	c := &cluster{
		Snapshot:     &Snapshot{Cluster: &booking.Cluster{}},
		deviceTaints: func() []corev1.Taint { return nil },
		flavors: map[string]*kueue.ResourceFlavor{
			"gpu": {Spec: kueue.ResourceFlavorSpec{
				NodeLabels:  map[string]string{"type": "h100"},
				Tolerations: []corev1.Toleration{{Key: "gpu", Operator: corev1.TolerationOpExists}},
			}},
			"default": {},
		},
		queues: map[string]*kueue.ClusterQueue{"q": {Spec: kueue.ClusterQueueSpec{
			AdmissionChecksStrategy: &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{
				{Name: "capacity", OnFlavors: []kueue.ResourceFlavorReference{"gpu"}},
			}},
		}}},
	}
	template := func(limits corev1.ResourceList) corev1.PodTemplateSpec {
		return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{
			Name: "c", Resources: corev1.ResourceRequirements{Limits: limits},
		}}}}
	}
	wl := &kueue.Workload{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "w", UID: "uid"},
		Spec: kueue.WorkloadSpec{PodSets: []kueue.PodSet{
			{Name: "workers", Count: 8, Template: template(corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")})},
			{Name: "driver", Count: 1, Template: template(corev1.ResourceList{"cpu": resource.MustParse("1")})},
		}},
		Status: kueue.WorkloadStatus{Admission: &kueue.Admission{ClusterQueue: "q", PodSetAssignments: []kueue.PodSetAssignment{
			{Name: "workers", Count: ptr.To[int32](4), Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{
				"nvidia.com/gpu": "gpu", "cpu": "default",
			}, ResourceUsage: corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("32"), "cpu": resource.MustParse("2"),
				// from a transformation or a device class; no node has it
				"example.com/gpu-memory": resource.MustParse("320")}},
			{Name: "driver", Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{"cpu": "default"}},
		}}},
	}
	c.useCacheOf(NewMemory())
	w := c.workload(wl, &checks.Check{Object: &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "capacity"}}}, &kueue.AdmissionCheckState{})
	workers := w.PodSets[0]
	driver := w.PodSets[1]
	if workers.Count != 4 || !workers.Concerned || workers.Flavor != "gpu" {
		t.Errorf("workers are read as %+v", workers)
	}
	want := podneeds.Profile{
		Requirements: []capacity.Requirement{{Key: "type", Operator: capacity.OperatorIn, Values: []string{"h100"}}},
		Resources:    capacity.Resources{"nvidia.com/gpu": 8, "cpu": 500},
		Tolerations:  []corev1.Toleration{{Key: "gpu", Operator: corev1.TolerationOpExists}},
	}
	if diff := cmp.Diff(want, workers.Profile); diff != "" {
		t.Errorf("the workers' profile differs (-expected +read):\n%s", diff)
	}
	if diff := cmp.Diff(capacity.Resources{"nvidia.com/gpu": 8}, workers.OwnRequests); diff != "" {
		t.Errorf("a proof would go by other resources than the template's (-expected +read):\n%s", diff)
	}
	if driver.Concerned || driver.Count != 1 || driver.Flavor != "default" {
		t.Errorf("the driver uses no flavor of the check, but is read as %+v", driver)
	}
}
