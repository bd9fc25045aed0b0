package kubectl

import (
	"maps"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

// taint adds a DeviceTaintRule of v1, which the scheme may lack.
func (c *testCluster) taint(t *testing.T, selector string) *testCluster {
	t.Helper()
	text := yamlObject("resource.k8s.io/v1", "DeviceTaintRule", "name: r", "spec: {deviceSelector: "+selector+", taint: {key: broken, effect: NoSchedule}}")
	rule := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), rule); err != nil {
		t.Fatal(err)
	}
	if err := c.Reader.(client.Client).Create(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestWhyCountsNoTaintedDeviceAsFree(t *testing.T) {
	h100s := gpus("H100", 8, "")
	c := clusterOf(t, yamlClasses(), gpuNode("n1", "h", "", h100s), gpuNode("o", "h", "", h100s), holding("n1", 8, anyGPU),
		waitingPods("p", 1, anyGPU), requestOf(t, "p-0", anyGPU)).taint(t, "{pool: o, device: gpu-3}")
	wantLines(t, c.run("why", "node/n1"), "At the moment, pod shop/n1-")
	wantLines(t, c.run("why", "pod/p-0", "-n=shop"), "has room for 7 such pods")
	c.forbid("DeviceTaintRule")
	wantLines(t, c.run("why", "pod/p-0", "-n=shop"), "has room for 8 such pods", "DeviceTaintRules")
}

func TestThePlanFollowsDeviceTaintRules(t *testing.T) {
	h100s := gpus("H100", 8, "")
	prices := priceFile(t, gpuType("h", 30, h100s))
	kept := join(gpuNode("n1", "h", doNotDisrupt, h100s), holding("n1", 6, anyGPU))
	direct := strings.Replace(yamlPod("p", "", "ReplicaSet", "", ""), "memory: 1Gi", `memory: 1Gi, nvidia.com/gpu: "1"`, 1)
	for _, c := range []struct {
		selector, objects string
		want              map[string]int
	}{
		{"{pool: n1}", join(kept, waitingPods("p", 2, anyGPU)), map[string]int{"h " + keptProtected: 1, "h": 1}},
		{"{pool: n1}", join(kept, direct), map[string]int{"h " + keptProtected: 1, "h": 1}},
		{"{device: gpu-0}", waitingPods("p", 8, anyGPU), map[string]int{"h": 2}},
		{"{driver: gpu.nvidia.com}", waitingPods("p", 8, anyGPU), nil},
		{"{driver: gpu.nvidia.com}", join(gpuNode("n1", "h", "", h100s), holding("n1", 6, anyGPU)), map[string]int{"h " + keptClaims: 1}},
	} {
		p := clusterOf(t, yamlClasses(), c.objects).taint(t, c.selector).plan(t, prices)
		if got := nodesOf(p.Drover); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.selector, got, c.want)
		}
	}
	wantLines(t, clusterOf(t, yamlClasses(), waitingPods("p", 1, anyGPU)).taint(t, "{}").run("plan", prices), "a DeviceTaintRule without a pool")
}
