package simulate

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// This file tests templates that differ from the devices of the next node.

// changingGPUs is a scenario whose offering has the pools first for two hours, and then second. One pod runs in the first hour.
type changingGPUs struct {
	first, second string
	// offering has further fields of the event that changes the pools.
	offering string
	// later is the request of a pod that is created after five hours.
	later string
}

func (c changingGPUs) run(t *testing.T) *Result {
	t.Helper()
	g := gpuCluster{types: []gpuType{{"gpu", 30, eightGPUs, c.first}}, scheduler: schedulerDrover, until: 8 * time.Hour,
		claimants: []claimant{{replicas: 1, requests: selectedH100}, {at: 5 * time.Hour, replicas: 1, requests: c.later}},
		events: "- {at: 0s, offering: gpu, stock: {a/r1: 20, a/r2: 0}}\n- {at: 1h, cluster: c, delete: {name: w0}}\n" +
			"- {at: 2h, offering: gpu, stock: {a/r1: 0, a/r2: 20}, " + c.offering + "}\n"}
	const secondRack = "domain: a/r2, launch: 10s, register: 50s, usable: 2m, devices: ["
	edits := strings.NewReplacer(secondRack+c.first, secondRack+c.second, "{name: gpu, cost:", "{name: gpu, template: v1, cost:")
	return runGPUFile(t, edits.Replace(g.file()))
}

func TestAnOldTemplateDoesNotKeepPodsPending(t *testing.T) {
	for name, c := range map[string]changingGPUs{
		"the first node has lost a GPU": {first: gpuPool("H100", 7, ""), second: gpuPool("H100", 8, ""),
			later: "{name: a, exactly: {deviceClassName: h100, count: 8}}"},
		"a new image has a further attribute": {first: gpuPool("H100", 8, ""), offering: "template: v2",
			second: strings.Replace(gpuPool("H100", 8, ""), "attributes: {", "attributes: {new: {bool: true}, ", 1),
			later:  `{name: a, exactly: {deviceClassName: h100, selectors: [{cel: {expression: '"new" in device.attributes["gpu.nvidia.com"]'}}]}}`},
	} {
		t.Run(name, func(t *testing.T) {
			if r := c.run(t); r.Pending > 0 || r.Launches != 2 {
				t.Errorf("%d pods are pending after %d launches, want none after 2", r.Pending, r.Launches)
			}
		})
	}
}

func TestAWrongDescriptionCostsAFewTrials(t *testing.T) {
	for name, pools := range map[string]string{
		"another model":   gpuPool("A100", 8, ""),
		"tainted devices": gpuPool("H100", 8, "taints: [{key: broken, effect: NoSchedule}]"),
	} {
		t.Run(name, func(t *testing.T) {
			right := gpuPool("H100", 8, "")
			g := gpuCluster{types: []gpuType{{"gpu", 30, eightGPUs, right}}, described: true, scheduler: schedulerDrover, until: 6 * time.Hour,
				claimants: []claimant{{replicas: 4, requests: selectedH100}}}
			r := runGPUFile(t, strings.ReplaceAll(g.file(), "usable: 2m, devices: ["+right, "usable: 2m, devices: ["+pools))
			if r.Pending != 4 || r.Launches > 8 || r.CostTotal > 60 {
				t.Errorf("%d pods are pending after %d launches for %.0f, want 4 after at most 4 in each rack, for two hours of a node", r.Pending, r.Launches, r.CostTotal)
			}
		})
	}
}

func TestASelectorMayReadAPartOfAnIdentifier(t *testing.T) {
	const request = `{name: a, exactly: {deviceClassName: h100, selectors: [{cel: {expression: 'device.attributes["gpu.nvidia.com"].uuid.startsWith("GPU-")'}}]}}`
	pools := strings.Replace(gpuPool("H100", 8, ""), "attributes: {", "attributes: {uuid: {string: GPU-11111111-2222-3333-4444-555555555555}, ", 1)
	gpuCluster{types: []gpuType{{"gpu", 30, eightGPUs, pools}}, claimants: []claimant{{replicas: 20, requests: request}}}.
		eachWay(t, func(t *testing.T, g gpuCluster) {
			if r := g.run(t); r.Pending > 0 || r.Launches != 3 {
				t.Errorf("%d pods are pending after %d launches, want none after 3", r.Pending, r.Launches)
			}
		})
}

func TestNodesAreNotReplacedForTheDevicesThatADescriptionPromises(t *testing.T) {
	right := memoryGPUs("H100", 8)
	g := gpuCluster{types: []gpuType{{"gpu", 30, eightGPUs, right}}, described: true, scheduler: schedulerDrover,
		claimants: []claimant{{replicas: 32, requests: ofMemory("40Gi")}}}
	r := runGPUFile(t, strings.ReplaceAll(g.file(), "usable: 2m, devices: ["+right, "usable: 2m, devices: ["+strings.Replace(right, "80Gi", "79Gi", 1)))
	if r.Pending > 0 || r.Launches != 4 || r.Evictions > 0 {
		t.Errorf("%d pods are pending after %d launches and %d evictions, want none after 4 and none", r.Pending, r.Launches, r.Evictions)
	}
}

// twoSizes are offerings with the same model.
var twoSizes = []gpuType{{"small", 6, `nvidia.com/gpu: "1"`, gpuPool("H100", 1, "")}, {"large", 40, eightGPUs, gpuPool("H100", 8, "")}}

func TestLearningEndsWithTheFirstTypeThatServesAClaim(t *testing.T) {
	r := gpuCluster{types: twoSizes, scheduler: schedulerDrover, claimants: []claimant{{replicas: 1, requests: selectedH100}}}.run(t)
	for _, d := range r.Timeline {
		if text := fmt.Sprint(d); strings.Contains(text, "large") {
			t.Errorf("a second type is tried: %s", text)
		}
	}
	if r.Pending > 0 {
		t.Error("the pod is pending")
	}
}

func TestASmallTypeIsLearnedIfALargeNodeIsMostlyIdle(t *testing.T) {
	gpuCluster{types: twoSizes, until: 6 * time.Hour, events: "- {at: 1h, cluster: c, delete: {name: w0}}\n",
		claimants: []claimant{{replicas: 1, requests: "{name: a, exactly: {deviceClassName: h100, count: 6}}"}, {at: 10 * time.Minute, replicas: 1, requests: selectedH100}},
	}.eachWay(t, func(t *testing.T, g gpuCluster) {
		if r := g.run(t); r.Pending > 0 || r.Nodes != 1 || r.Offerings["small"] != 1 || r.ActionsInLastHalf > 0 {
			t.Errorf("%d pods are pending on %v, with %d late actions; want none on 1 of small", r.Pending, r.Offerings, r.ActionsInLastHalf)
		}
	})
}
