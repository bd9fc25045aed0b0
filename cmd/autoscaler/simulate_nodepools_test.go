package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/simulate"
)

const onDemand = "{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}"

// nodePool returns a NodePool with the class "default", for on-demand nodes of some instance types.
func nodePool(name, types, template, spec string) string {
	return manifest("karpenter.sh/v1", "NodePool", name, fmt.Sprintf("spec: {template: {metadata: {labels: {example.com/pool: %s}}, spec: {"+
		"nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}, "+
		"requirements: [%s, {key: node.kubernetes.io/instance-type, operator: In, values: [%s]}], %s}}, %s}", name, onDemand, types, template, spec))
}

func nodeClass(spec, status string) string {
	return manifest("karpenter.k8s.aws/v1", "EC2NodeClass", "default", "spec: {amiSelectorTerms: [{alias: al2023@latest}], "+spec+"}, status: {"+status+"}")
}

// sixCores needs two nodes of m5.xlarge.
func sixCores(pod string) string {
	return controller("Deployment", "web", "replicas: 6", "containers: [{name: c, resources: {requests: {cpu: 1, memory: 1Gi}}}], "+pod)
}

func TestNodesAreThoseOfTheNodePools(t *testing.T) {
	const runs, two = "No pod is pending", "2  base-m5-xlarge-on-demand"
	base := nodePool("base", "m5.xlarge", "", "")
	tainted := nodePool("base", "m5.xlarge", "taints: [{key: team, value: ml, effect: NoSchedule}]", "")
	requiring := func(requirement string) string { return strings.Replace(base, onDemand, onDemand+", "+requirement, 1) }
	daemon := controller("DaemonSet", "net", "", "nodeSelector: {net: ready}, containers: [{name: c, resources: {requests: {cpu: 1}}}]")
	for _, c := range []struct {
		name, input string
		want        []string
	}{
		{"a selected pool", sixCores("nodeSelector: {example.com/pool: base}") + base,
			[]string{runs, two, "for 0.38 an hour", "NodePools: base.", "Missing EC2NodeClasses are assumed"}},
		{"a pool that does not exist", sixCores("nodeSelector: {example.com/pool: other}") + base, []string{"6 pods are pending", "example.com/pool", "add a NodePool"}},
		{"a taint", sixCores("") + tainted, []string{"6 pods are pending", "team=ml:NoSchedule"}},
		{"a tolerated taint", sixCores("tolerations: [{key: team, operator: Exists}]") + tainted, []string{runs, two}},
		{"a limit", sixCores("") + nodePool("base", "m5.xlarge", "", "limits: {cpu: 4}"), []string{"3 pods are pending", "NodePool base"}},
		{"a weight", sixCores("") + nodePool("base", "m5.xlarge", "", "weight: 10") + nodePool("cheap", "c6a.2xlarge", "", ""), []string{runs, two}},
		{"no weight", sixCores("") + base + nodePool("cheap", "c6a.2xlarge", "", ""), []string{runs, "1  cheap-c6a-2xlarge"}},
		{"a value that pods choose", sixCores("nodeSelector: {team: b}") + requiring("{key: team, operator: Exists}"), []string{runs, two}},
		{"the kubelet of a class", sixCores("") + base + nodeClass("kubelet: {maxPods: 2}", ""), []string{runs, "3  base-m5-xlarge"}},
		{"the subnets of a class", sixCores("") + base + nodeClass("", "subnets: [{zone: eu-west-1c}]"), []string{runs, "2  eu-west-1c"}},
		{"a zone of the pool", sixCores("") + requiring("{key: topology.kubernetes.io/zone, operator: In, values: [eu-north-1b]}"), []string{runs, "2  eu-north-1b"}},
		{"a zone without a Node", sixCores("") + requiring("{key: topology.kubernetes.io/zone, operator: In, values: [eu-north-1b]}") +
			manifest("v1", "Node", "old, labels: {topology.kubernetes.io/zone: eu-north-1a}", ""), []string{runs, "2  eu-north-1b"}},
		{"a zone without a subnet", sixCores("") + requiring("{key: topology.kubernetes.io/zone, operator: In, values: [eu-north-1b]}") +
			nodeClass("", "subnets: [{zone: eu-north-1a}]"), []string{"6 pods are pending", "NodePool base is left out"}},
		{"the price of an overlay", sixCores("") + base + manifest("karpenter.sh/v1alpha1", "NodeOverlay", "discount", "spec: {requirements: [], priceAdjustment: '-30%'}"),
			[]string{runs, two, "The prices of NodeOverlays are not simulated: discount."}},
		{"a price without quotes", sixCores("") + base + manifest("karpenter.sh/v1alpha1", "NodeOverlay", "flat", "spec: {requirements: [], price: 0.5}"),
			[]string{"error: ", "NodeOverlay flat", "spec.price", "0.5"}},
		{"a reservation", sixCores("") + base + nodeClass("capacityReservationSelectorTerms: [{id: cr-1}]", ""),
			[]string{runs, two, "reservations of EC2NodeClasses are not simulated: default."}},
		{"no class", sixCores("") + strings.Replace(base, ", name: default}", "}", 1), []string{"error: ", "NodePool base", "nodeClassRef.name: Required value"}},
		{"a region of the pool", sixCores("") + requiring("{key: topology.kubernetes.io/region, operator: In, values: [eu-north-1]}"), []string{runs, "  eu-north-1"}},
		{"a DaemonSet on all Nodes", sixCores("") + base + daemon + manifest("v1", "Node", "old, labels: {net: ready}", ""), []string{runs, "3  base-m5-xlarge"}},
		{"spot", sixCores("") + strings.Replace(base, "on-demand", "spot", 1), []string{runs, "m5-xlarge-spot", "Spot nodes have the price of on-demand"}},
		{"an unknown type", sixCores("") + nodePool("base", "m5.huge", "", ""), []string{"6 pods are pending", "NodePool base is left out", "m5.huge"}},
		{"another cloud", sixCores("") + strings.Replace(base, "karpenter.k8s.aws", "karpenter.azure.com", 1), []string{runs, "the NodePools are ignored"}},
		{"an earlier version", sixCores("") + strings.Replace(base, "karpenter.sh/v1", "karpenter.sh/v1beta1", 1), []string{runs, "ignored unless they have the apiVersion"}},
		{"only a class", sixCores("") + nodeClass("", "") + manifest("karpenter.sh/v1", "NodeClaim", "c", ""), []string{runs, "the input has no NodePool", "ignored: 1 NodeClaim"}},
		{"a misspelt field", sixCores("") + nodePool("base", "m5.xlarge", "", "limit: {cpu: 4}"), []string{"error: ", `unknown field "spec.limit"`}},
		{"a wrong operator", sixCores("") + requiring("{key: a, operator: Is}"), []string{"error: standard input, line 4: NodePool base", `"Is" is unknown`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, remarks := simulated(t, c.input)
			checkContains(t, out+remarks, c.want...)
			if strings.Contains(remarks, "may have pods") || strings.Contains(remarks, "Missing node pools") {
				t.Errorf("got the remarks\n%s", remarks)
			}
		})
	}
}

