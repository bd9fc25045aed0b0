package plan_test

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func specialized(level int32, o capacity.Offering) capacity.Offering {
	o.Specialization = level
	return o
}

// ofNodePool returns the offering as a NodePool on AWS has it.
func ofNodePool(o capacity.Offering) capacity.Offering {
	o.SkipsSoldOut = true
	o.NeedsCheaperTypes = true
	return o
}

func soldOutIn(domain int, o capacity.Offering) capacity.Offering {
	o.Domains[domain].Available = 0
	return o
}

// spotTypes returns a NodePool's offerings t0, t1 and so on. Each costs 10% of the first one more than the one before.
func spotTypes(n int, cpu int64, first float64) (offerings []capacity.Offering) {
	for i := range n {
		cost := first * (1 + float64(i)/10)
		offerings = append(offerings, ofNodePool(spot(fmt.Sprint("t", i), cpu, cost, cost)))
	}
	return offerings
}

func TestSpecialHardwareIsOnlyForPodsThatGetNoOtherNode(t *testing.T) {
	web := podsOf("web", 1, 4)
	metal := specialized(1, spot("metal", 8, 1))
	actionCases{
		"it is cheaper":     {fleetOf(web, metal, zonal("x", 4, 5)), "1 x/a"},
		"it is not offered": {fleetOf(web, metal, spot("x", 4, 1)), "1 x/a"},
		"selected":          {fleetOf(selecting(web, "type", "metal"), metal, zonal("x", 4, 5)), "1 metal/a"},
		"too large a pod":   {fleetOf(podsOf("web", 1, 8), metal, specialized(2, spot("both", 8, 0.5)), zonal("x", 4, 5)), "1 metal/a"},
		"sold out":          {fleetOf(web, metal, soldOutIn(0, zonal("x", 4, 5))), "1 metal/a"},
		"a higher weight":   {fleetOf(web, weighted(specialized(1, zonal("metal", 8, 9))), zonal("x", 4, 5)), "1 metal/a"},
		"prepaid":           {fleetOf(web, specialized(1, zonal("metal", 8, 1e-8)), zonal("x", 4, 5)), "1 metal/a"},
		"for minValues":     {fleetOf(web, metal, spot("x", 4, 1), spot("y", 4, 3)).minValues(3), "1 x|metal|y/a"},
		"no saving":         {fleetOf(web, metal, zonal("x", 4, 5)).running("x", 1), ""},
	}.run(t)
}

func TestASpotLaunchOffersFifteenTypesIfSoManyFit(t *testing.T) {
	for types, offered := range map[int]int{3: 3, 15: 15, 40: 15} {
		launches := makePlan(fleetOf(podsOf("web", 6, 4), spotTypes(types, 4, 1)...).input()).Launches
		want(t, "launches", len(launches), 6)
		for _, l := range launches {
			want(t, fmt.Sprint("offered of ", types), 1+len(l.Alternatives), offered)
			want(t, "other domains", len(l.OtherDomains), 1)
		}
	}
}

func TestOnlyItsOwnNodePoolCapsASpotLaunchAtThePriceOnNeed(t *testing.T) {
	for onNeedIn, offered := range map[string]int{"spot": 6, "other": 15} {
		offerings := append(spotTypes(30, 4, 1), zonal("on-demand", 4, 1.55, 1.55))
		for _, o := range offerings {
			o.Labels["karpenter.sh/nodepool"] = "spot"
		}
		offerings[30].Labels["karpenter.sh/nodepool"] = onNeedIn
		launches := makePlan(fleetOf(podsOf("web", 1, 4), offerings...).input()).Launches
		want(t, "offered with on-demand in the NodePool "+onNeedIn, 1+len(launches[0].Alternatives), offered)
	}
}

