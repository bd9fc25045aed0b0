package kubectl

import (
	"maps"
	"strings"
	"testing"
)

// nodesOf counts the nodes of a fleet by type. Those that stay have the reason after their type, unless they could have gone.
func nodesOf(f Fleet) map[string]int {
	nodes := map[string]int{}
	for _, g := range f.Nodes {
		if g.Kept == keptNoSaving {
			g.Kept = ""
		}
		nodes[strings.TrimSpace(g.InstanceType+" "+g.Kept)] += g.Nodes
	}
	return nodes
}

func TestThePlanHasTheNodesThatTheAllocatorNeeds(t *testing.T) {
	h100s := gpus("H100", 8, "")
	a100s := gpus("A100", 8, "")
	described := []string{gpuType("h", 30, h100s), gpuType("a", 10, a100s)}
	unknown := []string{gpuType("h", 30, ""), gpuType("a", 10, "")}
	direct := func(name string) string {
		return strings.Replace(yamlPod(name, "", "ReplicaSet", "", ""), "memory: 1Gi", `memory: 1Gi, nvidia.com/gpu: "1"`, 1)
	}
	for _, c := range []struct {
		rule    string
		types   []string
		objects []string
		want    map[string]int
	}{
		{"a selector chooses the model", described, []string{waitingPods("p", 10, selectedH100)}, map[string]int{"h": 2}},
		{"a plain claim takes the cheapest", described, []string{waitingPods("p", 10, anyGPU)}, map[string]int{"a": 2}},
		{"two classes count a GPU once", described[:1], []string{waitingPods("p", 8, anyGPU), waitingPods("q", 8, classH100)}, map[string]int{"h": 2}},
		{"claims and containers count a GPU once", described[:1], []string{waitingPods("p", 8, classH100), direct("q")}, map[string]int{"h": 2}},
		{"partitions that fit share a GPU", []string{gpuType("m", 5, partitions())},
			[]string{waitingPods("p", 4, ofProfile("1g.10gb")), waitingPods("q", 1, ofProfile("3g.40gb"))}, map[string]int{"m": 1}},
		{"partitions overlap", []string{gpuType("m", 5, partitions())},
			[]string{waitingPods("p", 7, ofProfile("1g.10gb")), waitingPods("q", 2, ofProfile("3g.40gb"))}, map[string]int{"m": 2}},
		{"pods share the memory of GPUs", []string{gpuType("s", 30, gpus("H100", 2, shareable))}, []string{waitingPods("p", 20, tenGi)}, map[string]int{"s": 2}},
		{"a running node shows the devices of its type", unknown,
			[]string{gpuNode("n1", "h", "", h100s), waitingPods("p", 10, selectedH100)}, map[string]int{"h": 2}},
		{"running pods are packed, and keep their type if the others are unknown", unknown,
			[]string{gpuNode("n1", "h", "", h100s), gpuNode("o", "h", "", h100s), gpuNode("q", "h", "", h100s),
				holding("n1", 3, anyGPU), holding("o", 3, anyGPU), holding("q", 2, anyGPU)}, map[string]int{"h": 2}},
		{"running pods move to a cheaper type only with the same model", append([]string{gpuType("half", 16, gpus("H100", 4, ""))}, described...),
			[]string{gpuNode("n1", "h", "", h100s), holding("n1", 3, anyGPU)}, map[string]int{"half": 1}},
		{"full nodes are not merged", unknown,
			[]string{gpuNode("n1", "h", "", h100s), gpuNode("o", "h", "", h100s), holding("n1", 8, anyGPU), holding("o", 8, classH100)}, map[string]int{"h": 2}},
		{"a node stays if the devices of its pods are unknown", unknown,
			[]string{gpuNode("n1", "h", "", ""), holding("n1", 2, selectedH100)}, map[string]int{"h " + keptClaims: 1}},
		{"the free devices of a kept node take pods", described,
			[]string{gpuNode("n1", "h", doNotDisrupt, h100s), holding("n1", 6, anyGPU), waitingPods("p", 2, classH100)}, map[string]int{"h " + keptProtected: 1}},
		{"they take the requests of containers, too", described,
			[]string{gpuNode("n1", "h", doNotDisrupt, h100s), holding("n1", 7, classH100), direct("p")}, map[string]int{"h " + keptProtected: 1}},
		{"they count once for two classes", described[:1],
			[]string{gpuNode("n1", "h", doNotDisrupt, h100s), holding("n1", 6, anyGPU), waitingPods("p", 2, classH100), waitingPods("q", 2, anyGPU)},
			map[string]int{"h " + keptProtected: 1, "h": 1}},
	} {
		t.Run(c.rule, func(t *testing.T) {
			cluster := clusterOf(t, yamlClasses(), join(c.objects...))
			prices := priceFile(t, c.types...)
			p := cluster.plan(t, prices)
			if got := nodesOf(p.Drover); !maps.Equal(got, c.want) || len(p.Unplaced) > 0 {
				t.Errorf("got %v and the unplaced %v, want %v", got, p.Unplaced, c.want)
			}
			wantLines(t, cluster.run("plan", prices, "-o=json"))
		})
	}
}

