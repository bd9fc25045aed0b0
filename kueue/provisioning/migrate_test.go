package provisioning

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
)

// The booking has two pod sets in one group. A pod owns one of the first set's requests, and the second set's is missing.
func TestAGangOfEveryReleaseStaysOneGroup(t *testing.T) {
	for _, length := range []int{26, 27, 32, 33, 63} {
		together := strings.Repeat("g", length)
		for release, part := range map[string]string{"b39c076": Short("group-"+together, 32), "afa68fa": "group-" + Short(together, 32)} {
			t.Run(fmt.Sprint(release, "/", length), func(t *testing.T) {
				pr := created(request("train", 2, 1))
				pod := gpus("8").Annotation(capacity.AnnotationRequiredTopology, rackKey).Annotation("kueue.x-k8s.io/podset-group-name", together)
				stored := podTemplate(pod.Obj().Spec)
				stored.Template = template(pod)
				r := inMemory(t, pr, stored)
				b := BookingOf(pr, []PodTemplate{{Template: stored.Template}, {Template: stored.Template}})
				stem := strings.Split(b.PodSets[0].Profile.Group.Name, "/")[2]
				group := "ns/provisioning/" + stem + "/" + part
				for n := range 2 {
					cr := b.Request(fmt.Sprintf("booking-%s-0-%d", stem, n), 0) //nolint:staticcheck // the deprecated method has to keep working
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
