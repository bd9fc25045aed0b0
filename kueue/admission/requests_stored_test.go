package admission

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/kueue/booking"
)

// The booking has two pod sets in one group. A pod owns one of the first set's requests, and the second set's is missing.
func TestAGangInEveryStoredFormStaysOneGroup(t *testing.T) {
	for _, length := range []int{26, 27, 32, 33, 63} {
		together := strings.Repeat("g", length)
		for form, part := range map[string]string{
			"shortened with the prefix":    booking.Short("group-"+together, 32),
			"shortened without the prefix": "group-" + booking.Short(together, 32),
		} {
			t.Run(fmt.Sprint(form, "/", length), func(t *testing.T) {
				pod := gpuPod("8").Annotation(eviction.AnnotationRequiredTopology, "rack").Annotation("kueue.x-k8s.io/podset-group-name", together).Obj()
				stored := podTemplate(pod.Spec)
				stored.Template.Annotations = pod.Annotations
				r := newRequestRig(t, provisioningRequest("train", 2, 1), stored)
				r.pass(t)
				written := r.acknowledge(t)
				stem := strings.Split(written[0].Spec.Group.Name, "/")[2]
				group := "ns/provisioning/" + stem + "/" + part
				if err := r.Client.DeleteAllOf(t.Context(), &fleetv1alpha1.CapacityRequest{}, client.InNamespace("ns")); err != nil {
					t.Fatal(err)
				}
				r.controller.reset()
				for n := range 2 {
					cr := written[0].DeepCopy()
					cr.Name = fmt.Sprintf("booking-%s-0-%d", stem, n)
					cr.ResourceVersion = ""
					cr.Spec.Group.Name = group
					if n == 0 {
						cr.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "p", UID: "p"}}
					}
					if err := r.Client.Create(t.Context(), cr); err != nil {
						t.Fatal(err)
					}
				}
				r.pass(t)
				got := map[string]int{}
				for _, cr := range r.acknowledge(t) {
					got[cr.Spec.Group.Name]++
				}
				if want := map[string]int{group: 3}; !maps.Equal(got, want) {
					t.Errorf("requests by group: %v, want %v", got, want)
				}
			})
		}
	}
}