func TestNodePoolsChooseFromAPriceList(t *testing.T) {
	dir := writeFiles(t, map[string]string{"prices.yaml": "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [" +
		"{name: own, instanceType: m5.xlarge, allocatable: {cpu: '6', memory: 16Gi}, cost: 5, domains: [{name: a, stock: 9}]}]}"})
	onEC2 := nodePool("base", "m5.xlarge", "", "")
	for pool, want := range map[string]string{
		onEC2: "2 nodes for 10.00 an hour", // its class decides on the resources
		strings.Replace(onEC2, "karpenter.k8s.aws", "karpenter.kwok.sh", 1): "1 node for 5.00 an hour",
	} {
		out, remarks := simulated(t, sixCores("")+pool, "--prices", filepath.Join(dir, "prices.yaml"))
		checkContains(t, out+remarks, want)
	}
	out, remarks := simulated(t, sixCores("")+onEC2, "--prices=gcp")
	checkContains(t, out+remarks, "No pod is pending", "the NodePools are ignored, because the prices are those of gcp")
}

func TestThePrintedScenarioKeepsTheDisruptionSettingsOfNodePools(t *testing.T) {
	for disruption, wantNodes := range map[string]int{
		"consolidateAfter: 1m":    0,
		"consolidateAfter: 3h":    2,
		"consolidateAfter: Never": 2,
		"budgets: [{nodes: '0'}]": 2,
	} {
		input := sixCores("") + nodePool("base", "m5.xlarge", "", "disruption: {"+disruption+"}") + nodeClass("userData: private", "")
		printed, _ := simulated(t, input, "-o", "scenario")
		if strings.Contains(printed, "private") {
			t.Errorf("the scenario has the user data:\n%s", printed)
		}
		out, problem := simulated(t, printed+"- {at: 10m, cluster: main, scale: {name: web, replicas: 0}}\n", "-o", "json")
		var result simulate.Result
		if err := json.Unmarshal([]byte(out), &result); err != nil || result.PeakNodes != 2 || result.Nodes != wantNodes {
			t.Errorf("%s: got %d of %d nodes at the end, want %d of 2: %s", disruption, result.Nodes, result.PeakNodes, wantNodes, problem)
		}
	}
}

