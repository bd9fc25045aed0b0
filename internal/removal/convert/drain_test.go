package convert

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

func TestEachInstructionGetsAKnownRemoval(t *testing.T) {
	low := ptr.To[int32](5)
	highest := ptr.To[int32](math.MaxInt32)
	for _, c := range []struct {
		name           string
		sent           *fleetpb.Reclaim
		cause          capacity.RemovalCause
		forced, stated bool
	}{
		{"a cause", &fleetpb.Reclaim{Cause: "Replaced"}, capacity.RemovalReplaced, false, true},
		{"forced", &fleetpb.Reclaim{Cause: "Interrupted", Forced: true}, capacity.RemovalInterrupted, true, true},
		{"a preemption by the highest priority", &fleetpb.Reclaim{Cause: "Preempted", Below: highest}, capacity.RemovalPreempted, false, true},
		{"no cause", &fleetpb.Reclaim{}, capacity.RemovalSurplus, false, false},
		{"no cause, with below", &fleetpb.Reclaim{Below: low}, capacity.RemovalPreempted, false, false},
		{"no cause, with the highest below", &fleetpb.Reclaim{Below: highest}, capacity.RemovalInterrupted, true, false},
		{"an unknown cause", &fleetpb.Reclaim{Cause: "Moved"}, capacity.RemovalSurplus, false, false},
		{"an unknown cause, with below", &fleetpb.Reclaim{Cause: "Moved", Below: low}, capacity.RemovalPreempted, false, false},
		{"a cause that cannot be forced", &fleetpb.Reclaim{Cause: "Consolidated", Forced: true}, capacity.RemovalSurplus, false, false},
		{"a preemption without a priority", &fleetpb.Reclaim{Cause: "Preempted"}, capacity.RemovalSurplus, false, false},
	} {
		c.sent.Id = "r"
		feed, _ := FeedFromProto(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{c.sent}})
		if got := feed.Instructions[0]; got.Cause != c.cause || got.Forced != c.forced || got.Stated != c.stated {
			t.Errorf("%s: got %+v, want %s, forced %v, stated %v", c.name, got, c.cause, c.forced, c.stated)
		}
	}
}

func TestInvalidPartsAreLeftOut(t *testing.T) {
	feed, problems := FeedFromProto(&fleetpb.FeedState{
		Machines: []*fleetpb.UpcomingMachine{{Id: "new"}}, Terminating: []string{"old"},
		Reclaims: []*fleetpb.Reclaim{
			{Id: "s", Cause: "Consolidated", Reason: "why", SavingPerHour: 0.5, Count: 1, Candidates: []string{"b", "a", "b"},
				Targets: []*fleetpb.MachinePods{{Machine: "x", Pods: map[string]int32{"web": 2}}}},
			{Id: "r", Count: -1, SavingPerHour: math.NaN(), Targets: []*fleetpb.MachinePods{{Machine: "x", Pods: map[string]int32{"web": -2}}}},
			{Id: "s"}, {Id: ""}, {Id: "not a label"},
		}})
	want := drain.Feed{Upcoming: map[string]bool{"new": true}, Terminating: map[string]bool{"old": true}, Instructions: []*drain.Instruction{
		{ID: "r", Removal: removal.Removal{Cause: capacity.RemovalSurplus}},
		{ID: "s", Removal: removal.Removal{Cause: capacity.RemovalConsolidated}, Stated: true, Reason: "why", Saving: 0.5, Count: 1,
			Candidates: []string{"a", "b"}, Targets: map[string]map[string]int32{"x": {"web": 2}}},
	}}
	if diff := cmp.Diff(want, feed); diff != "" {
		t.Errorf("the feed (-want +got):\n%s", diff)
	}
	prefixes := []string{`reclaims[1] ("r"): targets:`, `reclaims[1] ("r"): saving_per_hour: NaN`,
		`reclaims[2] ("s"): id:`, `reclaims[3] (""): id:`, `reclaims[4] ("not a label"): id:`}
	if len(problems) != len(prefixes) {
		t.Fatalf("the problems are %v, want %q", problems, prefixes)
	}
	for i, prefix := range prefixes {
		if !strings.HasPrefix(problems[i].Error(), prefix) {
			t.Errorf("%q does not start with %q", problems[i], prefix)
		}
	}
}
