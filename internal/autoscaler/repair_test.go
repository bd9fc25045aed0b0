package autoscaler

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

func TestManyUnreadyNodesAreRepairedLateAndOneAtATime(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 30)
	dead := w.existing()[:5]
	var repairedAt []int
	for minute := range 120 {
		for _, id := range dead {
			w.report(w.operator("east"), rollups.Observation{ID: id, State: rollups.ObservedRegistered, NodeName: id})
		}
		w.advance(time.Minute)
		if minute == 10 && !w.engine().Status("east").RepairsHeld {
			t.Error("the status does not show that repairs are held")
		}
		left := slices.DeleteFunc(slices.Clone(dead), func(id string) bool { return !slices.Contains(w.existing(), id) })
		repairedAt = append(repairedAt, slices.Repeat([]int{minute}, len(dead)-len(left))...)
		dead = left
	}
	if len(dead) > 0 || repairedAt[0] < 89 || len(slices.Compact(slices.Clone(repairedAt))) != 5 {
		t.Errorf("repaired in the minutes %v, want five different ones, after 90 minutes", repairedAt)
	}
	if w.engine().Status("east").RepairsHeld {
		t.Error("the status still shows that repairs are held")
	}
}

func TestTheStatusShowsOverdueMachines(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = time.Hour
	policy.DisableReclaim = true
	w := newWorld(t, policy, small(100))
	w.operator("east").surveys = true
	w.active("east", 2)
	if s := w.engine().Status("east"); s.Overdue != 0 {
		t.Errorf("%d new machines are overdue", s.Overdue)
	}
	w.advance(3 * time.Hour)
	if s := w.engine().Status("east"); s.Overdue != 2 || w.clock.Since(s.OverdueSince).Round(time.Hour) != 2*time.Hour {
		t.Errorf("%d machines are overdue for %s, want 2 for two hours", s.Overdue, w.clock.Since(s.OverdueSince))
	}
}