func TestEventsCanNameTheOfferingsOfNodePools(t *testing.T) {
	printed, _ := simulated(t, sixCores("")+nodePool("base", "m5.xlarge", "", ""), "-o", "scenario")
	for event, want := range map[string]string{
		"offering: base-m5-xlarge-on-demand, cost: 2":                                "2 nodes for 4.00 an hour",
		"offering: base-m5-xlarge-on-demand, hiddenStock: {us-east-1a: 0}":           "No pod is pending",
		"cluster: main, interrupt: {offering: base-m5-xlarge-on-demand, count: 1}":   "SHORT-LIVED NODES",
		"cluster: main, interrupt: {offering: base-m5-24xlarge-on-demand, count: 1}": "interrupt.offering: Not found",
	} {
		out, problem := simulated(t, printed+"- {at: 5m, "+event+"}\n")
		checkContains(t, out+problem, want)
	}
}

func TestADumpOfNodePoolsHasTheResultOfTheirManifests(t *testing.T) {
	plain := sixCores("") + nodePool("base", "m5.xlarge, c6a.large", "", "limits: {cpu: 100}") + nodeClass("", "")
	var items []map[string]any
	for _, document := range strings.Split(plain, "---\n")[1:] {
		var item map[string]any
		if err := yaml.Unmarshal([]byte(strings.Replace(document, "limits: {cpu: 100}", `limits: {cpu: "100", fleet.lucy.sh/taken-over: "-1"}`, 1)), &item); err != nil {
			t.Fatal(err)
		}
		item["metadata"].(map[string]any)["resourceVersion"] = "7"
		item["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Ready", "status": "True"}}}
		items = append([]map[string]any{item}, items...)
	}
	dump, _ := yaml.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
	want, _ := simulated(t, plain, "-o", "json")
	if got, problem := simulated(t, string(dump), "-o", "json"); got != want || got == "" {
		t.Errorf("the dump has another result: %.300s%s", got, problem)
	}
}

func TestARemarkSaysThatKueueIsIgnored(t *testing.T) {
	for input, want := range map[string]string{
		sixCores("") + manifest("kueue.x-k8s.io/v1beta2", "ClusterQueue", "q", ""):         "start at once: 1 ClusterQueue.",
		controller("Deployment", "web, labels: {kueue.x-k8s.io/queue-name: q}", "", small): "start at once: Deployment default/web.",
	} {
		_, remarks := simulated(t, input, "-o", "scenario")
		checkContains(t, remarks, "Kueue's queues, quotas and flavors are ignored", want)
		if strings.Contains(remarks, "may have pods") {
			t.Errorf("got the remarks\n%s", remarks)
		}
	}
}

func TestAnInvalidTaintOfANodePoolIsRefusedWithoutTheValidation(t *testing.T) {
	for taint, want := range map[string]string{
		"{key: team, effect: PreferNoschedule}": `taints[0].effect: "PreferNoschedule"`,
		"{effect: NoSchedule}":                  "taints[0].key: Required value",
	} {
		_, problem := simulated(t, sixCores("")+nodePool("base", "m5.xlarge", "taints: ["+taint+"]", ""), "--validate=ignore")
		checkContains(t, problem, "error: ", want)
		if strings.Count(problem, "NodePool base") != 1 {
			t.Errorf("the error does not name the NodePool exactly once: %s", problem)
		}
	}
}
