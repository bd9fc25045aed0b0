package booking

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// The roll-up counts a booked pod in each of its states: see the package comment.
func TestRollupCountsABookedPodOnce(t *testing.T) {
	pr := request("train", 1)
	b := book(pr, gpus("8"))
	var held *fleetv1alpha1.CapacityRequest
	for name := range b.names {
		held = b.request(name)
	}
	pod := func() *builders.PodBuilder { return gpus("8").UID("pod") }
	taken := held.DeepCopy()
	taken.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "p", UID: "pod"}}
	own := builders.CapacityRequest("ns", "cr-p").For(pod().Obj()).
		Spec(podneeds.ProfileOfPod(pod().Obj()).RequestSpec()).Obj()

	for _, c := range []struct {
		name     string
		requests []*fleetv1alpha1.CapacityRequest
		pod      *corev1.Pod
		want     int32
	}{
		{"not created yet", []*fleetv1alpha1.CapacityRequest{held}, nil, 1},
		{"created, without a node", []*fleetv1alpha1.CapacityRequest{taken}, pod().Obj(), 1},
		{"on a node of the fleet", []*fleetv1alpha1.CapacityRequest{taken}, pod().Node("fleet").Obj(), 1},
		{"on a static node", []*fleetv1alpha1.CapacityRequest{taken}, pod().Node("static").Obj(), 0},
		{"ended", []*fleetv1alpha1.CapacityRequest{taken}, pod().Node("fleet").Phase(corev1.PodSucceeded).Obj(), 0},
		{"gone", []*fleetv1alpha1.CapacityRequest{taken}, nil, 0},
		{"failed to schedule", []*fleetv1alpha1.CapacityRequest{taken, own}, pod().Obj(), 1},
		{"failed to schedule, then bound", []*fleetv1alpha1.CapacityRequest{taken, own}, pod().Node("fleet").Obj(), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := podneeds.NewRollup()
			r.UpsertNode(builders.Node("fleet").Machine("m").Obj())
			r.UpsertNode(builders.Node("static").Obj())
			if c.pod != nil {
				r.UpsertPod(c.pod)
			}
			for _, cr := range c.requests {
				r.UpsertRequest(cr)
			}
			var got int32
			for _, need := range r.Snapshot().Needs {
				got += need.Count
				if need.ID != b.PodSets[0].Profile.ID() {
					t.Errorf("row %s is not the booking's", need.ID)
				}
			}
			if got != c.want {
				t.Errorf("counted %d times, want %d", got, c.want)
			}
		})
	}
}
