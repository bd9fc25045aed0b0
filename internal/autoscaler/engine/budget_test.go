package engine

import (
	"fmt"
	"math"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/plan"
)

func TestBudget(t *testing.T) {
	eight := &metav1.Duration{Duration: 8 * time.Hour}
	ten := func(hour int) time.Time { return time.Date(2026, 4, 14, hour, 30, 0, 0, time.UTC) } // a Tuesday
	for _, test := range []struct {
		rule    string
		budgets []configv1alpha1.DisruptionBudget
		now     time.Time
		want    int32
		changes time.Time
	}{
		{rule: "without one any number goes", want: math.MaxInt32},
		{rule: "a number, less what goes already", budgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(5)}}, want: 3},
		{rule: "a percentage, rounded up", budgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromString("25%")}}, want: 1},
		{rule: "the smallest holds", budgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(5)}, {Nodes: intstr.FromInt32(0)}}, want: 0},
		{rule: "nothing in working hours", now: ten(10), want: 0, changes: ten(17).Add(-30 * time.Minute),
			budgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(0), Schedule: "0 9 * * 1-5", Duration: eight}}},
		{rule: "but in the evening", now: ten(20), want: math.MaxInt32, changes: ten(9).Add(24*time.Hour - 30*time.Minute),
			budgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(0), Schedule: "0 9 * * 1-5", Duration: eight}}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			c := New(scope.Policy{DisruptionBudgets: test.budgets}, nil, nil).cluster("east", test.now)
			for i := range 10 {
				m := &machine.Machine{State: machine.Active}
				m.ID = fmt.Sprint(i)
				if i == 0 {
					m.State = machine.Reclaiming
				}
				c.machines.Add(m)
			}
			c.reclaims.all = []*instruction{{LeftToSelect: 1}}
			if got, changes := c.brakes.allowedByBudgets(test.now, surplusRemoval), c.QueueEntry.Deadline; got != test.want || !changes.Equal(test.changes) {
				t.Errorf("got %d until %s, want %d until %s", got, changes, test.want, test.changes)
			}
		})
	}
}

func TestMergesEndBeforeABudgetOfZero(t *testing.T) {
	for _, test := range []struct {
		rule     string
		nodes    int32
		duration time.Duration
		minute   int
		want     bool
	}{
		{"early in a long window", 0, time.Minute, 29, false},
		{"in its last 30 minutes", 0, time.Minute, 31, true},
		{"in the first half of a short window", 0, 40 * time.Minute, 49, false},
		{"in its second half", 0, 40 * time.Minute, 51, true},
		{"before a budget that allows some nodes", 1, 40 * time.Minute, 59, false},
	} {
		hourly := configv1alpha1.DisruptionBudget{
			Nodes: intstr.FromInt32(test.nodes), Schedule: "0 * * * *", Duration: &metav1.Duration{Duration: test.duration},
		}
		if got := blocksMergesSoon(time.Date(2026, 4, 14, 10, test.minute, 0, 0, time.UTC), hourly); got != test.want {
			t.Errorf("%s: got %t", test.rule, got)
		}
	}
}

func TestTheBudgetOfAGroupEndsOnlyItsOwnMerges(t *testing.T) {
	now := time.Date(2026, 4, 14, 8, 45, 0, 0, time.UTC)
	byDay := configv1alpha1.DisruptionBudget{Schedule: "0 9 * * *", Duration: &metav1.Duration{Duration: 8 * time.Hour}}
	c := New(scope.Policy{}, nil, nil).cluster("east", now.Add(-time.Hour))
	in := &plan.Cluster{}
	for _, group := range []*provider.NodeGroup{{Name: "closes", Budgets: []provider.Budget{{DisruptionBudget: byDay}}}, {Name: "stays-open"}} {
		m := &machine.Machine{State: machine.Active, NodeGroup: group}
		m.ID = group.Name
		c.machines.Add(m)
		in.Machines = append(in.Machines, plan.Machine{ID: m.ID})
	}
	c.groups.update(now)
	c.groups.addToPlanInput(now, in)
	c.consolidation.addToPlanInput(now, in, false)
	if !in.Search.Merge || !in.Machines[0].NoMerge || in.Machines[1].NoMerge {
		t.Errorf("merges are tried: %t; machines: %+v", in.Search.Merge, in.Machines)
	}
}
