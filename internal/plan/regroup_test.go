package plan_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// linearSizes are nodes of 2 to 32 cores in three zones. A core costs 1.
func linearSizes() (offerings []capacity.Offering) {
	for cores := int64(2); cores <= 32; cores *= 2 {
		offerings = append(offerings, cpuOffering(fmt.Sprint("cpu-", cores), cores, float64(cores), 1000, 1000, 1000))
	}
	return offerings
}

// pendingServices returns needs with pods of one core.
func pendingServices(name string, count int, replicas int32, rules ...func(*podneeds.Need)) (needs []podneeds.Need) {
	for i := range count {
		n := cpuNeed(fmt.Sprint(name, i), 1)
		n.Count = replicas
		n.Pending = replicas
		for _, rule := range rules {
			rule(&n)
		}
		needs = append(needs, n)
	}
	return needs
}

func oneOnEachNode(n *podneeds.Need) {
	n.Profile.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname, Set: n.ID}}
}

func softlyOverZones(n *podneeds.Need) { *n = spreadOverZones(*n, n.Count, corev1.ScheduleAnyway) }

func evenlyOverZones(n *podneeds.Need) { *n = spreadOverZones(*n, n.Count, corev1.DoNotSchedule) }

func requiring(key, value string) func(*podneeds.Need) {
	return func(n *podneeds.Need) {
		n.Profile.Requirements = []capacity.Requirement{{Key: key, Operator: capacity.OperatorIn, Values: []string{value}}}
	}
}

// launchedFor returns on how many new nodes a need has places, and in how many zones.
func launchedFor(p plan.Plan, need string) (nodes, zones int) {
	domains := sets.New[string]()
	for _, l := range p.Launches {
		if l.Assignment.Pods[need] > 0 {
			domains.Insert(l.Domain)
			nodes++
		}
	}
	return nodes, domains.Len()
}

func TestServicesWithANodeRuleShareNodesInSeveralZones(t *testing.T) {
	for _, ignoresPlans := range []bool{false, true} {
		needs := pendingServices("s", 15, 3, oneOnEachNode)
		p := plan.Make(linearSizes(), &plan.Cluster{Needs: needs, IgnoresPlans: ignoresPlans})
		if len(p.Launches) != 3 {
			t.Errorf("IgnoresPlans %t: %d launches, want 3", ignoresPlans, len(p.Launches))
		}
		for _, n := range needs {
			if nodes, zones := launchedFor(p, n.ID); nodes != 3 || zones < 2 {
				t.Errorf("IgnoresPlans %t: %s has %d nodes in %d zones", ignoresPlans, n.ID, nodes, zones)
			}
		}
	}
}

func TestASecondZoneCostsAtMostThePreferenceShare(t *testing.T) {
	for premium, want := range map[float64]int{1: 2, 1.08: 2, 1.3: 1} {
		offerings := linearSizes()
		for _, o := range offerings {
			o.Domains[1].Cost = premium * o.Cost
			o.Domains[2].Cost = premium * o.Cost
		}
		needs := pendingServices("s", 8, 2, softlyOverZones)
		p := plan.Make(offerings, &plan.Cluster{Needs: needs, PreferenceShare: 0.05})
		for _, n := range needs {
			if nodes, zones := launchedFor(p, n.ID); nodes != 2 || zones != want {
				t.Errorf("other zones cost %g times as much: %s has %d nodes in %d zones, want 2 in %d", premium, n.ID, nodes, zones, want)
			}
		}
	}
}

func TestAPreferenceThatDistinguishesNoNodesChangesNothing(t *testing.T) {
	want := plan.Make(linearSizes(), &plan.Cluster{Needs: pendingServices("s", 20, 3), PreferenceShare: 0.05})
	for _, operator := range []capacity.Operator{capacity.OperatorIn, capacity.OperatorNotIn} {
		prefers := func(n *podneeds.Need) {
			n.Profile.Preferences = [][]capacity.Requirement{{{Key: "compute-type", Operator: operator, Values: []string{"fargate"}}}}
		}
		got := plan.Make(linearSizes(), &plan.Cluster{Needs: pendingServices("s", 20, 3, prefers), PreferenceShare: 0.05})
		if !reflect.DeepEqual(got.Launches, want.Launches) {
			t.Errorf("%s: got %v, want %v", operator, got.Launches, want.Launches)
		}
	}
}

