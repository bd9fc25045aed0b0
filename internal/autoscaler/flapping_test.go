package autoscaler

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

// restless is a planner that alternately gives back the second machine and launches it again.
func restless(_ []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
	plans := make([]plan.Plan, len(clusters))
	for i, c := range clusters {
		out := &plans[i]
		out.Assignments = map[string]plan.Assignment{}
		if len(c.Needs) == 0 {
			continue
		}
		assignment := plan.Assignment{Pods: map[string]int32{c.Needs[0].ID: 1}}
		var candidates []string
		for _, m := range c.Machines {
			if m.State == plan.MachineActive {
				candidates = append(candidates, m.ID)
				out.Assignments[m.ID] = assignment
			}
		}
		switch {
		case len(candidates) > 1:
			out.Reclaims = []plan.ReclaimSet{{Offering: "small", Domain: "a", Candidates: candidates, Surplus: candidates[:1], Count: 1}}
		case len(c.Machines) < 2:
			out.Launches = []plan.Launch{{Offering: "small", Domain: "a", Assignment: assignment}}
		}
	}
	return plans
}

// wantNoFlapping fails unless the machines of the cluster are reclaimed after the policy's delay, once the demand has ended.
func (w *world) wantNoFlapping() {
	w.t.Helper()
	if w.states("east")[machine.Active] == 0 {
		w.t.Fatal("there is no machine to reclaim")
	}
	w.policy.CollapseHold = 0
	w.runner.SetPolicy(w.policy)
	w.demand("east")
	w.advance(w.policy.ConsolidationDelay + 10*time.Second)
	w.want("east", states{})
}

// If machines are given back and needed again at constant demand, reclaims are delayed more and more, whatever the cause.
// After a long time without that the delay is reset.
func TestFlappingDelaysReclaims(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	planner := restless
	w.plan = func(o []capacity.Offering, c []*plan.Cluster) []plan.Plan { return planner(o, c) }
	w.start()
	w.demand("east", cpuNeed(1, 2))
	w.advance(2 * time.Hour)
	early := len(w.cloud.Launched())
	w.advance(2 * time.Hour)
	late := len(w.cloud.Launched()) - early
	if late > 8 {
		t.Errorf("%d launches in two hours at constant demand, after %d in the two hours before", late, early)
	}
	if late == 0 {
		t.Error("the planner of this test is not restless, and the test proves nothing")
	}
	planner = plan.Fleet
	w.advance(2 * time.Hour)
	w.wantNoFlapping()
}

// Periodic jobs are not flapping: their machines are given back without a delay.
func TestPeriodicJobsAreNotFlapping(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	for range 6 {
		w.demand("east", cpuNeed(1, 3), cpuNeed(10, 4))
		w.advance(2 * time.Minute)
		w.demand("east", cpuNeed(1, 3))
		w.advance(3 * time.Minute)
		w.want("east", states{machine.Active: 1})
	}
	w.wantNoFlapping()
}
