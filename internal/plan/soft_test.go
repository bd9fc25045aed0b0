package plan_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func spreadOverZones(n podneeds.Need, count int32, when corev1.UnsatisfiableConstraintAction) podneeds.Need {
	n.Count = count
	n.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: when}}
	return n
}

// softFleet has two pods with a soft spread that each need a node. Zone a has two nodes in stock, and those of zone b cost a little more.
func softFleet(other podneeds.Need, machines ...plan.Machine) *fleet {
	web := spreadOverZones(cpuNeed("web", 3), 2, corev1.ScheduleAnyway)
	web.Profile.Priority = 1
	return &fleet{
		offerings: []capacity.Offering{cpuOffering("cheap", 4, 1, 2), cpuOffering("dear", 4, 1.02, 0, 10)},
		clusters:  []plan.Cluster{{ID: "main", PreferenceShare: 0.05, Needs: []podneeds.Need{web, other}, Machines: machines}},
	}
}

func TestOtherPodsGetTheStockThatASoftSpreadLeaves(t *testing.T) {
	db := cpuNeed("db", 4)
	db.Count = 1
	db.Profile.Requirements = []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{"a"}}}
	f := softFleet(db)
	const want = `launch 1 x cheap in a for web(1)
launch 1 x cheap in a for db(1)
launch 1 x dear in b for web(1)
db: InFlight, 0 met, 1 in flight, 0 short
web: InFlight, 0 met, 2 in flight, 0 short
`
	if got := describe(f, makePlan(f.input())); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestASoftSpreadBreaksNoHardSpreadWithoutAPodsByNode(t *testing.T) {
	f := softFleet(spreadOverZones(cpuNeed("db", 1), 4, corev1.DoNotSchedule), plan.Machine{
		ID: "m", Offering: "dear", Domain: "b", State: plan.MachineActive, Labels: map[string]string{corev1.LabelTopologyZone: "b"},
		Allocatable: capacity.Resources{corev1.ResourceCPU: 2000}, Assignment: plan.Assignment{Pods: map[string]int32{"db": 2}},
	})
	const want = `launch 2 x cheap in a for db(1) web(1)
db: InFlight, 2 met, 2 in flight, 0 short
web: InFlight, 0 met, 2 in flight, 0 short
`
	if got := describe(f, makePlan(f.input())); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestASoftSpreadDoesNotMoveThePodThatAGangJoins(t *testing.T) {
	cache := cpuNeed("cache", 1)
	gang := cpuNeed("gang", 4)
	cache.Count = 1
	cache.Pending = 1
	cache.Sets = []podneeds.Membership{{Set: "cache", Pods: 1, Pending: 1}}
	gang.Count = 1
	gang.Pending = 1
	gang.Profile.Group = &podneeds.Group{Name: "ns/gang", MinCount: 1}
	gang.Profile.Joins = []podneeds.PodTerm{{TopologyKey: corev1.LabelTopologyZone, Set: "cache"}}
	f := softFleet(cache)
	f.offerings[0].Domains[0].Available = 3
	needs := append(f.clusters[0].Needs, gang)
	needs[0].Count = 5
	needs[0].Profile.Resources = cpuNeed("web", 1).Profile.Resources
	f.clusters[0].Needs = needs
	p := makePlan(f.input())
	zoneOf := map[string]string{}
	for _, l := range p.Launches {
		for id := range l.Assignment.Pods {
			zoneOf[id] = l.Domain
		}
	}
	if zoneOf["gang"] == "" || zoneOf["gang"] != zoneOf["cache"] {
		t.Errorf("the gang is not in the zone of the cache:\n%s", describe(f, p))
	}
}