// The gang's spread counts the nodes of its pool. A second zone for the pods beside it would be a domain without members.
func TestAFailedCheckUndoesOnlyItsOwnBatch(t *testing.T) {
	large := cpuOffering("large", 8, 8, 10)
	small := cpuOffering("small", 1, 1, 10, 10)
	small.Domains[1].Cost = 1.01
	for _, o := range []*capacity.Offering{&large, &small} {
		o.Weight = 1
		o.Labels["pool"] = "own"
	}
	offerings := linearSizes()
	for _, o := range offerings {
		o.Labels["pool"] = "shared"
	}
	gang := pendingServices("gang", 1, 2, evenlyOverZones, requiring("pool", "own"))
	gang[0].Profile.Resources[corev1.ResourceCPU] = 8000
	gang[0].Profile.Group = &podneeds.Group{Name: "ns/gang", MinCount: 2}
	needs := slices.Concat(gang, pendingServices("soft", 1, 2, softlyOverZones, requiring("pool", "own")),
		pendingServices("s", 16, 3, oneOnEachNode, requiring("pool", "shared")))
	p := plan.Make(append(offerings, large, small), &plan.Cluster{Needs: needs, PreferenceShare: 0.05})
	if _, zones := launchedFor(p, "soft0"); zones != 1 {
		t.Errorf("the pods beside the gang have %d zones, want 1", zones)
	}
	if want := 2 + 2 + 3; len(p.Launches) != want {
		t.Errorf("%d launches, want %d", len(p.Launches), want)
	}
}

func TestALimitOfNodesIsNotSpentOnSmallOnes(t *testing.T) {
	special := cpuOffering("special", 2, 5, 10)
	special.Labels["pool"] = "special"
	for name, test := range map[string]struct {
		needs []podneeds.Need
		limit float64
		short int32
	}{
		"many services":            {pendingServices("s", 20, 2), 2, 0},
		"a single node":            {pendingServices("s", 9, 2), 1, 0},
		"anti-affinity":            {pendingServices("s", 20, 3, oneOnEachNode), 3, 0},
		"a spread":                 {pendingServices("s", 20, 3, evenlyOverZones), 3, 0},
		"more replicas than nodes": {pendingServices("s", 10, 4, oneOnEachNode), 3, 10},
		"more pods than fit":       {pendingServices("s", 35, 2), 2, 6},
		"a pod for another node":   {append(pendingServices("s", 9, 2), pendingServices("z", 1, 1, requiring("pool", "special"))...), 2, 0},
	} {
		for _, ignoresPlans := range []bool{false, true} {
			limits := []plan.Limit{{Unit: plan.UnitMachines, Left: test.limit}}
			p := plan.Make(append(linearSizes(), special), &plan.Cluster{Needs: test.needs, Limits: limits, IgnoresPlans: ignoresPlans})
			var short int32
			for _, v := range p.Verdicts {
				short += v.Short
			}
			if short != test.short || float64(len(p.Launches)) > test.limit {
				t.Errorf("%s, IgnoresPlans %t: %d launches and %d pods short, want %d short", name, ignoresPlans, len(p.Launches), short, test.short)
			}
		}
	}
}

func TestTheVerdictSaysThatRunningNodesHaveUsedUpALimit(t *testing.T) {
	p := plan.Make(linearSizes(), &plan.Cluster{
		Needs: pendingServices("s", 1, 3), Limits: []plan.Limit{{Text: "machines 1", Unit: plan.UnitMachines}},
		Machines: []plan.Machine{{ID: "m", Offering: "cpu-2", Domain: "a", State: plan.MachineActive}},
	})
	if why := p.Verdicts[0].Reason; !strings.Contains(why, "limit reached: machines 1; running nodes have used it up") {
		t.Errorf("the reason is %q", why)
	}
}

func TestPodsThatNoOfferingAcceptsDoNotUseUpTheSearchForLargerNodes(t *testing.T) {
	needs := slices.Concat(pendingServices("a", 1, 1000, oneOnEachNode), pendingServices("b", 500, 1, requiring("no", "such")), pendingServices("c", 100, 30))
	p := plan.Make(linearSizes(), &plan.Cluster{Needs: needs, Limits: []plan.Limit{{Unit: plan.UnitMachines, Left: 1000}}})
	for _, v := range p.Verdicts {
		if v.Short > 0 && !strings.HasPrefix(v.NeedID, "b") {
			t.Fatalf("%s: %s", v.NeedID, v.Reason)
		}
	}
}

func TestAServiceThatIsExpensiveToSpreadKeepsNoOtherOnOneNode(t *testing.T) {
	offerings := linearSizes()
	for _, o := range offerings {
		o.Labels["pool"] = "shared"
		o.Domains[0].Cost = 0.99 * o.Cost
	}
	large := cpuOffering("large", 16, 16, 10, 10)
	large.Labels["pool"] = "own"
	cheap := pendingServices("s", 8, 4, softlyOverZones, requiring("pool", "shared"))
	expensive := pendingServices("dear", 1, 2, softlyOverZones, requiring("pool", "own"))
	p := plan.Make(append(offerings, large), &plan.Cluster{Needs: slices.Concat(cheap, expensive), PreferenceShare: 0.05})
	for _, n := range cheap {
		if _, zones := launchedFor(p, n.ID); zones < 2 {
			t.Errorf("%s has %d zone", n.ID, zones)
		}
	}
	if nodes, _ := launchedFor(p, "dear0"); nodes != 1 {
		t.Errorf("the dear service has %d nodes, want 1", nodes)
	}
}
