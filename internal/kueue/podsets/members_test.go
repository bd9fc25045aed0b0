package podsets

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

func TestALostPodJoinsItsIncompleteSlice(t *testing.T) {
	var nodes []*corev1.Node
	for _, rack := range []string{"r1", "r1", "r2"} {
		nodes = append(nodes, builders.Node("n").Label("zone", "a").Label("rack", rack).Obj())
	}
	set := nodefit.PodSet{Count: 1, Profile: podneeds.Profile{Group: &podneeds.Group{TopologyKey: "zone"}}, Slices: []nodefit.Slice{{Key: "rack", Size: 2}}}
	got := JoinRunningGang(set, nodes[0], nodes).Profile
	for place, want := range map[[2]string]bool{{"a", "r2"}: true, {"a", "r1"}: false, {"b", "r2"}: false} {
		if got.MatchesLabels(map[string]string{"zone": place[0], "rack": place[1]}) != want {
			t.Errorf("%v: want a match with %v: %t", got.Requirements, place, want)
		}
	}
}
