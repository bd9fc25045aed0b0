package sharding

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPhase(t *testing.T) {
	for _, tc := range []struct {
		name  string
		facts MemberFacts
		want  Phase
	}{
		{"a member with a lease serves", MemberFacts{Session: "s"}, PhaseServing},
		{"a lease that was revoked or released counts", MemberFacts{}, PhaseStopped},
		{"a container that kubelet reports as ended counts as stopped, also with a lease", MemberFacts{Session: "s", Terminated: true}, PhaseStopped},
		{"a member with an unready Pod works until others own its Virtual Nodes", MemberFacts{Session: "s", Unready: true}, PhaseUnready},
		{"a member that asks to leave", MemberFacts{Session: "s", LeaveAsked: true}, PhaseLeaving},
		{"also if its Pod is not ready any more", MemberFacts{Session: "s", LeaveAsked: true, Unready: true}, PhaseLeaving},
		{"a new member may replace another one", MemberFacts{Session: "s", NewcomerGrace: true}, PhaseJoining},
		{"an unready member is not new", MemberFacts{Session: "s", NewcomerGrace: true, Unready: true},
			PhaseUnready},
		{"a stopped member that is expected back is away", MemberFacts{ReturnGrace: true}, PhaseAway},
		{"also if kubelet reports its end", MemberFacts{Session: "s", Terminated: true, ReturnGrace: true}, PhaseAway},
		{"but not while it is running", MemberFacts{Session: "s", ReturnGrace: true}, PhaseServing},
	} {
		if got := tc.facts.Phase(); got != tc.want {
			t.Errorf("%s: %+v is %s, want %s", tc.name, tc.facts, got, tc.want)
		}
	}
}

// Members that are all unready continue to work, and take over Virtual Nodes without an owner.
func TestIfAllMembersAreLeavingTheyStay(t *testing.T) {
	current := Balanced{}.Assign(make(Placement, 9), serving(2))
	current[4] = ""
	members := []MemberState{{ID: "m000", Session: "s", Phase: PhaseUnready}, {ID: "m001", Session: "t",
		Phase: PhaseUnready}}
	next := Balanced{}.Assign(current, candidates(members))
	for vn, id := range next {
		if id == "" || (current[vn] != "" && id != current[vn]) {
			t.Errorf("Virtual Node %d went from %q to %q", vn, current[vn], id)
		}
	}
	members[1].Phase = PhaseLeaving
	if diff := cmp.Diff(map[string]int{"m000": 9}, loads(Balanced{}.Assign(current, candidates(members)))); diff != "" {
		t.Errorf("one that quits leaves everything to one that is unready: %s", diff)
	}
	members[0].Phase = PhaseServing
	if diff := cmp.Diff(map[string]int{"m000": 9}, loads(Balanced{}.Assign(current, candidates(members)))); diff != "" {
		t.Errorf("as soon as one serves, it gets everything: %s", diff)
	}
}
