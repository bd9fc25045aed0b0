package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

var anyTeam = []capacity.Requirement{{Key: "team", Operator: capacity.OperatorExists}}

func podsOf(id string, count int32, cpu int64) podneeds.Need {
	n := cpuNeed(id, cpu)
	n.Count = count
	return n
}

func oneOf(key string, values ...string) []capacity.Requirement {
	return []capacity.Requirement{{Key: key, Operator: capacity.OperatorIn, Values: values}}
}

func selecting(n podneeds.Need, key string, values ...string) podneeds.Need {
	n.Profile.Requirements = slices.Concat(n.Profile.Requirements, oneOf(key, values...))
	return n
}

func gangIn(key string, n podneeds.Need) podneeds.Need {
	n.Profile.Group = &podneeds.Group{Name: "gang", MinCount: n.Count, TopologyKey: key}
	return n
}

func spreadBy(key string, n podneeds.Need) podneeds.Need {
	n.Profile.Spread = []podneeds.Spread{{TopologyKey: key, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	return n
}

func weighted(o capacity.Offering) capacity.Offering {
	o.Weight = 10
	o.Labels["pool"] = "first"
	return o
}

// zonal returns an offering with a price for each zone.
func zonal(name string, cpu int64, costs ...float64) capacity.Offering {
	o := cpuOffering(name, cpu, slices.Max(costs), slices.Repeat([]int32{1000}, len(costs))...)
	o.Labels["type"] = name
	for i, cost := range costs {
		o.Domains[i].Cost = cost
	}
	return o
}

func fleetOf(n podneeds.Need, offerings ...capacity.Offering) *fleet {
	return &fleet{offerings: offerings, clusters: []plan.Cluster{{ID: "main", Needs: []podneeds.Need{n}}}}
}

func (f *fleet) with(change func(*plan.Cluster)) *fleet {
	change(&f.clusters[0])
	return f
}

func (f *fleet) and(needs ...podneeds.Need) *fleet {
	return f.with(func(c *plan.Cluster) { c.Needs = append(c.Needs, needs...) })
}

func (f *fleet) limited(l plan.Limit) *fleet {
	return f.with(func(c *plan.Cluster) { c.Limits = append(c.Limits, l) })
}

func (f *fleet) avoiding(offering string) *fleet {
	return f.with(func(c *plan.Cluster) { c.Avoided = map[string][]string{offering: {"a"}} })
}

// running adds machines in zone a with these numbers of pods of the first need, and allows consolidation.
func (f *fleet) running(offering string, pods ...int32) *fleet {
	c := &f.clusters[0]
	for _, n := range pods {
		l := plan.Launch{Offering: offering, Domain: "a", Assignment: plan.Assignment{Pods: map[string]int32{c.Needs[0].ID: n}}}
		kept := map[string]plan.Assignment{}
		for _, m := range c.Machines {
			kept[m.ID] = m.Assignment
		}
		f.apply(decision{Launches: []launch{{c.ID, l}}, Assignments: kept})
	}
	return f.reviewed()
}

func (f *fleet) reviewed() *fleet {
	f.settle()
	f.stand()
	c := &f.clusters[0]
	c.Search = &plan.SearchOptions{Merge: true}
	for i := range c.Machines {
		c.Machines[i].SavingsHorizon = 1000 * time.Hour
	}
	return f
}

// actions counts the launches, with their labels and alternatives, and the machines that leave.
func actions(f *fleet, p decision) string {
	counts := map[string]int{}
	for _, l := range p.Launches {
		text := strings.Join(append([]string{l.Offering}, l.Alternatives...), "|") + "/" + strings.Join(append([]string{l.Domain}, l.OtherDomains...), "|")
		for _, key := range sorted(l.Labels) {
			text += " " + key + "=" + l.Labels[key]
		}
		counts[text]++
	}
	for id, a := range p.Assignments {
		if len(a.Pods) == 0 {
			counts[f.machine(id).Offering+" leaves"]++
		}
	}
	for _, v := range p.Verdicts {
		if v.Short > 0 {
			counts["short"] += int(v.Short)
		}
	}
	texts := sorted(counts)
	for i, text := range texts {
		texts[i] = fmt.Sprint(counts[text], " ", text)
	}
	return strings.Join(texts, ", ")
}

type actionCases map[string]struct {
	fleet *fleet
	want  string
}

// run checks each case with a scheduler that reads plans, and with one that does not.
func (cases actionCases) run(t *testing.T) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			for _, ignores := range []bool{false, true} {
				c.fleet.clusters[0].IgnoresPlans = ignores
				p := makePlan(c.fleet.input())
				if err := checkPlan(c.fleet.input(), p); err != nil {
					t.Error(err)
				}
				want(t, fmt.Sprint("with IgnoresPlans ", ignores), actions(c.fleet, p), c.want)
			}
		})
	}
}