func TestThePlanSaysWhatItDoesNotKnowAboutDevices(t *testing.T) {
	for _, c := range []struct {
		rule, pool, request string
		want                []string
	}{
		{"unknown devices serve no selector", "", selectedH100,
			[]string{"match their ResourceClaims, which ask for 1 of nvidia.com/gpu; the devices of g are unknown", "0 nodes, as many as now"}},
		{"unknown devices are counted for plain claims", "", anyGPU, []string{"The devices of g are unknown, so the plan only counts them", "1 node instead"}},
		{"known devices do not match", gpus("A100", 8, ""), selectedH100, []string{"has devices that match their ResourceClaims", "not unknown"}},
		{"a selector fails", gpus("A100", 8, ""), brokenCEL, []string{"the allocator fails", "no such key: missing"}},
	} {
		t.Run(c.rule, func(t *testing.T) {
			cluster := clusterOf(t, yamlClasses(), waitingPods("p", 2, c.request))
			prices := priceFile(t, gpuType("g", 30, c.pool))
			wantLines(t, cluster.run("plan", prices), c.want...)
			wantLines(t, cluster.run("plan", prices, "-o=json"), c.want[0])
		})
	}
}

func TestThePlanSavesNothingByDevicesThatItMayNotRead(t *testing.T) {
	for _, kind := range []string{"ResourceClaim", "DeviceClass", "ResourceSlice"} {
		c := clusterOf(t, yamlClasses(), gpuNode("n1", "h", "", gpus("H100", 8, "")), holding("n1", 2, anyGPU))
		c.forbid(kind)
		if p := c.plan(t, priceFile(t, gpuType("h", 30, ""), gpuType("a", 10, ""))); p.Drover.Total.CostPerHour != 30 {
			t.Errorf("without %s: got %v, want one node of type h", kind, nodesOf(p.Drover))
		}
	}
}

func TestThePlanLearnsTheDevicesOfANodePool(t *testing.T) {
	pool := strings.Replace(yamlPool("", ""), "[m5]", "[p5, g5]", 1)
	node := strings.Replace(gpuNode("n1", "p5.48xlarge", "", gpus("H100", 8, "")), "labels: {", "labels: {karpenter.sh/nodepool: p, ", 1)
	p := clusterOf(t, pool, yamlClasses(), node, holding("n1", 8, anyGPU), waitingPods("p", 9, selectedH100)).plan(t)
	if got, want := nodesOf(p.Drover), map[string]int{"p5.48xlarge": 3}; !maps.Equal(got, want) || p.Repacked == nil {
		t.Fatalf("got %v and the unplaced %v, want %v and a cheaper repacking", got, p.Unplaced, want)
	}
	// The small type has the same label for its model, so a plain claim may run there. But no saving evicts it from a full node.
	if got, want := nodesOf(*p.Repacked), map[string]int{"p5.48xlarge": 2, "p5.4xlarge": 1}; !maps.Equal(got, want) {
		t.Errorf("repacked: got %v, want %v", got, want)
	}
}
