package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/plan"
)

// The manager selects from the candidates of its last feed. If they were outdated, it would drain a node that the plan needs.
func TestAChangeOfOnlyTheCandidatesIsPublished(t *testing.T) {
	for _, test := range []struct {
		rule string
		// first and then are the candidates of two plans. The manager refuses to drain a before the first one, if refused is set.
		first, then []string
		refused     bool
	}{
		{rule: "the plan offers another machine", first: []string{"a"}, then: []string{"b"}},
		{rule: "the pause after a refusal ends", first: []string{"a", "b"}, then: []string{"a", "b"}, refused: true},
	} {
		t.Run(test.rule, func(t *testing.T) {
			policy := testPolicy()
			offered := test.first
			policy.ConsolidationDelay = 0
			e := New(policy, func([]capacity.Offering, []*plan.Cluster) []plan.Plan {
				return []plan.Plan{{Reclaims: []plan.ReclaimSet{{Candidates: offered, Count: 1}}}}
			}, func() string { return "id" })
			e.Restore(epoch, Saved{Records: []*checkpoint.Record{{Cluster: "east", Shapes: []checkpoint.Shape{{}},
				Machines: []checkpoint.Machine{{ID: "a", State: machine.Active}, {ID: "b", State: machine.Active}}}}})
			if test.refused {
				e.clusters["east"].machines.ByID["a"].Pauses.Edit().KeptUntil = epoch.Add(time.Minute)
			}
			var published []string
			pass := func(now time.Time) {
				e.send(now, &rollups.RollUp{Cluster: "east"})
				e.wakeAll(now)
				e.Pass(now)
				work, _ := e.Ready(now)
				for _, w := range work {
					e.Done(now, w, nil)
					if w.Feed {
						published = e.Feed(now, "east").Reclaims[0].Candidates
					}
				}
			}
			pass(epoch)
			offered = test.then
			pass(epoch.Add(time.Minute))
			if !slices.Equal(published, test.then) {
				t.Errorf("the published candidates are %v, want %v", published, test.then)
			}
		})
	}
}