func TestTheCheapestDomainIsLaunchedUnlessItIsAvoided(t *testing.T) {
	web := podsOf("web", 4, 4)
	actionCases{
		"by zone":                        {fleetOf(web, zonal("x", 4, 3, 1, 2), zonal("y", 4, 1.5)), "4 x/b"},
		"limit of cost":                  {fleetOf(web, zonal("x", 4, 3, 1)).limited(plan.Limit{Unit: plan.UnitCost, Left: 3}), "1 short, 3 x/b"},
		"avoided":                        {fleetOf(web, zonal("x", 4, 1, 1.9)).avoiding("x"), "4 x/b"},
		"others cost over twice":         {fleetOf(web, zonal("x", 4, 1, 2.1)).avoiding("x"), "4 x/a"},
		"avoided machines stay":          {fleetOf(web, zonal("x", 8, 1, 1.1)).running("x", 2, 2).avoiding("x"), ""},
		"a machine has its zone's price": {fleetOf(web, zonal("x", 8, 1, 3)).running("x", 2, 2), ""},
	}.run(t)
}

func TestABurstableTypeDoesNotMakeNodesSeemFree(t *testing.T) {
	offerings := []capacity.Offering{zonal("burstable", 1, 0.019), zonal("c", 32, 1.36), zonal("m", 32, 1.54), zonal("r", 32, 2.02), zonal("i", 32, 2.5)}
	actionCases{
		"many pods": {fleetOf(podsOf("web", 64, 1), offerings...), "2 c/a"},
		"one pod":   {fleetOf(podsOf("web", 1, 1), offerings...), "1 burstable/a"},
	}.run(t)
}

func TestHigherWeightsComeFirst(t *testing.T) {
	web := podsOf("web", 4, 2)
	low := func() capacity.Offering { return cpuOffering("low", 4, 1, 9, 9) }
	high := func(cpu int64, stock ...int32) capacity.Offering {
		return weighted(cpuOffering("high", cpu, 9, stock...))
	}
	sized := high(4, 9)
	sized.Capacity = capacity.Resources{"cpu": 5000}
	limit := plan.Limit{Requirements: oneOf("pool", "first"), Unit: plan.UnitCapacity, Resource: "cpu", Left: 9000}
	actionCases{
		"at any price":                    {fleetOf(web, low(), high(4, 9)), "2 high/a"},
		"stock-out":                       {fleetOf(web, low(), high(4, 1)), "1 high/a, 1 low/b"},
		"limit of capacity":               {fleetOf(web, low(), sized).limited(limit), "1 high/a, 1 low/b"},
		"default of capacity":             {fleetOf(web, low(), high(2, 9)).and(podsOf("z", 1, 2)).limited(limit), "4 high/a, 1 low/b"},
		"too small":                       {fleetOf(web, low(), high(1, 9)), "1 low/a, 1 low/b"},
		"gang in a zone":                  {fleetOf(gangIn(corev1.LabelTopologyZone, web), low(), high(4, 0, 9)), "2 high/b"},
		"gang on a node":                  {fleetOf(gangIn(corev1.LabelHostname, podsOf("web", 2, 2)), low(), high(4, 9)), "1 high/a"},
		"spread":                          {fleetOf(spreadBy(corev1.LabelTopologyZone, web), low(), high(4, 9)), "1 high/a, 1 low/b"},
		"no consolidation to a lower one": {fleetOf(web, low(), high(5, 2), weighted(cpuOffering("out", 4, 1, 0))).running("high", 2, 2), ""},
		"consolidation within one":        {fleetOf(web, low(), high(32, 9), weighted(cpuOffering("mid", 8, 4, 9))).running("high", 4), "1 high leaves, 1 mid/a"},
	}.run(t)
}

