package runner

import (
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// Where pods run and what quotas allow may change without a change of the needs. Such a roll-up is not a repetition.
func TestOnlyARollUpWithTheSameContentIsARepetition(t *testing.T) {
	digests := map[digest]bool{}
	add := func(change func(m *fleetpb.ClusterCapacityNeeds)) {
		m := &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Sequence: 1, Needs: []*fleetpb.CapacityNeed{{Count: 1}}}
		change(m)
		d, err := digestOf(m)
		if err != nil {
			t.Fatal(err)
		}
		digests[d] = true
	}
	add(func(m *fleetpb.ClusterCapacityNeeds) {})
	add(func(m *fleetpb.ClusterCapacityNeeds) { m.Standing = []*fleetpb.MachinePods{{Machine: "m"}} })
	add(func(m *fleetpb.ClusterCapacityNeeds) {
		m.Standing = []*fleetpb.MachinePods{{Machine: "m", Pods: map[string]int32{"a": 1}}}
	})
	add(func(m *fleetpb.ClusterCapacityNeeds) { m.Quotas = []*fleetpb.CapacityQuota{{Name: "q"}} })
	add(func(m *fleetpb.ClusterCapacityNeeds) {
		m.Quotas = []*fleetpb.CapacityQuota{{Name: "q", Limits: map[string]string{"nodes": "1"}}}
	})
	if len(digests) != 5 {
		t.Errorf("%d digests, want one for each of 5 roll-ups", len(digests))
	}
	add(func(m *fleetpb.ClusterCapacityNeeds) {
		m.Session, m.Sequence, m.Timestamp = "other", 7, timestamppb.Now()
	})
	if len(digests) != 5 {
		t.Error("a repetition has another digest")
	}
}
