package delta

import (
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

func TestAConverterKeepsTheMessagesOfUnchangedRowsOnly(t *testing.T) {
	const zone = "topology.kubernetes.io/zone"
	changes := map[string]func(*podneeds.Need){
		"ID":        func(n *podneeds.Need) { n.ID = "aa" },
		"Profile":   func(n *podneeds.Need) { n.Profile.Group = &podneeds.Group{Name: "ns/gang", MinCount: 3} },
		"Count":     func(n *podneeds.Need) { n.Count++ },
		"Pending":   func(n *podneeds.Need) { n.Pending++ },
		"Headroom":  func(n *podneeds.Need) { n.Headroom++ },
		"Volumes":   func(n *podneeds.Need) { n.Volumes++ },
		"Sets":      func(n *podneeds.Need) { n.Sets = []podneeds.Membership{{Set: "web", Pods: 1}} },
		"Elsewhere": func(n *podneeds.Need) { n.Elsewhere = map[string]map[string]int32{zone: {"a": 1}} },
		"Others": func(n *podneeds.Need) {
			n.Others = map[podneeds.PodTerm]map[string]int32{{TopologyKey: zone}: {"a": 1}}
		},
		"Barred":       func(n *podneeds.Need) { n.Barred = map[string][]string{zone: {"a"}} },
		"NodeAffinity": func(n *podneeds.Need) { n.NodeAffinity = [][]capacity.Requirement{{{Key: zone, Operator: "Exists"}}} },
	}
	snapshot := func() podneeds.Snapshot {
		gang := podneeds.Profile{Group: &podneeds.Group{Name: "ns/gang", MinCount: 2}}
		return podneeds.Snapshot{Needs: []podneeds.Need{{ID: "a", Count: 1}, {ID: "b", Count: 2, Profile: gang}, {ID: "c", Count: 3}}}
	}
	for field := range reflect.TypeFor[podneeds.Need]().Fields() {
		t.Run(field.Name, func(t *testing.T) {
			change := changes[field.Name]
			if change == nil {
				t.Fatal("add the field to sameNeed, and to this test")
			}
			var c Converter
			before := c.Snapshot(snapshot())
			next := snapshot()
			change(&next.Needs[1])
			next.Needs = next.Needs[1:]
			got := c.Snapshot(next)
			if want := wire.SnapshotToProto(next); !proto.Equal(got, want) {
				t.Fatalf("got %v, want %v", got, want)
			}
			if got.Needs[1] != before.Needs[2] {
				t.Error("the unchanged row has a new message")
			}
		})
	}
}

func TestAConverterKeepsTheMessagesOfUnchangedMachinesOnly(t *testing.T) {
	var c Converter
	before := c.Survey(podneeds.Survey{Pods: map[string]map[string]int32{"gone": {}, "grown": {"web": 1}, "local": {"db": 1}, "same": {"web": 1}}})
	next := podneeds.Survey{
		Pods:  map[string]map[string]int32{"grown": {"web": 2}, "local": {"db": 1}, "new": {}, "same": {"web": 1}},
		Local: map[string]int32{"local": 1},
	}
	got := c.Survey(next)
	if want := wire.SurveyToProto(next); !proto.Equal(&fleetpb.ClusterCapacityNeeds{Standing: got}, &fleetpb.ClusterCapacityNeeds{Standing: want}) {
		t.Fatalf("got %v, want %v", got, want)
	}
	if got[3] != before[3] {
		t.Error("the unchanged machine has a new message")
	}
}