// The node that is replaced is not launched, so it does not count for the limit.
func TestAHigherWeightComesFirstAtALimitOfNodes(t *testing.T) {
	offerings := []capacity.Offering{weighted(cpuOffering("high", 4, 4, 3)), cpuOffering("medium", 8, 8, 3), cpuOffering("large", 16, 16, 3)}
	for limit, want := range map[int32][]string{3: {"high", "high", "large"}, 4: {"high", "high", "high", "large"}} {
		needs := []podneeds.Need{podsOf("a", 4, 3), podsOf("b", limit, 4)}
		p := plan.Make(offerings, &plan.Cluster{Needs: needs, Limits: []plan.Limit{{Unit: plan.UnitMachines, Left: float64(limit)}}})
		var got []string
		for _, l := range p.Launches {
			got = append(got, l.Offering)
		}
		if !slices.Equal(got, want) {
			t.Errorf("a limit of %d: launches %v, want %v", limit, got, want)
		}
	}
}

func TestReservationsComeFirstAndArePackedTightly(t *testing.T) {
	web := podsOf("web", 8, 2)
	billed := func() capacity.Offering { return cpuOffering("billed", 16, 1, 9) }
	reserved := func(cpu int64, stock int32) capacity.Offering {
		return cpuOffering(fmt.Sprint("r", cpu), cpu, float64(cpu)/16e7, stock)
	}
	actionCases{
		"in spite of the cost of nodes": {fleetOf(web, billed(), reserved(2, 1000)).with(func(c *plan.Cluster) { c.NodeCost = ptr.To(0.5) }), "8 r2/a"},
		"until it is full":              {fleetOf(web, billed(), reserved(4, 1)), "1 billed/a, 1 r4/a"},
		"mixed pods":                    {fleetOf(podsOf("a", 4, 5), billed(), reserved(8, 1000)).and(podsOf("b", 4, 3)), "4 r8/a"},
		"the smallest that fits":        {fleetOf(web, billed(), reserved(16, 9), reserved(64, 9)), "1 r16/a"},
		"pods move there":               {fleetOf(web, billed(), reserved(16, 9)).running("billed", 8), "1 billed leaves, 1 r16/a"},
		"a full one hides no waste":     {fleetOf(podsOf("web", 36, 2), billed(), reserved(64, 1)).running("r64", 32).running("billed", 2, 2), "1 billed leaves"},
		"evictions keep their price": {fleetOf(web, billed(), reserved(16, 0)).running("billed", 4, 4).with(func(c *plan.Cluster) {
			c.Machines[0].SavingsHorizon = time.Minute
			c.Machines[1].SavingsHorizon = time.Minute
		}), ""},
	}.run(t)
}

