package kubectl

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// Four nodes for 1 an hour are full. The plan replaces as many of them as the file has prepaid machines without a node.
func TestPlanUsesOnlyTheStockOfAPrepaidOffering(t *testing.T) {
	const (
		entry    = `- {name: %s, instanceType: %s, cost: 1, allocatable: {cpu: "15", memory: 58Gi}, domains: [{name: us-east-1a, stock: %d}], %s}` + "\n"
		onDemand = "labels: {karpenter.sh/capacity-type: on-demand}"
		reserved = "labels: {karpenter.sh/capacity-type: reserved}"
	)
	large := strings.NewReplacer(`cpu: "1"`, `cpu: "14"`).Replace
	full := []string{"copies: 4\n" + yamlNode("n{i}", ""), "copies: 4\n" + large(yamlPod("w{i}", "n{i}", "ReplicaSet", "", ""))}
	inReservation := []string{nodeSoldAs("reserved"), large(yamlPod("r", "a", "ReplicaSet", "", ""))}
	for name, tc := range map[string]struct {
		prepaid string
		objects []string
		want    float64
	}{
		"another type":            {fmt.Sprintf(entry, "own", "server", 2, "prepaid: true"), nil, 2},
		"no stock":                {fmt.Sprintf(entry, "own", "server", 0, "prepaid: true"), nil, 4},
		"the same type, reserved": {fmt.Sprintf(entry, "own", "m5.4xlarge", 2, reserved), nil, 2},
		"one machine is in use":   {fmt.Sprintf(entry, "own", "m5.4xlarge", 2, reserved), inReservation, 3},
	} {
		t.Run(name, func(t *testing.T) {
			text := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n" +
				fmt.Sprintf(entry, "cloud", "m5.4xlarge", 9, onDemand) + tc.prepaid
			prices := strings.Replace(poolFile(t, text), "--filename", "--prices", 1)
			p := clusterOf(t, append(tc.objects, full...)...).plan(t, prices)
			if cost := p.Drover.Total.CostPerHour; math.Abs(cost-tc.want) > 0.01 || len(p.Unplaced) > 0 {
				t.Errorf("plans %v for %v an hour, and has no node for %v; want %v an hour", p.Drover.Nodes, cost, p.Unplaced, tc.want)
			}
		})
	}
}
