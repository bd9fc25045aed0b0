package simulate

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// taintRule returns an event that creates or changes the rule for a selector.
func taintRule(at, selector, effect string) string {
	return fmt.Sprintf("- {at: %s, cluster: c, apply: {apiVersion: resource.k8s.io/v1beta2, kind: DeviceTaintRule, metadata: {name: r%x}, "+
		"spec: {deviceSelector: {%[2]s}, taint: {key: broken, effect: %s}}}}\n", at, selector, effect)
}

// fourGPUs is one pool with gpu-0 to gpu-3.
func fourGPUs() string {
	var all []string
	for i := range 4 {
		all = append(all, fmt.Sprintf("{name: gpu-%d, attributes: {type: {string: gpu}, productName: {string: H100}}}", i))
	}
	return "{driver: gpu.nvidia.com, devices: [" + strings.Join(all, ", ") + "]}"
}

// launchedPools returns a selector for the first pool of each machine.
func launchedPools(r *Result) (selectors []string) {
	for _, d := range r.Timeline {
		if machine, launched := strings.CutSuffix(d.What, ": Requested"); launched {
			selectors = append(selectors, "pool: "+machine+"-0000")
		}
	}
	return selectors
}

func TestPlansFollowDeviceTaintRules(t *testing.T) {
	const (
		tolerant = `{name: a, exactly: {deviceClassName: gpu.nvidia.com, tolerations: [{key: broken, operator: Exists}]}}`
		direct   = `- {at: 20m, cluster: c, create: {name: direct, template: {spec: {containers: [{name: c, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}` + "\n"
		later    = 20 * time.Minute
	)
	pods := func(at time.Duration, n int) claimant { return claimant{at: at, replicas: n, requests: anyGPU} }
	ofNode := taintRule("10m", "FIRST", "NoSchedule")
	ofDriver := taintRule("10m", "driver: gpu.nvidia.com", "NoSchedule")
	for _, c := range []struct {
		name, events             string
		claimants                []claimant
		launches, nodes, pending int
	}{
		{"running pods keep their node", ofNode, []claimant{pods(0, 3)}, 1, 1, 0},
		{"a further pod gets a new one", ofNode, []claimant{pods(0, 3), pods(later, 2)}, 2, 2, 0},
		{"so does a container's request", ofNode + strings.Replace(direct, "direct,", "direct, replicas: 2,", 1), []claimant{pods(0, 3)}, 2, 2, 0},
		{"a toleration needs no node", ofNode, []claimant{pods(0, 3), {at: later, replicas: 1, requests: tolerant}}, 1, 1, 0},
		{"nor does a rule that has lost its effect", ofNode + taintRule("15m", "FIRST", "None"), []claimant{pods(0, 3), pods(later, 1)}, 1, 1, 0},
		{"the type keeps its devices", ofNode + taintRule("10m", "SECOND", "NoSchedule"), []claimant{pods(0, 5), pods(later, 8)}, 4, 4, 0},
		{"no pod is moved to a tainted device", ofNode + taintRule("10m", "SECOND", "NoSchedule") + "- {at: 20m, cluster: c, delete: {name: w0}}\n" +
			"- {at: 15m, offering: gpu, stock: {a/r1: 0, a/r2: 0}}\n", []claimant{pods(0, 2), pods(time.Minute, 2), pods(5*time.Minute, 2)}, 2, 2, 0},
		{"a tainted driver gets no node", ofDriver, []claimant{pods(later, 2)}, 0, 0, 2},
		{"nor one to learn from", ofDriver, []claimant{{at: later, replicas: 2, requests: selectedH100}}, 0, 0, 2},
		{"nor a further one", ofDriver + direct, []claimant{pods(0, 3), pods(later, 2)}, 1, 1, 3},
		{"except for a toleration", ofDriver, []claimant{{at: later, replicas: 5, requests: tolerant}}, 2, 2, 0},
		{"or after the rule", ofDriver + taintRule("30m", "driver: gpu.nvidia.com", "None"), []claimant{pods(later, 2)}, 1, 1, 0},
		{"each node lacks a tainted name", taintRule("0s", "device: gpu-0", "NoSchedule"), []claimant{pods(0, 3), pods(later, 4)}, 3, 3, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			gpuCluster{types: []gpuType{{"gpu", 30, `nvidia.com/gpu: "4"`, fourGPUs()}}, claimants: c.claimants}.eachWay(t, func(t *testing.T, g gpuCluster) {
				untainted := g.run(t)
				pools := append(launchedPools(untainted), "")
				g.events = strings.NewReplacer("FIRST", pools[0], "SECOND", pools[1]).Replace(c.events)
				r := g.run(t)
				if r.Launches != c.launches || r.Nodes != c.nodes || r.Pending != c.pending || r.Evictions > 0 {
					t.Errorf("%d launches, %d nodes, %d pending pods and %d evictions, want %d, %d, %d and none", r.Launches, r.Nodes, r.Pending, r.Evictions,
						c.launches, c.nodes, c.pending)
				}
				if c.pending > 0 {
					wantReason(t, r, "a DeviceTaintRule without a pool")
				}
			})
		})
	}
}

func TestAPodDoesNotWaitForATaintedDevice(t *testing.T) {
	gpuCluster{types: []gpuType{{"gpu", 30, `nvidia.com/gpu: "4"`, fourGPUs()}},
		claimants: []claimant{{replicas: 3, requests: anyGPU}, {at: 20 * time.Minute, replicas: 1, requests: anyGPU}},
	}.eachWay(t, func(t *testing.T, g gpuCluster) {
		untainted := g.run(t)
		g.events = taintRule("10m", launchedPools(untainted)[0]+", device: gpu-3", "NoSchedule")
		r := g.run(t)
		longest, _ := time.ParseDuration(r.TimeToBound.Max)
		launch, _ := time.ParseDuration(untainted.TimeToBound.Max)
		if r.Launches != 2 || r.Pending > 0 || longest >= launch+10*time.Second {
			t.Errorf("%d launches and %d pending pods, and one has waited for %s; want 2, none, and the %s of a launch", r.Launches, r.Pending, longest, launch)
		}
	})
}

func TestARuleForADeviceOfEachNodeCausesFewLaunches(t *testing.T) {
	const allFour = `{name: a, exactly: {deviceClassName: gpu.nvidia.com, count: 4}}`
	for _, c := range []struct {
		name, description, requests string
		pods, pending, launches     int
	}{
		{"described", fourGPUs(), allFour, 1, 1, 0},
		{"learned", "", allFour, 1, 1, 1},
		{"described by other names", strings.ReplaceAll(fourGPUs(), "gpu-", "card-"), allFour, 1, 1, 8},
		{"the nodes are not replaced then", strings.ReplaceAll(fourGPUs(), "gpu-", "card-"), anyGPU, 4, 0, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gpuCluster{types: []gpuType{{"gpu", 30, `nvidia.com/gpu: "4"`, fourGPUs()}}, scheduler: schedulerDrover, until: 6 * time.Hour,
				claimants: []claimant{{at: time.Minute, replicas: c.pods, requests: c.requests}}, events: taintRule("0s", "device: gpu-0", "NoSchedule")}
			r := runGPUFile(t, strings.Replace(g.file(), "devices: []", "devices: ["+c.description+"]", 1))
			if r.Pending != c.pending || r.Launches > c.launches || r.Evictions > 0 {
				t.Errorf("%d pending pods after %d launches and %d evictions, want %d after at most %d and none", r.Pending, r.Launches, r.Evictions, c.pending, c.launches)
			}
		})
	}
}
