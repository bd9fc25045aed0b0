package plan_test

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func TestFleetRespectsBarredOfferingsAndReservedMachines(t *testing.T) {
	reserved := map[string]map[string]int32{"cpu-4": {"a": 3}}
	for _, test := range []struct {
		name  string
		stock int32
		east  plan.Cluster
		want  []int
	}{
		{"neither", 4, plan.Cluster{}, []int{2, 2}},
		{"barred", 4, plan.Cluster{Barred: []string{"cpu-4"}}, []int{0, 4}},
		{"only reserved machines", 0, plan.Cluster{Reserved: reserved}, []int{3, 0}},
		{"reserved machines besides the share", 4, plan.Cluster{Reserved: reserved}, []int{5, 2}},
		{"reserved but barred", 4, plan.Cluster{Reserved: reserved, Barred: []string{"cpu-4"}}, []int{0, 4}},
	} {
		t.Run(test.name, func(t *testing.T) {
			cores := capacity.Resources{"cpu": 4000}
			offerings := []capacity.Offering{{Name: "cpu-4", Cost: 1, Allocatable: cores, Domains: []capacity.Domain{{Name: "a", Available: test.stock}}}}
			needs := []podneeds.Need{{ID: "n", Profile: podneeds.Profile{Resources: cores}, Count: 10, Pending: 10}}
			test.east.ID = "east"
			test.east.Needs = needs
			plans := plan.Fleet(offerings, []*plan.Cluster{&test.east, {ID: "west", Needs: needs}})
			if got := []int{len(plans[0].Launches), len(plans[1].Launches)}; !slices.Equal(got, test.want) {
				t.Errorf("east and west launch %v machines, want %v", got, test.want)
			}
			if got := offerings[0].Domains[0].Available; got != test.stock {
				t.Errorf("the caller's stock has become %d", got)
			}
		})
	}
}
