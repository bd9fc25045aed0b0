package plan_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/plan"
)

func spot(name string, cpu int64, costs ...float64) capacity.Offering {
	o := zonal(name, cpu, costs...)
	o.Spot = true
	o.Interchangeable = "spot"
	return o
}

func (f *fleet) minValues(n int32) *fleet {
	for i := range f.offerings {
		f.offerings[i].MinValues = map[string]int32{"type": n}
	}
	return f
}

func TestAlternativesHoldThePods(t *testing.T) {
	web := podsOf("web", 1, 4)
	market := func(n podneeds.Need) *fleet {
		return fleetOf(n, spot("x", 4, 1), spot("y", 8, 1.15), spot("z", 4, 1.1), spot("small", 2, 1), spot("dear", 4, 1.3), zonal("on-demand", 4, 1.25))
	}
	actionCases{
		"the cheapest first": {market(web), "1 x|z|y/a"},
		"only spot":          {market(selecting(web, "type", "x", "dear")), "1 x|dear/a"},
		"selector":           {market(selecting(web, "type", "x", "y")), "1 x|y/a"},
		"spread by type":     {market(spreadBy("type", web)), "1 x/a"},
		"avoided":            {market(web).avoiding("z"), "1 x|y/a"},
		"closed":             {market(web).with(func(c *plan.Cluster) { c.Closed = map[string][]string{"z": {"a"}} }), "1 x|y/a"},
		"DaemonSet": {market(web).with(func(c *plan.Cluster) {
			c.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 1000}, NodeAffinity: [][]capacity.Requirement{oneOf("type", "y", "z")}}}
		}), "1 x|y/a"},
		"launches share a limit": {fleetOf(web, spot("x", 4, 1), spot("y", 6, 1.1)).and(podsOf("db", 1, 4)).
			limited(plan.Limit{Unit: plan.UnitCapacity, Resource: "cpu", Left: 11_000}), "1 x/a, 1 x|y/a"},
	}.run(t)
	f := fleetOf(web)
	for i := range 100 {
		f.offerings = append(f.offerings, spot(fmt.Sprint("t", i), 4, 1+float64(i)/1000))
	}
	want(t, "offerings of a launch", 1+len(makePlan(f.input()).Launches[0].Alternatives), 60)
}

func TestLaunchesMeetMinValuesIfTheyCan(t *testing.T) {
	onNeed := func(name string, cost float64) capacity.Offering {
		o := spot(name, 4, cost)
		o.Spot = false
		return o
	}
	web := podsOf("web", 1, 4)
	actionCases{
		"dearer types":             {fleetOf(web, onNeed("x", 1), onNeed("y", 2), onNeed("z", 3)).minValues(2), "1 x|y/a"},
		"another zone":             {fleetOf(web, spot("x", 4, 1, 1.1), spot("y", 4, 2, 2)).minValues(2).avoiding("y"), "1 x|y/b"},
		"smaller nodes":            {fleetOf(podsOf("web", 2, 4), spot("x", 4, 1), spot("y", 8, 1.5)).minValues(2), "2 x|y/a"},
		"smaller nodes stay":       {fleetOf(podsOf("web", 2, 4), spot("x", 4, 1), spot("y", 8, 1.1)).minValues(2).running("x", 1, 1), ""},
		"a dear alternative stays": {fleetOf(web, spot("x", 4, 1), spot("y", 4, 3)).minValues(2).running("y", 1), ""},
	}.run(t)
	f := fleetOf(web, spot("x", 4, 1), spot("y", 4, 2)).minValues(3)
	p := makePlan(f.input())
	want(t, "with too few types", actions(f, p), "1 x|y/a")
	if reason := p.Verdicts[0].Reason; !strings.Contains(reason, "fewer values of type than minValues") {
		t.Errorf("the reason %q does not name minValues", reason)
	}
}

func TestAWorkloadIsNotInOneSpotPool(t *testing.T) {
	fixed := func(name string, cpu int64, costs ...float64) capacity.Offering {
		o := spot(name, cpu, costs...)
		o.Interchangeable = "" // the provider has no choice
		return o
	}
	web := podsOf("web", 4, 4)
	actionCases{
		"another zone":           {fleetOf(web, fixed("x", 4, 1, 1.1), fixed("y", 4, 1.05, 1.2)), "2 x/a, 2 x/b"},
		"too dear":               {fleetOf(web, fixed("x", 4, 1, 1.3)), "4 x/a"},
		"machines count":         {fleetOf(podsOf("web", 2, 4), fixed("x", 4, 1, 1.1)).running("x", 1), "1 x/b"},
		"gang":                   {fleetOf(gangIn("", web), fixed("x", 4, 1, 1.1)), "4 x/a"},
		"small change of prices": {fleetOf(web, fixed("x", 4, 1), fixed("y", 4, 1.4)).running("x", 1, 1).running("y", 1, 1), ""},
		"large change of prices": {fleetOf(web, fixed("x", 4, 1, 1.1), fixed("y", 4, 3)).running("y", 1, 1, 1, 1), "2 x/a, 2 x/b, 4 y leaves"},
		"free room":              {fleetOf(podsOf("web", 7, 1), fixed("x", 4, 1), fixed("y", 4, 1.1)).running("x", 3, 3).running("y", 1), "1 x leaves"},
	}.run(t)
}