func TestASpotLaunchOffersTheZonesThatItsPodsAllow(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	web := podsOf("web", 1, 4)
	x := func() capacity.Offering { return ofNodePool(spot("x", 4, 1, 1.1, 3)) }
	y := func() capacity.Offering { return ofNodePool(spot("y", 4, 1.1, 1.2, 1.2)) }
	market := func(n podneeds.Need) *fleet { return fleetOf(n, x(), y()) }
	softly := func(key string) podneeds.Need {
		n := spreadBy(key, web)
		n.Profile.Spread[0].WhenUnsatisfiable = corev1.ScheduleAnyway
		return n
	}
	inB := func(offerings ...string) map[string][]string {
		domains := map[string][]string{}
		for _, name := range offerings {
			domains[name] = []string{"b"}
		}
		return domains
	}
	actionCases{
		"any":                     {market(web), "1 x|y/a|b|c"},
		"a selector or a volume":  {market(selecting(web, zone, "a", "c")), "1 x|y/a|c"},
		"a spread by zone":        {market(spreadBy(zone, web)), "1 x|y/a"},
		"a soft spread by zone":   {market(softly(zone)), "1 x|y/a"},
		"a soft spread by host":   {market(softly(corev1.LabelHostname)), "1 x|y/a|b|c"},
		"a gang in one zone":      {market(gangIn(zone, web)), "1 x|y/a"},
		"dearer than on demand":   {fleetOf(web, x(), y(), zonal("on-demand", 4, 2)), "1 x|y/a|b"},
		"one type is sold out":    {fleetOf(web, soldOutIn(1, x()), soldOutIn(0, y())), "1 x|y/a|b|c"},
		"a zone is sold out":      {fleetOf(web, soldOutIn(1, x()), soldOutIn(1, y())), "1 x|y/a|c"},
		"the stock is a limit":    {fleetOf(web, soldOutIn(1, spot("x", 4, 1, 1.1, 1.1)), spot("y", 4, 1.1, 1.1, 1.1)), "1 x|y/a|c"},
		"a type lacks a zone":     {fleetOf(web, spot("x", 4, 1, 1.1), spot("y", 4, 1.1)), "1 x/a|b"},
		"a zone is closed":        {market(web).with(func(c *plan.Cluster) { c.Closed = inB("x", "y") }), "1 x|y/a|c"},
		"a zone is avoided":       {market(web).with(func(c *plan.Cluster) { c.Avoided = inB("x", "y") }), "1 x|y/a|c"},
		"another type is avoided": {market(web).with(func(c *plan.Cluster) { c.Avoided = inB("y") }), "1 x/a|b|c"},
		"all pools are avoided":   {fleetOf(web, spot("x", 4, 1), spot("y", 4, 1.1)).with(func(c *plan.Cluster) { c.Avoided = map[string][]string{"x": {"a"}, "y": {"a"}} }), "1 x|y/a"},
		"nodes fail in a zone":    {market(web).with(func(c *plan.Cluster) { c.Failing = map[string]map[string]int{"x": {"b": 1}, "y": {"b": 1}} }), "1 x|y/a|c"},
		"a zone is at its limit":  {market(web).limited(plan.Limit{Unit: plan.UnitMachines, Requirements: oneOf(zone, "b")}), "1 x|y/a|c"},
		"a DaemonSet in some zone": {market(web).with(func(c *plan.Cluster) {
			c.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 1000}, NodeAffinity: [][]capacity.Requirement{oneOf(zone, "b")}}}
		}), "1 x|y/a|c"},
	}.run(t)
}

func TestOneSpotNodeOfANodePoolIsReplacedOnlyWithFifteenCheaperTypes(t *testing.T) {
	old := ofNodePool(spot("old", 4, 2.45, 2.45))
	fourteen := spotTypes(14, 4, 1)
	onNeed := zonal("old", 4, 2.45, 2.45)
	inFile := spot("old", 4, 2.45, 2.45)
	for name, c := range map[string]struct {
		offerings []capacity.Offering
		machines  int
		// offered is the number of types in each launch; 0 if there is none.
		offered int
	}{
		"14 are cheaper":            {append(spotTypes(30, 4, 1.05), old), 1, 0},
		"15 are cheaper":            {append(spotTypes(30, 4, 1), old), 1, 15},
		"only 14 others exist":      {append(slices.Clone(fourteen), old), 1, 0},
		"many nodes, one for one":   {append(slices.Clone(fourteen), old), 8, 0},
		"a merge":                   {append(spotTypes(2, 8, 2), old), 8, 2},
		"a merge keeps its saving":  {append(spotTypes(30, 8, 3), old), 8, 5},
		"dearer than on demand":     {append(spotTypes(30, 4, 1), old, zonal("small", 4, 1.5, 1.5)), 1, 15},
		"a node on demand":          {append(spotTypes(2, 4, 1), onNeed), 1, 2},
		"a file with few offerings": {append(spotTypes(2, 4, 1), inFile), 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := fleetOf(podsOf("web", int32(c.machines), 4), c.offerings...).running("old", slices.Repeat([]int32{1}, c.machines)...)
			launches := makePlan(f.input()).Launches
			want(t, "it launches", len(launches) > 0, c.offered > 0)
			for _, l := range launches {
				want(t, "offered types", 1+len(l.Alternatives), c.offered)
			}
		})
	}
}

// An oversized node is closed to new Jobs, so their launch would replace it.
func TestASpotNodeOfANodePoolIsOversizedOnlyWithFifteenCheaperTypes(t *testing.T) {
	for cheaper, oversized := range map[int]bool{14: false, 15: true} {
		offerings := append(spotTypes(cheaper, 4, 1), ofNodePool(spot("large", 64, 20, 20)))
		f := fleetOf(podsOf("job", 1, 4), offerings...).running("large", 1)
		c := &f.clusters[0]
		c.PodsByNode[c.Machines[0].ID][""] = 1 // the pod must not move
		retiring := plan.Make(f.offerings, c).Retiring
		want(t, fmt.Sprint("oversized with ", cheaper), len(retiring) == 1 && retiring[0].Oversized, oversized)
	}
}
