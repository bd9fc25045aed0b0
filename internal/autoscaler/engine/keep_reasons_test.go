package engine

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// stay is a row of FeedState.Staying.
type stay struct {
	Machine, Reason, Message string
	Until                    time.Time
}

func staysOf(feed *fleetpb.FeedState) (stays []stay) {
	for _, row := range feed.GetStaying() {
		s := stay{Machine: row.Id, Reason: row.Reason, Message: row.Message}
		if row.Until != nil {
			s.Until = row.Until.AsTime()
		}
		stays = append(stays, s)
	}
	return stays
}

// emptying returns a plan that needs none of the machines.
func emptying(machines ...string) plan.Plan {
	p := plan.Plan{Reclaims: []plan.ReclaimSet{{Candidates: []string{"a", "b"}, Surplus: machines, Count: int32(len(machines))}}}
	for _, id := range machines {
		p.Retiring = append(p.Retiring, plan.Retiring{Machine: id})
	}
	return p
}

func TestTheFeedSaysWhyMachinesStay(t *testing.T) {
	budget := func(n int32) func(*scripted) {
		return func(s *scripted) {
			s.shared.Policy.DisruptionBudgets = []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(n)}}
		}
	}
	for _, c := range []struct {
		rule   string
		plan   plan.Plan
		change func(*scripted)
		want   []stay
	}{
		{"machines that are needed have no entry", plan.Plan{}, budget(0), nil},
		{"nor has one that the cluster is asked to drain", emptying("a"), budget(1), nil},
		{"the delay", emptying("b"), func(s *scripted) { s.shared.Policy.ConsolidationDelay = time.Minute },
			[]stay{{Machine: "b", Reason: "Delay", Until: epoch.Add(time.Minute)}}},
		{"the rate", emptying("a", "b"), func(s *scripted) { s.shared.Policy.MaxReclaimsPerMinute = 1 },
			[]stay{{Machine: "b", Reason: "Rate"}}},
		{"the budget", emptying("a", "b"), budget(1), []stay{{Machine: "b", Reason: "Budget"}}},
		{"the budget also keeps a machine with pods", plan.Plan{Retiring: []plan.Retiring{{Machine: "a"}}}, budget(0),
			[]stay{{Machine: "a", Reason: "Budget"}}},
		{"all machines show that reclaims are disabled", emptying("a"), func(s *scripted) { s.shared.Policy.DisableReclaim = true },
			[]stay{{Machine: "a", Reason: "Disabled", Message: "the removal of nodes is disabled"}, {Machine: "b", Reason: "Disabled", Message: "the removal of nodes is disabled"}}},
		{"only those that it keeps show a hold", plan.Plan{Retiring: []plan.Retiring{{Machine: "a"}}},
			func(s *scripted) { s.clusters["east"].demand.Block(epoch, "planning failed") },
			[]stay{{Machine: "a", Reason: "Hold", Message: "planning failed"}}},
		{"a refusal", plan.Plan{}, func(s *scripted) {
			s.clusters["east"].machines.ByID["b"].Pauses.Edit().DoNotMoveUntil = epoch.Add(time.Hour)
		}, []stay{{Machine: "b", Reason: "Refusal", Until: epoch.Add(time.Hour)}}},
		{"a consolidation that waits", plan.Plan{Assignments: map[string]plan.Assignment{"a": {Leaving: true}}}, func(*scripted) {},
			[]stay{{Machine: "a", Reason: "Leaving", Message: "cause Consolidated"}}},
		{"headroom", plan.Plan{Assignments: map[string]plan.Assignment{"a": {Pods: map[string]int32{"web": 1}}, "b": {Pods: map[string]int32{"spare": 1}}}},
			func(s *scripted) {
				s.needs = []podneeds.Need{{ID: "spare", Count: 1, Headroom: 1}, {ID: "web", Count: 1}}
			}, []stay{{Machine: "b", Reason: "Headroom"}}},
	} {
		t.Run(c.rule, func(t *testing.T) {
			policy := testPolicy()
			policy.ConsolidationDelay = 0
			s := newScripted(policy)
			s.plan = c.plan
			c.change(s)
			if diff := cmp.Diff(c.want, staysOf(s.pass(epoch))); diff != "" {
				t.Errorf("staying machines (-want +got):\n%s", diff)
			}
			if feed := s.pass(epoch.Add(time.Second)); feed != nil && (c.plan.Reclaims == nil || !cmp.Equal(c.want, staysOf(feed))) {
				t.Errorf("the same plan publishes another feed, with %+v", staysOf(feed))
			}
		})
	}
}

// Each change of an entry is a write to a Node.
func TestAnEmptyMachineKeepsItsTime(t *testing.T) {
	policy := testPolicy()
	policy.ConsolidationDelay = time.Minute
	s := newScripted(policy)
	s.plan = emptying("b")
	s.pass(epoch)
	s.plan = emptying("a", "b")
	want := []stay{
		{Machine: "a", Reason: "Delay", Until: epoch.Add(70 * time.Second)},
		{Machine: "b", Reason: "Delay", Until: epoch.Add(time.Minute)},
	}
	if diff := cmp.Diff(want, staysOf(s.pass(epoch.Add(10*time.Second)))); diff != "" {
		t.Errorf("staying machines (-want +got):\n%s", diff)
	}
}

func TestTheCostIsAtTheCurrentPrices(t *testing.T) {
	s := newScripted(testPolicy())
	s.clusters["east"].machines.ByID["a"].Offering = "spot"
	s.SetOfferings(epoch, []provider.Offering{{Offering: capacity.Offering{Name: "spot", Cost: 0.5}}})
	failed := &machine.Machine{State: machine.Failed, Released: true, Cost: 100}
	s.clusters["east"].machines.Add(failed)
	if got := s.Engine.Status("east").CostPerHour; got != 2.5 {
		t.Errorf("the cost is %v, want 0.5 for a, and 2 for b, whose offering is gone", got)
	}
}
