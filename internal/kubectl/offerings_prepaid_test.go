package kubectl

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// Four nodes for 1 an hour are full. The plan replaces as many of them as the file has prepaid machines without a node.
func TestPlanUsesOnlyTheStockOfAPrepaidOffering(t *testing.T) {
	const (
		entry    = `- {name: %s, instanceType: %s, cost: 1, allocatable: {cpu: "15", memory: 58Gi}, domains: [{name: %s, stock: %d}], %s}` + "\n"
		onDemand = "labels: {karpenter.sh/capacity-type: on-demand}"
		reserved = "labels: {karpenter.sh/capacity-type: reserved}"
		zone     = "us-east-1a"
	)
	cloud := fmt.Sprintf(entry, "cloud", "m5.4xlarge", zone, 9, onDemand)
	reservation := fmt.Sprintf(entry, "own", "m5.4xlarge", zone, 2, reserved)
	servers := func(zone string, stock int, fields string) string {
		return fmt.Sprintf(entry, "own", "server", zone, stock, "prepaid: true, "+fields)
	}
	pod := func(name, node string) string {
		text := yamlPod(name, node, "ReplicaSet", "", "nodeSelector: {topology.kubernetes.io/zone: "+zone+"}")
		return strings.Replace(text, `cpu: "1"`, `cpu: "14"`, 1)
	}
	node := strings.Replace(yamlNode("n{i}", ""), "labels: {", "labels: {karpenter.sh/capacity-type: on-demand, ", 1)
	full := []string{"copies: 4\n" + node, "copies: 4\n" + pod("w{i}", "n{i}")}
	inReservation := []string{nodeSoldAs("reserved"), pod("r", "a")}
	emptyInZoneB := []string{strings.Replace(yamlNode("b", ""), zone, "us-east-1b", 1)}
	poolOnAzure := []string{yamlObject("karpenter.sh/v1", "NodePool", "name: p", `spec: {template: {spec: {
  nodeClassRef: {group: karpenter.azure.com, kind: AKSNodeClass, name: default},
  requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [reserved, on-demand]}]}}}`)}
	for name, tc := range map[string]struct {
		entries string
		objects []string
		want    float64
	}{
		"another type":                {cloud + servers(zone, 2, ""), nil, 2},
		"no stock":                    {cloud + servers(zone, 0, ""), nil, 4},
		"it has ended":                {cloud + servers(zone, 2, `endsAt: "2020-01-01T00:00:00Z"`), nil, 4},
		"another zone of the cluster": {cloud + servers("us-east-1b", 2, ""), emptyInZoneB, 4},
		"a domain that is no zone":    {cloud + servers("hall", 2, ""), nil, 2},
		"the same type, reserved":     {cloud + reservation, nil, 2},
		"one machine is in use":       {cloud + reservation, inReservation, 3},
		"with a NodePool":             {cloud + reservation, poolOnAzure, 2},
	} {
		t.Run(name, func(t *testing.T) {
			p := clusterOf(t, slices.Concat(tc.objects, full)...).plan(t, pricesFlag(t, tc.entries))
			if cost := p.Drover.Total.CostPerHour; math.Abs(cost-tc.want) > 0.01 || len(p.Unplaced) > 0 {
				t.Errorf("plans %v for %v an hour, and has no node for %v; want %v an hour", p.Drover.Nodes, cost, p.Unplaced, tc.want)
			}
		})
	}
}

func TestOnlyAReservedNodeHasThePriceOfAReservation(t *testing.T) {
	const entry = `- {name: %s, instanceType: m5.4xlarge, cost: 1, labels: {%s}, allocatable: {cpu: "15"}, domains: [{name: z, stock: 2}]}` + "\n"
	reservation := fmt.Sprintf(entry, "own", "karpenter.sh/capacity-type: reserved")
	for capacityType, tc := range map[string]struct {
		entries string
		want    float64
	}{
		"spot":     {reservation + fmt.Sprintf(entry, "cloud", "karpenter.sh/capacity-type: on-demand"), 1},
		"reserved": {fmt.Sprintf(entry, "cloud", "") + reservation, 0},
	} {
		node := strings.Replace(nodeSoldAs(capacityType), "labels: {", "labels: {kubernetes.io/os: linux, ", 1) // as each entry has
		p := clusterOf(t, node, yamlPod("w", "a", "ReplicaSet", "", "")).plan(t, pricesFlag(t, tc.entries))
		if cost := p.Now.Total.CostPerHour; math.Abs(cost-tc.want) > 0.01 {
			t.Errorf("a %s node costs %v an hour, want %v", capacityType, cost, tc.want)
		}
	}
}

func pricesFlag(t *testing.T, entries string) string {
	t.Helper()
	text := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n" + entries
	return strings.Replace(poolFile(t, text), "--filename", "--prices", 1)
}
