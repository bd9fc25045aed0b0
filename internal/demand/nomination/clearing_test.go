package nomination

import "testing"

func TestOnlyANodeThatStartsEndsTheBackOff(t *testing.T) {
	var starts Starts
	for _, step := range []struct {
		event string
		nodes []*Node
		want  bool
	}{
		{"a machine is launched", []*Node{{Name: "a"}}, false},
		{"its node registers", []*Node{{Name: "a", Exists: true, TaintsNow: 1}}, true},
		{"nothing happens", []*Node{{Name: "a", Exists: true, TaintsNow: 1}}, false},
		{"the node loses its taint", []*Node{{Name: "a", Exists: true}}, true},
		{"its plan ends", nil, false},
	} {
		if got := starts.Changed(step.nodes); got != step.want {
			t.Errorf("%s: changed is %t", step.event, got)
		}
	}
}