func TestTheLaunchesOfAWorkloadShareNoTypeIfThereAreEnough(t *testing.T) {
	f := fleetOf(podsOf("web", 2, 4))
	for i := range 40 {
		f.offerings = append(f.offerings, spot(fmt.Sprint("t", i), 4, 1+float64(i)/1000, 1.05))
	}
	offered := map[string]int{}
	for _, l := range makePlan(f.input()).Launches {
		for _, name := range append([]string{l.Offering}, l.Alternatives...) {
			offered[name]++
		}
	}
	want(t, "offered types", len(offered), 40)
	want(t, "most launches with one type", slices.Max(slices.Collect(maps.Values(offered))), 1)
}

// inARegion returns a cluster whose pods run on the nodes of their first plan. pick chooses among the offerings and domains of a launch.
func inARegion(mix comparison.Mix, pick func([]string) string) *fleet {
	f := &fleet{offerings: comparison.Region().Offerings(), clusters: []plan.Cluster{*mix.Cluster()}}
	p := makePlan(f.input())
	for i, l := range p.Launches {
		p.Launches[i].Offering = pick(append([]string{l.Offering}, l.Alternatives...))
		p.Launches[i].Domain = pick(append([]string{l.Domain}, l.OtherDomains...))
	}
	f.apply(p)
	for i := range f.clusters[0].Needs {
		f.clusters[0].Needs[i].Pending = 0
	}
	return f.reviewed()
}

func TestNoMachineIsReplacedBecauseItIsTheMostExpensiveAlternative(t *testing.T) {
	for _, mix := range comparison.RegionMixes() {
		f := inARegion(mix, func(names []string) string { return names[len(names)-1] })
		p := makePlan(f.input())
		launches := p.Launches
		leaving := 0
		for _, a := range p.Assignments {
			if a.Leaving {
				leaving++
			}
		}
		if len(launches) > 1 && len(launches) >= leaving { // one may get the pods that do not fit in free room, and several are a merge
			t.Errorf("%s: %d launches for %d machines", mix.Name, len(launches), leaving)
		}
		for _, l := range launches {
			for _, m := range f.clusters[0].Machines {
				if maps.Equal(l.Assignment.Pods, m.Assignment.Pods) {
					t.Errorf("%s: %s replaces %s", mix.Name, l.Offering, m.Offering)
				}
			}
		}
	}
}

// Assignment.TargetUsage is cleared, as it would hide a consolidation that repeats itself.
func TestConsolidationEndsWhicheverAlternativeIsLaunched(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := fleetOf(podsOf("web", 30, 1)).and(podsOf("db", 6, 3))
		for i := range 6 {
			cpu := rapid.SampledFrom([]int64{4, 8, 16}).Draw(t, "cpu")
			cost := func() float64 { return float64(cpu) * float64(rapid.IntRange(10, 20).Draw(t, "cost")) }
			f.offerings = append(f.offerings, spot(fmt.Sprint("t", i), cpu, cost(), cost()))
		}
		c := &f.minValues(rapid.Int32Range(1, 4).Draw(t, "minValues")).clusters[0]
		for round := range 16 {
			p := makePlan(f.input())
			if err := checkPlan(f.input(), p); err != nil || (round > 12 && !idle(p)) {
				t.Fatalf("round %d: %v\n%s", round, err, describe(f, p))
			}
			for i, l := range p.Launches {
				if n := len(l.Alternatives); n > 0 {
					p.Launches[i].Offering = l.Alternatives[n-1]
				}
				if len(l.OtherDomains) > 0 {
					p.Launches[i].Domain = l.OtherDomains[0]
				}
			}
			f.apply(p)
			c.Machines = slices.DeleteFunc(c.Machines, func(m plan.Machine) bool { return len(m.Assignment.Pods) == 0 })
			for i := range c.Machines {
				c.Machines[i].Assignment.TargetUsage = 0
			}
			f.reviewed()
			if round == 1 {
				c.Needs[0].Count = rapid.Int32Range(0, 30).Draw(t, "count")
			}
		}
	})
}