func TestPodsChooseLabels(t *testing.T) {
	choosing := func(stock int32, choices []capacity.Requirement) capacity.Offering {
		o := cpuOffering("x", 8, 1, stock)
		o.Choices = choices
		o.Labels["team"] = "grey"
		return o
	}
	team := func(name string) podneeds.Need { return selecting(podsOf(name, 2, 3), "team", name) }
	labelled := func(labels map[string]string) func(*plan.Cluster) {
		return func(c *plan.Cluster) { c.Machines[0].Labels = labels }
	}
	actionCases{
		"a node for each value": {fleetOf(team("red"), choosing(9, anyTeam)).and(team("blue"), team("grey")), "1 x/a, 1 x/a team=blue, 1 x/a team=red"},
		"others fill gaps":      {fleetOf(team("red"), choosing(9, anyTeam)).and(podsOf("any", 5, 2)), "1 x/a, 1 x/a team=red"},
		"one stock":             {fleetOf(team("red"), choosing(1, anyTeam)).and(team("blue")), "2 short, 1 x/a team=blue"},
		"not allowed":           {fleetOf(team("red"), choosing(9, oneOf("team", "grey", "blue"))), "2 short"},
		"spread":                {fleetOf(spreadBy("team", podsOf("web", 3, 1)), choosing(9, oneOf("team", "grey", "blue", "red"))), "1 x/a, 1 x/a team=blue, 1 x/a team=red"},
		"DaemonSet": {fleetOf(team("red"), choosing(9, anyTeam)).and(team("blue")).with(func(c *plan.Cluster) {
			c.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 3000}, NodeAffinity: [][]capacity.Requirement{oneOf("team", "red")}}}
		}), "1 x/a team=blue, 2 x/a team=red"},
		"a machine has the value":   {fleetOf(team("red"), choosing(9, anyTeam)).running("x", 2).with(labelled(map[string]string{"team": "red"})), ""},
		"a machine lacks the label": {fleetOf(podsOf("any", 1, 1), choosing(9, anyTeam)).running("x", 1).with(labelled(nil)).and(team("grey")), "1 x/a"},
	}.run(t)
}

func TestMachinesWithoutAnOfferingAreUsedAndConsolidated(t *testing.T) {
	adopted := func(count int32, pods ...int32) *fleet {
		f := fleetOf(podsOf("web", count, 2), cpuOffering("x", 8, 1, 9), cpuOffering("gone", 8, 0, 9)).running("gone", pods...)
		f.offerings = f.offerings[:1]
		return f
	}
	actionCases{
		"full":       {adopted(8, 4, 4), ""},
		"with room":  {adopted(12, 4, 1), "1 x/a"},
		"half empty": {adopted(4, 2, 2), "1 gone leaves"},
	}.run(t)
}

func TestMoreExpensiveOfferingsOfALongListAreUsedWhenNeeded(t *testing.T) {
	long := func(n podneeds.Need) *fleet {
		f := fleetOf(n, cpuOffering("best", 8, 1, 100))
		for i := range 99 {
			f.offerings = append(f.offerings, zonal(fmt.Sprint("t", i), 6, 2+float64(i)))
		}
		for i := range f.offerings {
			f.offerings[i].Choices = anyTeam
		}
		return f
	}
	web := podsOf("web", 1, 5)
	actionCases{
		"stock runs out": {long(selecting(podsOf("web", 102, 5), "team", "red")), "100 best/a team=red, 2 t0/a team=red"},
		"selector":       {long(selecting(web, "type", "t70", "t9")), "1 t9/a"},
		"limit":          {long(web).limited(plan.Limit{Unit: plan.UnitResource, Resource: "cpu", Left: 7000}), "1 t0/a"},
		"setback": {long(web).with(func(c *plan.Cluster) {
			c.SchedulingBackoffs = []plan.SchedulingBackoff{{Need: "web", Offering: "best", Domain: "a", Closed: true}}
		}), "1 t0/a"},
	}.run(t)
	f := long(web)
	for _, o := range f.offerings {
		o.Domains[0].Available = 0
	}
	want(t, "reason", makePlan(f.input()).Verdicts[0].Reason, "no stock left of best (a), t0 (a), t1 (a), and 97 more")
}
