package engine

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Ten pods are pending, and one is bound every second until second 5.
func TestWhenPlansFollowTheScheduler(t *testing.T) {
	for _, test := range []struct {
		rule         string
		ignoresPlans bool
		want         []int // the seconds in which a pass corrects the plan
	}{
		{"reads plans: once it has stopped binding pods", false, []int{7, 8}},
		{"ignores plans: every 2 s", true, []int{0, 2, 4, 6, 7, 8}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			correct := false
			engine := New(testPolicy(), func(_ []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
				correct = clusters[0].FollowRunningPods
				return []plan.Plan{{}}
			}, func() string { return "id" })
			var got []int
			for second := range 9 {
				now := epoch.Add(time.Duration(second) * time.Second)
				need := podneeds.Need{ID: "n", Count: 10}
				need.Pending = 10 - int32(min(second, 5))
				engine.send(now, &rollups.RollUp{Cluster: "east", Needs: []podneeds.Need{need},
					Message: &fleetpb.ClusterCapacityNeeds{IgnoresPlans: test.ignoresPlans}})
				engine.wakeAll(now)
				engine.Pass(now)
				if correct {
					got = append(got, second)
				}
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("seconds (-want +got):\n%s", diff)
			}
		})
	}
}
