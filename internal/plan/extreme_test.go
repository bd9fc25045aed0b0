package plan_test

import (
	"math"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Counts, amounts and prices come from clusters and providers unchecked. They must not overflow: a plan stays within the
// stock, accounts for every pod, and equals the plan for a realistic value.
func TestPlanWithExtremeNumbers(t *testing.T) {
	most := func(n podneeds.Need) podneeds.Need {
		n.Count = math.MaxInt32
		n.Pending = math.MaxInt32
		return n
	}
	gang := func(n podneeds.Need, min int32) podneeds.Need {
		n.Profile.Group = &podneeds.Group{Name: "gang", MinCount: min}
		return n
	}
	one := func(n podneeds.Need) podneeds.Need {
		n.Count = 1
		n.Pending = 1
		return n
	}
	priced := func(name string, cost float64) capacity.Offering {
		o := cpuOffering(name, 16, cost, 5)
		return o
	}
	for _, test := range []struct {
		name      string
		offerings []capacity.Offering
		needs     []podneeds.Need
		daemons   []podneeds.Daemon
		launches  int
		offering  string
	}{
		{"the largest number of pods", []capacity.Offering{cpuOffering("cpu-16", 16, 1, 5), cpuOffering("cpu-32", 32, 1, 5)},
			[]podneeds.Need{most(cpuNeed("a", 1)), most(cpuNeed("b", 2))}, nil, 10, ""},
		{"a gang larger than a count", []capacity.Offering{cpuOffering("cpu-16", 16, 1, 5)},
			[]podneeds.Need{gang(most(cpuNeed("a", 1)), math.MaxInt32), gang(most(cpuNeed("b", 1)), 0)}, nil, 0, ""},
		{"a gang that may be incomplete, larger than a count", []capacity.Offering{cpuOffering("cpu-16", 16, 1, 5)},
			[]podneeds.Need{gang(most(cpuNeed("a", 1)), 2), gang(most(cpuNeed("b", 1)), 2)}, nil, 5, ""},
		{"DaemonSets that request everything", []capacity.Offering{cpuOffering("cpu-16", 16, 1, 5)},
			[]podneeds.Need{one(cpuNeed("a", 1))}, []podneeds.Daemon{
				{Resources: capacity.Resources{corev1.ResourceCPU: math.MaxInt64}},
				{Resources: capacity.Resources{corev1.ResourceCPU: math.MaxInt64}}}, 0, ""},
		{"a price of NaN", []capacity.Offering{priced("nan", math.NaN()), priced("sane", 9)},
			[]podneeds.Need{one(cpuNeed("a", 1))}, nil, 1, "sane"},
		{"a price of -Inf", []capacity.Offering{priced("paid", math.Inf(-1)), priced("sane", 9)},
			[]podneeds.Need{one(cpuNeed("a", 1))}, nil, 1, "paid"},
		{"a price of +Inf", []capacity.Offering{priced("dear", math.Inf(1)), priced("sane", 9)},
			[]podneeds.Need{one(cpuNeed("a", 1))}, nil, 1, "sane"},
	} {
		t.Run(test.name, func(t *testing.T) {
			plan := makePlan(input{Offerings: test.offerings, Clusters: []plan.Cluster{
				{ID: "main", Needs: test.needs, Daemons: test.daemons}}})
			if got := len(plan.Launches); got != test.launches {
				t.Errorf("%d launches, want %d", got, test.launches)
			}
			for _, l := range plan.Launches {
				if test.offering != "" && l.Offering != test.offering {
					t.Errorf("launched %s, want %s", l.Offering, test.offering)
				}
			}
			for i, v := range plan.Verdicts {
				if v.Met < 0 || v.InFlight < 0 || v.Short < 0 ||
					int64(v.Met)+int64(v.InFlight)+int64(v.Short) != int64(test.needs[i].Count) {
					t.Errorf("%d pods are %d met, %d in flight, %d short", test.needs[i].Count, v.Met, v.InFlight, v.Short)
				}
			}
		})
	}
}
