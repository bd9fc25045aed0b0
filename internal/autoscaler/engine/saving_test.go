package engine

import (
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// scripted is an engine whose plans a test dictates. Its cluster "east" has the Active machines a and b.
type scripted struct {
	*Engine
	plan  plan.Plan
	needs []podneeds.Need
}

func newScripted(policy scope.Policy) *scripted {
	s := &scripted{}
	s.Engine = New(policy, func([]capacity.Offering, []*plan.Cluster) []plan.Plan { return []plan.Plan{s.plan} }, func() string { return "id" })
	s.Restore(epoch, Saved{Records: []*checkpoint.Record{{Cluster: "east", Shapes: []checkpoint.Shape{{Cost: 2}},
		Machines: []checkpoint.Machine{{ID: "a", State: machine.Active}, {ID: "b", State: machine.Active}}}}})
	return s
}

// pass makes a plan, and returns the feed that it publishes; nil if it publishes none.
func (s *scripted) pass(now time.Time) (feed *fleetpb.FeedState) {
	s.send(now, &rollups.RollUp{Cluster: "east", Needs: s.needs})
	s.wakeAll(now)
	s.Pass(now)
	work, _ := s.Ready(now)
	for _, w := range work {
		s.Done(now, w, nil)
		if w.Feed {
			feed = s.Feed(now, "east")
		}
	}
	return feed
}

// Each change of an instruction makes the manager examine the whole cluster.
func TestTheSavingChangesOnlyWithItsInstruction(t *testing.T) {
	policy := testPolicy()
	policy.ConsolidationDelay = 0
	s := newScripted(policy)
	for i, step := range []struct {
		count           int32
		planned, inFeed float64
		published       bool
	}{{1, 0.5, 0.5, true}, {1, 0.4, 0.5, false}, {2, 0.3, 0.3, true}} {
		now := epoch.Add(time.Duration(i) * time.Second)
		s.plan.Reclaims = []plan.ReclaimSet{{Candidates: []string{"a", "b"}, Count: step.count, Savings: step.planned, Cause: capacity.RemovalConsolidated}}
		published := s.pass(now) != nil
		if got := s.Feed(now, "east").Reclaims[0].SavingPerHour; got != step.inFeed || published != step.published {
			t.Errorf("plan %d: the saving is %v, published: %v; want %v, %v", i, got, published, step.inFeed, step.published)
		}
	}
}
