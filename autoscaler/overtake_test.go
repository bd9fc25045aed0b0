package autoscaler

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// A pod arrives during each search for savings. The first searches give way to its launch. Then one is finished, as savings must not wait for ever.
func TestALaunchDoesNotWaitForASearch(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	east, need := w.operator("east"), cpuNeed(10, 2)
	var launchedMeanwhile []bool
	w.plan = func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
		if !clusters[0].Review.Skip && len(launchedMeanwhile) < 5 {
			before := len(w.engine().Record("east").Machines)
			need.Count++
			east.needs = []capacity.Need{need}
			w.bind(east)
			rollUp, err := RollUpFromProto(east.message())
			if err != nil {
				t.Fatal(err)
			}
			if err := w.engine().Accept(w.clock.Now(), rollUp); err != nil {
				t.Fatal(err)
			}
			w.clock.Step(w.policy.PassDebounce)
			w.turn()
			launchedMeanwhile = append(launchedMeanwhile, len(w.engine().Record("east").Machines) == before+1)
		}
		return plan.Fleet(offerings, clusters)
	}
	w.start()
	w.advance(30 * time.Minute)
	if want := []bool{true, true, true, false, true}; !slices.Equal(launchedMeanwhile, want) {
		t.Errorf("launches during the searches: %v, want %v", launchedMeanwhile, want)
	}
	w.want("east", states{Active: 7})
	if got := len(w.cloud.Launched()); got != 7 {
		t.Errorf("launched %d machines, want 7", got)
	}
}
