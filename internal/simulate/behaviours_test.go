package simulate

import "testing"

func TestTheMostSpecificBehaviourApplies(t *testing.T) {
	scenario := &Scenario{Nodes: []NodeBehaviour{{}, {Domain: "a"}, {Domain: "a/r1"}, {Offering: "gpu"}, {Offering: "gpu", Domain: "b"}}}
	all := behavioursOf(scenario)
	for p, want := range map[pool]int{{"cpu", "b"}: 0, {"cpu", "a"}: 1, {"cpu", "a/r2"}: 1, {"cpu", "a/r1"}: 2, {"gpu", "a"}: 3, {"gpu", "b/r1"}: 4} {
		if got := all.of(p); got != &scenario.Nodes[want] {
			t.Errorf("%v: got %+v, want entry %d", p, got, want)
		}
	}
}
