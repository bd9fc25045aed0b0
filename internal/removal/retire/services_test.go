package retire_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// Node a retires. The nodes b and c stay.
func TestPodsWithoutARuleGetNoCostThatCouldTakeTheirSecondNode(t *testing.T) {
	ready := func(p *builders.PodBuilder) {
		p.Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	}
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
