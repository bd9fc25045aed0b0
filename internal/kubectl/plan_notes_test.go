package kubectl

import (
	"strings"
	"testing"
)

func TestPlanNamesWhatItCannotSave(t *testing.T) {
	const (
		head  = "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
		large = "- {name: large, instanceType: m5.4xlarge, allocatable: {cpu: '15', memory: 58Gi}, cost: 1, domains: [{name: a, stock: 9}]}\n"
		apart = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w}}}]}}"
	)
	pod := yamlPod("w", "a", "ReplicaSet", "", "")
	spread := func(more string, nodes ...string) string {
		tainted := strings.Replace(yamlNode("system", ""), "m5.4xlarge", "own", 1) + "\nspec: {taints: [{key: system, effect: NoSchedule}]}"
		objects := []string{tainted, yamlPod("w", "a", "ReplicaSet", "", yamlHostSpread(more))}
		for _, node := range nodes {
			objects = append(objects, yamlNode(node, ""), yamlPod("w-"+node, node, "ReplicaSet", "", yamlHostSpread(more)))
		}
		return join(objects...)
	}
	spreadAndApart := strings.ReplaceAll(spread("", "b", "c"), "topologySpread", apart+", topologySpread")
	// The pod shop/v has a spread, too, and keeps its node for another reason.
	harmless := join(yamlNode("x", ""), strings.ReplaceAll(yamlPod("v", "x", "", "", yamlHostSpread("")), "app: w", "app: v"))
	small := strings.NewReplacer("name: large", "name: small", "m5.4xlarge", "m5.large", "'15'", "'4'", "cost: 1", "cost: 0.1").Replace(large)
	another := strings.NewReplacer("name: large", "name: other", "cost: 1", "cost: 0.5").Replace(large)
	for name, tc := range map[string]struct{ objects, prices, want string }{
		"a spread by host name":     {spread("", "b", "c"), large, "Pods of shop/w have " + hostSpread + ". With nodeTaintsPolicy: Honor in their constraints, the planned cost is 2.00."},
		"one that honours taints":   {spread("nodeTaintsPolicy: Honor", "b", "c"), large, "not spread"},
		"one on only two nodes":     {spread("", "b"), large, "not spread"},
		"one with an anti-affinity": {spreadAndApart, large, "not spread"},
		"one beside a harmless one": {join(spread("", "b", "c"), harmless), large, "Pods of shop/w, shop/v have"},
		"one on replaced nodes":     {spread("", "b", "c"), large + small, "Honor in their constraints, the planned cost is 0.20."},
		"a selector for its node":   {yamlPod("w", "a", "ReplicaSet", "", "nodeSelector: {kubernetes.io/hostname: a}"), large, "only on their present node: shop/w."},
		"no node has a price":       {pod, strings.Replace(large, "m5.4xlarge", "other", 1), "a start on new nodes, and no saving"},
		"two prices for a type":     {pod, large + another, "offerings[0] and offerings[1] are both for m5.4xlarge"},
		"prices for other labels":   {pod, large + strings.Replace(another, "cost:", "labels: {capacity: spot}, cost:", 1), "not In the price list"},
		"memory without its unit":   {pod, strings.Replace(large, "58Gi", "59392", 1), "offerings[0].allocatable.memory is 59392 bytes"},
		"nothing to say about them": {pod, large, "not \n- "},
	} {
		t.Run(name, func(t *testing.T) {
			file := strings.TrimPrefix(poolFile(t, head+tc.prices), "--filename=")
			wantLines(t, clusterOf(t, yamlNode("a", ""), tc.objects).run("plan", "--prices", file), tc.want)
		})
	}
}

func TestPlanSaysThatItIgnoresInstalledOfferings(t *testing.T) {
	const offering = "apiVersion: fleet.lucy.sh/v1alpha1\nkind: AvailableCapacity\nmetadata: {namespace: fleet-system, name: own}\n" +
		"spec: {resources: {cpu: '16'}, availableCount: 1, availability: High, cost: 0.1}"
	node := yamlNode("a", "")
	wantLines(t, clusterOf(t, node).run("plan"), "What Drover would run", "not installed Drover")

	installed := clusterOf(t, node, offering)
	wantLines(t, installed.run("plan"), installedOfferingsNote)
	wantLines(t, installed.run("plan", "--prices=aws"), "What Drover would run", "not installed Drover")

	installed.forbid("AvailableCapacity")
	wantLines(t, installed.run("plan"), "What Drover would run", "not installed Drover", "not may not read")
}
