package retire_test

import (
	"strings"
	"testing"
)

// Node a retires. The nodes b and c stay.
func TestPodsWithoutARuleGetNoCostThatCouldTakeTheirSecondNode(t *testing.T) {
	for name, c := range map[string]struct {
		onA, onB, onC int
		getsCost      bool
	}{
		"two nodes stay":                     {onA: 2, onB: 2, onC: 3, getsCost: true},
		"only one node stays":                {onA: 1, onB: 1},
		"its pod would be the last one left": {onA: 1, onB: 2, onC: 3},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(10, "a", "b", "c")
			w.fill("a", c.onA, ready)
			w.fill("b", c.onB, ready)
			w.fill("c", c.onC, ready)
			w.retire("a")
			if step := w.step(); strings.Contains(step, "set") != c.getsCost {
				t.Errorf("writes: %s; want a cost: %t", step, c.getsCost)
			}
		})
	}
}

// Nodes a and b retire. The ReplicaSet would delete the pod on a last, so only those on b get a cost.
func TestOnlyThePodsThatWouldBeDeletedLastGetNoCost(t *testing.T) {
	w := newWorld(10, "a", "b", "c", "d")
	w.fill("a", 1, ready)
	w.fill("b", 2, ready)
	w.fill("c", 3, ready)
	w.fill("d", 3, ready)
	w.retire("a", "b")
	w.expect(t, "mark a, mark b, set b-0, set b-1")
}
