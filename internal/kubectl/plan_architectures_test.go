package kubectl

import (
	"strings"
	"testing"
)

func TestThePlanAddsAnArchitectureOnlyForPodsThatRequireIt(t *testing.T) {
	affinity := func(rest string) string {
		return "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [" +
			"{key: kubernetes.io/arch, " + rest + "}]}]}}}"
	}
	for name, tc := range map[string]struct {
		spec     string
		armNodes int
	}{
		"node selector":  {spec: "nodeSelector: {kubernetes.io/arch: arm64}", armNodes: 1},
		"beta label":     {spec: "nodeSelector: {beta.kubernetes.io/arch: arm64}", armNodes: 1},
		"instance type":  {spec: "nodeSelector: {node.kubernetes.io/instance-type: c7g.large}", armNodes: 1},
		"not amd64":      {spec: affinity("operator: NotIn, values: [amd64]"), armNodes: 1},
		"both":           {spec: affinity("operator: In, values: [amd64, arm64]")},
		"no requirement": {},
	} {
		t.Run(name, func(t *testing.T) {
			// The pod "large" fits on no present node, and arm64 would be the cheapest for it.
			large := strings.Replace(yamlPod("large", "", "", "", ""), `cpu: "1"`, `cpu: "12"`, 1)
			p := clusterOf(t, yamlCloudNode("a", "m6i.2xlarge", "aws:///a", ""), yamlPod("w", "a", "ReplicaSet", "", ""),
				large, yamlPod("p", "", "", "", tc.spec)).plan(t)
			if p.Waiting != 2 || len(p.Unplaced) > 0 {
				t.Errorf("%d pending pods get a node and %v get none, want a node for both", p.Waiting, p.Unplaced)
			}
			armNodes := 0
			for _, group := range p.Drover.Nodes {
				if !strings.Contains(group.InstanceType, "g.") {
					continue
				}
				armNodes += group.Nodes
				if group.InstanceType != "c7g.large" {
					t.Errorf("the plan has a %s, which is more than the pod p needs", group.InstanceType)
				}
			}
			if armNodes != tc.armNodes {
				t.Errorf("the plan has %d arm64 nodes, want %d: %+v", armNodes, tc.armNodes, p.Drover.Nodes)
			}
		})
	}
}
