package kubectl

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// yamlCloudNode is a node outside of NodePools with 8 cores. resources are further allocatable ones.
func yamlCloudNode(name, instanceType, providerID, resources string) string {
	return yamlObject("v1", "Node", fmt.Sprintf(`name: %q, labels: {kubernetes.io/hostname: %[1]q, node.kubernetes.io/instance-type: %s,
  kubernetes.io/arch: amd64, topology.kubernetes.io/zone: a}`, name, instanceType), fmt.Sprintf(`spec: {providerID: %q}
status: {allocatable: {cpu: 7910m, memory: 29Gi, pods: "58", %s}, conditions: [{type: Ready, status: "True"}]}`, providerID, resources))
}

func (c *testCluster) planWithoutFlags(t *testing.T) (p Plan) {
	t.Helper()
	out := c.run("plan", "-o=json")
	if err := json.Unmarshal([]byte(out), &p); err != nil {
		t.Fatal(out)
	}
	return p
}

func TestThePlanAssumesTheLabelOfKubeSystem(t *testing.T) {
	node := yamlCloudNode("a", "m6i.2xlarge", "aws:///a", "")
	before := clusterOf(t, node, yamlSystemPod("")).planWithoutFlags(t)
	after := clusterOf(t, node, yamlSystemPod(labelAllowEviction+`: "true"`)).planWithoutFlags(t)
	if before.SavingPerHour <= 0 || before.SavingPerHour != after.SavingPerHour {
		t.Errorf("the saving is %v without the label and %v with it, want the same positive one", before.SavingPerHour, after.SavingPerHour)
	}
	wantLines(t, strings.Join(before.Notes, "\n"), "kube-system "+labelAllowEviction+"=true", "Without that label, the planned cost is 0.38")
	wantLines(t, strings.Join(after.Notes, "\n"), "not kube-system")
}

func TestPresentNodesGetPricesFromAllKnownTypes(t *testing.T) {
	aws := func(name, instanceType string) string { return yamlCloudNode(name, instanceType, "aws:///"+name, "") }
	for name, tc := range map[string]struct {
		nodes    []string
		least    float64
		unpriced []string
		want     string
	}{
		"types that the list lacks": {nodes: []string{aws("a", "m6i.2xlarge"), aws("b", "m7a.2xlarge"), aws("c", "m5d.2xlarge"), aws("d", "m6i.12xlarge")},
			least: 3.6, want: "not without a price"},
		"an unknown type": {nodes: []string{aws("a", "m7a.2xlarge"), aws("b", "x9.huge")}, least: 0.46, unpriced: []string{"b"},
			want: "left out of all costs: b (x9.huge)"},
		"another cloud": {nodes: []string{aws("a", "m6i.2xlarge"), yamlCloudNode("b", "e2-standard-8", "gce://b", "")}, least: 0.6,
			want: "stays: is in another cloud"},
		"no providerID": {nodes: []string{yamlCloudNode("a", "e2-standard-8", "", "")}, least: 0.2, want: "instance types of GCP"},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterOf(t, tc.nodes...)
			if p := c.planWithoutFlags(t); p.Now.Total.CostPerHour < tc.least || !slices.Equal(p.Unpriced, tc.unpriced) {
				t.Errorf("the nodes cost %v without %v, want at least %v without %v", p.Now.Total.CostPerHour, p.Unpriced, tc.least, tc.unpriced)
			}
			wantLines(t, c.run("plan"), tc.want)
		})
	}
}

func TestPodsKeepTheAcceleratorsOfTypesThatTheListLacks(t *testing.T) {
	for _, tc := range []struct{ instanceType, device, want string }{
		{"g5.16xlarge", "nvidia.com/gpu", "g5."},
		{"g6e.16xlarge", "nvidia.com/gpu", "g6e."},
		{"inf2.8xlarge", "aws.amazon.com/neuron", "inf2."},
	} {
		device := tc.device + `: "1"`
		pod := strings.Replace(yamlPod("w", "a", "ReplicaSet", "", ""), "requests: {", "requests: {"+device+", ", 1)
		p := clusterOf(t, yamlCloudNode("a", tc.instanceType, "aws:///a", device), pod).planWithoutFlags(t)
		if nodes := p.Drover.Nodes; len(nodes) != 1 || !strings.HasPrefix(nodes[0].InstanceType, tc.want) || nodes[0].CostPerHour == 0 {
			t.Errorf("%s: the plan has %+v, want one node of %s with a price", tc.instanceType, nodes, tc.want)
		}
	}
}
