package kubectl

import (
	"fmt"
	"strings"
	"testing"
)

func TestPlanShowsApartWhatThePlannerWouldNotSave(t *testing.T) {
	node := yamlNode("a", "")
	spot := strings.Replace(node, "labels: {", "labels: {karpenter.sh/capacity-type: spot, ", 1)
	pod := yamlPod("w", "a", "ReplicaSet", "", "")
	heavy := yamlPod("w", "a", "ReplicaSet", `annotations: {fleet.lucy.sh/eviction-weight: "1000"}`, "")
	// Each list has the node's type for 1 an hour, and one other.
	prices := func(cost float64, fields string) string {
		const offering = `- {name: %s, instanceType: %s, cost: %v, allocatable: {cpu: "15", memory: 58Gi}, domains: [{name: z, stock: 9}], %s}` + "\n"
		text := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n" +
			fmt.Sprintf(offering, "own", "m5.4xlarge", 1, fields) + fmt.Sprintf(offering, "other", "other", cost, fields)
		return strings.Replace(poolFile(t, text), "--filename", "--prices", 1)
	}
	otherFamily := strings.NewReplacer("[m5]", "[m6a]").Replace
	const spotLabel = "labels: {karpenter.sh/capacity-type: spot}"
	const full = `limits: {cpu: "16"}`
	for name, tc := range map[string]struct {
		objects []string
		prices  string
		saves   bool
	}{
		"a fifth cheaper":            {[]string{node, pod}, prices(0.8, ""), true},
		"less than a tenth cheaper":  {[]string{node, pod}, prices(0.93, ""), false},
		"dear eviction":              {[]string{node, heavy}, prices(0.8, ""), false},
		"spot, half the price":       {[]string{spot, pod}, prices(0.5, spotLabel), true},
		"spot, a fifth cheaper":      {[]string{spot, pod}, prices(0.8, spotLabel), false},
		"preemptible":                {[]string{strings.Replace(node, "labels: {", `labels: {cloud.google.com/gke-preemptible: "true", `, 1), pod}, prices(0.5, ""), false},
		"spot without its price":     {[]string{spot, pod}, prices(0.5, ""), false},
		"room to launch first":       {[]string{node, pod, yamlPool("", `limits: {cpu: "18"}`)}, "--prices=aws", true},
		"no room to launch first":    {[]string{node, pod, yamlPool("", full)}, "--prices=aws", false},
		"drifted":                    {[]string{node, heavy, otherFamily(yamlPool("", ""))}, "--prices=aws", true},
		"drifted, with a full limit": {[]string{node, pod, otherFamily(yamlPool("", full))}, "--prices=aws", false},
	} {
		t.Run(name, func(t *testing.T) {
			p := clusterOf(t, tc.objects...).plan(t, tc.prices)
			saves := p.SavingPerHour > 0
			if saves != tc.saves || (p.Repacked == nil) != tc.saves || len(p.Unplaced) > 0 {
				t.Errorf("plans %v, shows %v apart, and has no node for %v; want a saving: %v", p.Drover.Nodes, p.Repacked, p.Unplaced, tc.saves)
			}
		})
	}
}

func TestPlanRepeatsSavingsWithinABudget(t *testing.T) {
	pool := yamlPool("", `limits: {cpu: "80"}, disruption: {budgets: [{nodes: "1"}]}`)
	p := clusterOf(t, pool, "copies: 5\n"+yamlNode("n{i}", ""), "copies: 5\n"+yamlPod("w{i}", "n{i}", "ReplicaSet", "", "")).plan(t)
	if p.Drover.Total.Nodes > 2 {
		t.Errorf("plans %v, want at most two nodes", p.Drover.Nodes)
	}
}

func TestPlanLaunchesNothingForAPodThatRunsDespiteALaterTaint(t *testing.T) {
	node := yamlNode("a", "") + "\nspec: {taints: [{key: later, effect: NoSchedule}]}"
	p := clusterOf(t, yamlPool("", ""), node, yamlPod("db", "a", "StatefulSet", "", "")).plan(t)
	if p.Drover.Total.Nodes != 1 || p.SavingPerHour > 0 || len(p.Unplaced) > 0 {
		t.Errorf("plans %v, and has no node for %v; want only the present node", p.Drover.Nodes, p.Unplaced)
	}
}

func nodeSoldAs(capacityType string) string {
	return strings.Replace(yamlNode("a", ""), "labels: {", "labels: {karpenter.sh/capacity-type: "+capacityType+", ", 1)
}

// poolOfM6a does not allow the nodes of yamlNode.
func poolOfM6a(spec string) string { return strings.Replace(yamlPool("", spec), "[m5]", "[m6a]", 1) }

func nodesOfFamily(f *Fleet, family string) (nodes int) {
	for _, g := range f.Nodes {
		if strings.HasPrefix(g.InstanceType, family+".") {
			nodes += g.Nodes
		}
	}
	return nodes
}

func TestPlanKeepsAReservedNodeAtListPrices(t *testing.T) {
	c := clusterOf(t, yamlPool("", ""), nodeSoldAs("reserved"), yamlPod("w", "a", "ReplicaSet", "", ""))
	for _, flag := range []string{"--prices=aws", "--ignore-nodepools"} {
		wantLines(t, c.run("plan", flag), keptReserved, "for the same 0.77 an hour.", "not count as free", "not would not save")
	}
}

