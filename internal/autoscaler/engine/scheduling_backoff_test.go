package engine

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// A DaemonSet that never runs prevents nodes for a need for at most a day.
func TestAHostPortSchedulingBackoffLastsADay(t *testing.T) {
	now := time.Unix(0, 0)
	c := New(scope.Policy{}, nil, nil).cluster("east", now)
	c.demand.Restore(now, &rollups.RollUp{Needs: []podneeds.Need{{ID: "n", Count: 1, Pending: 1}}})
	c.schedulingBackoffs.Add(now, []plan.SchedulingBackoff{{Need: "n", HostPort: true}})
	for after, want := range map[time.Duration]bool{0: true, 23 * time.Hour: true, 25 * time.Hour: false} {
		if got := c.schedulingBackoffs.Current(now.Add(after)); len(got) != 1 || got[0].HostPort != want || got[0].Closed {
			t.Errorf("after %s: %+v, want HostPort %v, and not Closed", after, got, want)
		}
	}
}

// If nodes of a place have run only three pods of a need, more are planned there again after a pause, which grows.
func TestNodesAreTriedWithMorePodsAfterAPause(t *testing.T) {
	now := time.Unix(0, 0)
	c := New(scope.Policy{}, nil, nil).cluster("east", now)
	c.demand.Restore(now, &rollups.RollUp{Needs: []podneeds.Need{{ID: "n", Count: 9, Pending: 3}}})
	for _, pause := range []time.Duration{10 * time.Minute, time.Hour} {
		c.schedulingBackoffs.Add(now, []plan.SchedulingBackoff{{Need: "n", Offering: "o", Domain: "d", Pods: 3}})
		if got := c.schedulingBackoffs.Current(now.Add(pause - time.Second)); len(got) != 1 || got[0].Pods != 3 || got[0].Closed {
			t.Errorf("before %s are over: %+v, want three pods, and not Closed", pause, got)
		}
		now = now.Add(pause)
		if got := c.schedulingBackoffs.Current(now); len(got) != 0 {
			t.Errorf("after %s: %+v, want none", pause, got)
		}
	}
}
