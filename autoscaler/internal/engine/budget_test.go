package engine

import (
	"fmt"
	"math"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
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
			c.reclaims.all = []*instruction{{Want: 1}}
			if got, changes := c.brakes.budget(test.now, surplusRemoval), c.Turn.Deadline; got != test.want || !changes.Equal(test.changes) {
				t.Errorf("got %d until %s, want %d until %s", got, changes, test.want, test.changes)
			}
		})
	}
}