func TestPlanClaimsASavingOnSpotOnlyAtItsPrice(t *testing.T) {
	var metrics string
	// One spot node replaces another only if 15 types are cheaper.
	families := strings.Fields("m5 m5a m5d m5n m6a m6i m7a m7i r5 r5a r5d r5n r6a r6i r7a")
	prices := map[string]float64{"m5.4xlarge": 0.3}
	for _, family := range families {
		prices[family+".large"] = 0.04
	}
	for name, price := range prices {
		const line = `karpenter_cloudprovider_instance_type_offering_%s{instance_type=%q,capacity_type="spot",zone="us-east-1a"} %v` + "\n"
		metrics += fmt.Sprintf(line, "available", name, 1) + fmt.Sprintf(line, "price_estimate", name, price)
	}
	withMetrics := strings.Replace(poolFile(t, metrics), "--filename", "--metrics", 1)
	broad := strings.Replace(yamlPool("", ""), "[m5]", "["+strings.Join(families, ", ")+"]", 1)
	for _, pool := range []string{broad, poolOfM6a("")} {
		c := clusterOf(t, pool, nodeSoldAs("spot"), yamlPod("w", "a", "ReplicaSet", "", ""))
		for _, flag := range []string{"--prices=aws", "--prices="} { // no Karpenter answers
			wantLines(t, c.run("plan", flag), keptSpot, "not a month", "if spot nodes cost as much", ".large (p, ")
		}
		wantLines(t, c.run("plan", withMetrics), "instead of 0.30: ", "not if spot nodes cost as much")
	}
}

func TestPlanReplacesDriftedNodesInTurn(t *testing.T) {
	const spread = `topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule,
  labelSelector: {matchLabels: {app: w}}}]`
	for name, tc := range map[string]struct {
		limit, pods, stay int
		spec              string
	}{
		"room for two":            {limit: 200, pods: 150},
		"room for one":            {limit: 176, pods: 150},
		"room for a smaller node": {limit: 164, pods: 30},
		"spread":                  {limit: 200, pods: 30, spec: spread},
		"too little room":         {limit: 168, pods: 150, stay: 10},
	} {
		t.Run(name, func(t *testing.T) {
			pods := fmt.Sprintf("copies: %d\n", tc.pods) + yamlPod("w{i}", "n{i%10}", "ReplicaSet", "", tc.spec)
			c := clusterOf(t, yamlPool("", ""), "copies: 10\n"+yamlNode("n{i}", ""), pods)
			p := c.plan(t, poolFile(t, poolOfM6a(fmt.Sprintf("limits: {cpu: %d}", tc.limit))))
			if nodesOfFamily(&p.Drover, "m5") != tc.stay || (nodesOfFamily(&p.Drover, "m6a") == 0) != (tc.stay > 0) || len(p.Unplaced) > 0 {
				t.Errorf("plans %v, and has no node for %v; want that %d nodes stay", p.Drover.Nodes, p.Unplaced, tc.stay)
			}
		})
	}
}

func TestPlanJudgesDriftByTheRequirements(t *testing.T) {
	pool := yamlPool("", "disruption: {consolidateAfter: Never}")
	pool = strings.Replace(pool, "requirements: [", "requirements: [{key: team, operator: In, values: [ads]}, ", 1)
	for label, drifted := range map[string]bool{"team: ads, ": false, "team: web, ": true, "": false} {
		node := strings.Replace(yamlNode("a", ""), "labels: {", "labels: {"+label, 1)
		p := clusterOf(t, pool, node, yamlPod("w", "a", "ReplicaSet", "", "")).plan(t)
		if (p.SavingPerHour > 0) != drifted {
			t.Errorf("with the label %q, the plan has %v; want a replacement: %v", label, p.Drover.Nodes, drifted)
		}
	}
}

func TestRulesOfConsolidationDoNotStopDrift(t *testing.T) {
	for rule, replaced := range map[string]bool{
		"consolidationPolicy: WhenEmpty":                                       true,
		"consolidateAfter: Never":                                              true,
		`budgets: [{nodes: "0", reasons: [Underutilized]}]`:                    true,
		`budgets: [{nodes: "0"}]`:                                              false,
		`consolidateAfter: Never, budgets: [{nodes: "0", reasons: [Drifted]}]`: false,
	} {
		for _, protection := range []string{"", doNotDisrupt} {
			p := clusterOf(t, poolOfM6a("disruption: {"+rule+"}"), yamlNode("a", ""), yamlPod("w", "a", "ReplicaSet", protection, "")).plan(t)
			gone := nodesOfFamily(&p.Drover, "m5") == 0
			if gone != (replaced && protection == "") || (len(p.Blockers) > 0) != (replaced && protection != "") {
				t.Errorf("%s, %q: plans %v with the blockers %v", rule, protection, p.Drover.Nodes, p.Blockers)
			}
		}
	}
}

func TestPlanClaimsTheWholePriceOfAnEmptyNode(t *testing.T) {
	c := clusterOf(t, yamlNode("a", ""), yamlNode("empty", ""), yamlPod("db", "a", "StatefulSet", "", ""))
	wantLines(t, c.run("plan"), "for 0.77 an hour instead of 1.54: 50% less", "not margin")
}
