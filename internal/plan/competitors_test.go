package plan

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestWants(t *testing.T) {
	want := func(priority, machines, atOnce int32) []Shortfall {
		return []Shortfall{{Offering: "gpu", Domain: "a", Priority: priority, Machines: machines, AtOnce: atOnce}}
	}
	tooLarge := fullNodes(0, 9)
	tooLarge[0].Profile.Resources["cpu"] *= 2
	for _, test := range []struct {
		rule    string
		cluster Cluster
		want    []Shortfall
	}{
		{"enough stock", Cluster{Needs: fullNodes(0, 4)}, nil},
		{"the pods that are short", Cluster{Needs: fullNodes(5, 9)}, want(5, 5, 1)},
		{"a whole gang", Cluster{Needs: gang(fullNodes(0, 9))}, want(0, 9, 9)},
		{"pods that wait for machines of others", Cluster{Needs: fullNodes(5, 9), Occupied: []Occupied{{"gpu", "a", 0, 9}}}, want(5, 5, 1)},
		{"pods that do not fit", Cluster{Needs: append(tooLarge, fullNodes(1, 4)...)}, nil},
		{"a closed pool", Cluster{Needs: fullNodes(0, 9), Closed: map[string][]string{"gpu": {"a"}}}, nil},
		{"a limit", Cluster{Needs: gang(fullNodes(0, 9)), Limits: []Limit{{Unit: UnitMachines, Left: 8}}}, nil},
	} {
		if got := Make([]capacity.Offering{fullNode("gpu", 1, 4)}, &test.cluster).Shortfalls; !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", test.rule, got, test.want)
		}
	}
}

func TestFleetLeavesTheSharesOfCompetitors(t *testing.T) {
	want := func(priority, machines int32) Shortfall {
		return Shortfall{Offering: "gpu", Domain: "a", Priority: priority, Machines: machines, AtOnce: 1}
	}
	collects := Competitor{ID: "other", Guaranteed: 12, Shortfall: want(0, 12), HoldsForGang: true}
	for _, test := range []struct {
		rule       string
		competitor Competitor
		// other are the needs of the competitor, if it is planned in the same call.
		other []podneeds.Need
		want  int
	}{
		{rule: "an equal rival", competitor: Competitor{ID: "other", Shortfall: want(0, 99)}, want: 5},
		{rule: "a rival that wants little", competitor: Competitor{ID: "other", Shortfall: want(0, 2)}, want: 8},
		{rule: "a rival that has many", competitor: Competitor{ID: "other", Shortfall: want(0, 99), Has: 6}, want: 8},
		{rule: "a guaranteed number", competitor: Competitor{ID: "other", Shortfall: want(0, 99), Guaranteed: 9}, want: 1},
		{rule: "a higher priority", competitor: Competitor{ID: "other", Shortfall: want(1, 99), Has: 50}, want: 0},
		{rule: "a lower priority", competitor: Competitor{ID: "other", Shortfall: want(-1, 99), Guaranteed: 9}, want: 10},
		{rule: "a new plan replaces an old want", competitor: Competitor{ID: "other", Shortfall: want(0, 99)}, other: fullNodes(0, 1), want: 9},
		{rule: "a gang collects", competitor: collects, other: gang(fullNodes(0, 12)), want: 0},
		{rule: "a gang that is gone collects nothing", competitor: collects, other: fullNodes(0, 0), want: 10},
	} {
		clusters := []*Cluster{{ID: "own", Needs: fullNodes(0, 20), Competitors: []Competitor{test.competitor}}}
		if test.other != nil {
			clusters = slices.Insert(clusters, 0, &Cluster{ID: "other", Needs: test.other})
		}
		plans := Fleet([]capacity.Offering{fullNode("gpu", 1, 10)}, clusters)
		if got := len(plans[len(plans)-1].Launches); got != test.want {
			t.Errorf("%s: %d launches, want %d", test.rule, got, test.want)
		}
	}
}
