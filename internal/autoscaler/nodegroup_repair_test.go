package autoscaler

import (
	"context"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

func repairBudget(nodes string) provider.NodeGroup {
	return provider.NodeGroup{RepairBudgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.Parse(nodes)}}}
}

// runUnready lets time pass in which the Nodes of these machines are not Ready.
func (p *picky) runUnready(minutes int, ids []string) {
	for range minutes {
		for _, id := range ids {
			p.report(p.o, rollups.Observation{ID: id, State: rollups.ObservedRegistered, NodeName: id})
		}
		p.run(time.Minute)
	}
}

func (w *world) wantStay(message string) {
	w.t.Helper()
	rows := w.feed("east").Staying
	if !slices.ContainsFunc(rows, func(row *fleetpb.StayingMachine) bool { return row.Message == message }) {
		w.t.Errorf("the reasons are %v, want %q", rows, message)
	}
}

// slowEnd is a provider that accepts terminations and never finishes them.
type slowEnd struct {
	provider.Interface
	asked sets.Set[string]
}

func (s slowEnd) Terminate(_ context.Context, ref provider.Ref) error {
	s.asked.Insert(ref.ID)
	return nil
}

func TestOnlyRepairBudgetsLimitRepairs(t *testing.T) {
	for name, c := range map[string]struct {
		group provider.NodeGroup
		want  int
	}{
		"another budget":      {budget("0"), 3},
		"none at a time":      {repairBudget("0"), 0},
		"one at a time":       {repairBudget("1"), 1},
		"a share, rounded up": {repairBudget("11%"), 2},
	} {
		t.Run(name, func(t *testing.T) {
			p, e := filled(t, 10, member(c.group))
			slow := slowEnd{e.Interface, sets.New[string]()}
			e.Interface = slow
			p.runUnready(12, p.existing()[:3])
			if slow.asked.Len() != c.want {
				t.Errorf("%v are terminated, want %d", sets.List(slow.asked), c.want)
			}
		})
	}
}

func TestRepairsBeginWhenTheirBudgetOpens(t *testing.T) {
	group := repairBudget("1")
	group.RepairBudgets = append(group.RepairBudgets,
		configv1alpha1.DisruptionBudget{Schedule: epoch.UTC().Format("4 15 * * *"), Duration: &metav1.Duration{Duration: 20 * time.Minute}})
	p, _ := filled(t, 4, member(group))
	dead := p.existing()[:2]
	p.runUnready(19, dead)
	p.wantLeft(dead, 2)
	p.wantStay("the budgets of NodePool general allow no repair now")
	p.runUnready(3, dead)
	p.wantLeft(dead, 0)
}

func TestARepairBudgetLimitsNoOtherRemoval(t *testing.T) {
	p, e := filled(t, 2, member(repairBudget("0")))
	before := p.existing()
	p.leave(8, 0)
	e.outdate(p.world, before[0])
	p.run(5 * time.Minute)
	p.wantLeft(before[:1], 0)
	p.want("east", states{machine.Active: 1})
}

func TestAProviderCanHoldARepair(t *testing.T) {
	p, e := filled(t, 4, member(provider.NodeGroup{}))
	dead := p.existing()[:1]
	e.instance = func(i *provider.Instance) bool {
		i.NoRepair = "it reboots"
		return true
	}
	p.runUnready(15, dead)
	p.wantLeft(dead, 1)
	p.wantStay("it is not repaired: it reboots")
	e.instance = nil
	p.inventoryChanged()
	p.runUnready(1, dead)
	p.wantLeft(dead, 0)
}

func TestAHeldRepairDelaysNoOther(t *testing.T) {
	p, e := filled(t, 4, member(provider.NodeGroup{}))
	dead := p.existing()[:2]
	e.instance = func(i *provider.Instance) bool {
		if i.ID == dead[0] {
			i.NoRepair = "it is kept"
		}
		return true
	}
	p.inventoryChanged()
	p.runUnready(15, dead)
	p.wantLeft(dead[:1], 1)
	p.wantLeft(dead[1:], 0)
}
