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
