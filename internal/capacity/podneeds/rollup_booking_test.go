package podneeds

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheGangOfABookingCountsWhenItIsComplete(t *testing.T) {
	r := NewRollup()
	add := func(name, cpu, group string, labels map[string]string) {
		cr := builders.CapacityRequest("ns", name).Requests("cpu", cpu).Group(group, 3, "rack").Obj()
		cr.Labels = labels
		if err := r.UpsertRequest(cr); err != nil {
			t.Fatal(err)
		}
	}
	booking := map[string]string{labelBooking: "uid"}
	add("by-hand", "4", "ns/other", nil)
	add("leader", "1", "ns/g", booking)
	add("worker-0", "2", "ns/g", booking)
	expectTally(t, r, map[string]string{"4 CPU": "1, 0 pending"})
	if r.Counted(key("leader")) {
		t.Error("a request that was not sent counts, so it would be acknowledged")
	}
	add("worker-1", "2", "ns/g", booking)
	expectTally(t, r, map[string]string{"1 CPU": "1, 0 pending", "2 CPU": "2, 0 pending", "4 CPU": "1, 0 pending"})
	if !r.Counted(key("leader")) {
		t.Error("a request of the complete gang does not count")
	}
}

func TestAPodOfABookingCountsOnceBeforeItTakesOverItsRequest(t *testing.T) {
	for kind, annotations := range map[string]map[string]string{
		"Workload":                    {annotationPromise + "check": `{"workload":"job-uid","podSet":"main"}`},
		"ProvisioningRequest":         {annotationConsumes: "job"},
		"ProvisioningRequest, merged": {annotationKueueWorkload: "train"},
	} {
		t.Run(kind, func(t *testing.T) {
			kind, _, _ := strings.Cut(kind, ",")
			r := NewRollup()
			r.UpsertNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n", Labels: map[string]string{fleetv1alpha1.LabelProvisioned: "true"}}})
			request := func(name string, owner metav1.OwnerReference) {
				cr := builders.CapacityRequest("ns", name).Requests("cpu", "2").Obj()
				cr.Labels = map[string]string{labelBooking: "job-uid"}
				cr.Annotations = map[string]string{AnnotationMergedSets: PodSetKey("train", "workers")}
				cr.OwnerReferences = []metav1.OwnerReference{owner}
				if err := r.UpsertRequest(cr); err != nil {
					t.Fatal(err)
				}
			}
			pod := func(name string, annotations map[string]string) metav1.OwnerReference {
				p := builders.Pod("ns", name).Requests("cpu", "1").Obj()
				p.Annotations = annotations
				p.Labels = map[string]string{labelKueuePodSet: "workers"}
				p.Spec.NodeName = "n"
				if err := r.UpsertPod(p); err != nil {
					t.Fatal(err)
				}
				return metav1.OwnerReference{APIVersion: "v1", Kind: "Pod", Name: name, UID: uidOf(p)}
			}
			first := pod("first", annotations) // the caches may show a pod before the requests
			for _, name := range []string{"booking-0", "booking-1"} {
				request(name, metav1.OwnerReference{Kind: kind, Name: "job", UID: "job-uid", Controller: new(true)})
			}
			pod("second", annotations)
			expectTally(t, r, map[string]string{"2 CPU": "2, 0 pending"})
			request("booking-0", first)
			expectTally(t, r, map[string]string{"2 CPU": "2, 0 pending"})
			pod("of-no-booking", nil)
			expectTally(t, r, map[string]string{"2 CPU": "2, 0 pending", "1 CPU": "1, 0 pending"})
			r.DeleteRequest(key("booking-1"))
			expectTally(t, r, map[string]string{"2 CPU": "1, 0 pending", "1 CPU": "2, 0 pending"})

			for _, name := range []string{"first", "second"} {
				r.DeletePod(key(name))
			}
			if len(r.bookings.held)+len(r.bookings.pods) > 0 {
				t.Errorf("left over: %v", r.bookings)
			}
		})
	}
}
