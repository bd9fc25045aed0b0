package simulate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// gpuClasses are the DeviceClasses of NVIDIA's driver, and some that a user has added.
const gpuClasses = `
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu.nvidia.com}, spec: {extendedResourceName: nvidia.com/gpu,
     selectors: [{cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "gpu"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: mig.nvidia.com}, spec: {
     selectors: [&mig {cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "mig"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: h100}, spec: {selectors: [
     {cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "gpu"'}}, ` + isH100 + `]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: mig-1g}, spec: {selectors: [*mig, ` + is1g + `]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: mig-3g}, spec: {selectors: [*mig,
     {cel: {expression: 'device.attributes["gpu.nvidia.com"].profile == "3g.40gb"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: channel}, spec: {
     selectors: [{cel: {expression: 'device.driver == "compute-domain.nvidia.com"'}}]}}
`

const (
	isH100 = `{cel: {expression: 'device.attributes["gpu.nvidia.com"].productName == "H100"'}}`
	is1g   = `{cel: {expression: 'device.attributes["gpu.nvidia.com"].profile == "1g.10gb"'}}`

	anyGPU       = `{name: a, exactly: {deviceClassName: gpu.nvidia.com}}`
	selectedH100 = `{name: a, exactly: {deviceClassName: gpu.nvidia.com, selectors: [` + isH100 + `]}}`
	gpusAndLink  = `{name: a, exactly: {deviceClassName: gpu.nvidia.com, count: 8}}, {name: b, exactly: {deviceClassName: channel}}`

	channelPool = `{driver: compute-domain.nvidia.com, devices: [{name: channel-0}]}`
	migPool     = `{driver: gpu.nvidia.com, sharedCounters: [{name: gpu, counters: {slices: {value: "7"}}}], devices: [%s]}`
	eightGPUs   = `nvidia.com/gpu: "8"`
	classPrefix = "deviceclass.resource.kubernetes.io/"
)

// gpuPool returns GPUs of one model. fields are further fields of each.
func gpuPool(model string, count int, fields string) string {
	return fmt.Sprintf(`{driver: gpu.nvidia.com, count: %d, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: %s}}, %s}]}`,
		count, model, fields)
}

// partitionedGPU returns a GPU with seven small and two large partitions, which overlap.
func partitionedGPU() string {
	var all []string
	for i := range 9 {
		profile := "1g.10gb"
		slices := 1
		if i >= 7 {
			profile = "3g.40gb"
			slices = 3
		}
		all = append(all, fmt.Sprintf(`{name: p%d, attributes: {type: {string: mig}, profile: {string: %s}}, `+
			`consumesCounters: [{counterSet: gpu, counters: {slices: {value: "%d"}}}]}`, i, profile, slices))
	}
	return fmt.Sprintf(migPool, strings.Join(all, ", "))
}

func memoryGPUs(model string, count int) string {
	return gpuPool(model, count, "allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}")
}

func ofClass(class string) string { return "{name: a, exactly: {deviceClassName: " + class + "}}" }

func ofMemory(amount string) string {
	return "{name: a, exactly: {deviceClassName: gpu.nvidia.com, capacity: {requests: {memory: " + amount + "}}}}"
}

// claimant is a Deployment whose pods have one claim.
type claimant struct {
	at       time.Duration
	replicas int
	requests string
	// shared: all pods have the same claim. spec has further fields of the pods.
	shared bool
	spec   string
}

// gpuType is an offering.
type gpuType struct {
	name string
	cost float64
	// listed are entries of allocatable, and pools the devices of its nodes.
	listed, pools string
}

// gpuCluster is a scenario with devices.
type gpuCluster struct {
	types     []gpuType
	claimants []claimant
	// described: the offerings have the pools. Otherwise only their nodes do.
	described bool
	scheduler string
	// nodes has further fields of each entry of Scenario.Nodes, and events has further events.
	nodes, events string
	until         time.Duration
}

func (g gpuCluster) file() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("until: %s\nofferings:", max(g.until, 3*time.Hour))
	line(`- {name: cpu, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 99}]}`)
	for _, t := range g.types {
		line(`- {name: %s, cost: %v, domains: [{name: a/r1, stock: 20}, {name: a/r2, stock: 20}], devices: [%s],`, t.name, t.cost, only(g.described, t.pools))
		line(`   allocatable: {cpu: "96", memory: 900Gi, %s}}`, t.listed)
	}
	line("nodes:")
	for _, t := range g.types {
		for _, rack := range []string{"r1", "r2"} {
			line(`- {offering: %s, domain: a/%s, launch: 10s, register: 50s, usable: 2m, devices: [%s], %s}`, t.name, rack, t.pools,
				strings.ReplaceAll(g.nodes, "RACK", rack))
		}
	}
	line("clusters:\n- id: c\n  scheduler: %s\n  pods: {start: 10s, stop: 10s}\n  objects:%s", g.scheduler, gpuClasses)
	for i, c := range g.claimants {
		if c.shared {
			line(`  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: w%d}, spec: {devices: {requests: [%s]}}}`, i, c.requests)
		} else {
			line(`  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: w%d}, spec: {spec: {devices: {requests: [%s]}}}}`, i, c.requests)
		}
	}
	line("events:")
	for i, c := range g.claimants {
		line(`- {at: %s, cluster: c, create: {name: w%d, replicas: %d, template: {metadata: {labels: {app: w%[2]d}}, spec: {`, c.at, i, c.replicas)
		line(`   resourceClaims: [{name: d, resourceClaim%sName: w%d}], %s`, only(!c.shared, "Template"), i, c.spec)
		line(`   containers: [{name: c, resources: {requests: {cpu: "1"}, claims: [{name: d}]}}]}}}}`)
	}
	return b.String() + g.events
}

func only(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func (g gpuCluster) run(t *testing.T) *Result {
	t.Helper()
	return runGPUFile(t, g.file())
}

func runGPUFile(t *testing.T, file string) *Result {
	t.Helper()
	result, err := Run(t.Context(), parse(t, file))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			var text strings.Builder
			result.Print(&text)
			for _, d := range result.Timeline[:min(len(result.Timeline), 60)] {
				fmt.Fprintln(&text, d)
			}
			t.Log(text.String())
		}
	})
	return result
}

// eachWay runs a test with both schedulers, and with devices that the offerings describe or that have to be learned.
func (g gpuCluster) eachWay(t *testing.T, test func(*testing.T, gpuCluster)) {
	for _, g.scheduler = range []string{schedulerDrover, schedulerStock} {
		for _, g.described = range []bool{true, false} {
			t.Run(g.scheduler+only(g.described, "/described")+only(!g.described, "/learned"), func(t *testing.T) { test(t, g) })
		}
	}
}

func TestClaimsGetTheirNodes(t *testing.T) {
	const inOneClique = "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
		"[{topologyKey: nvidia.com/gpu.clique, labelSelector: {matchLabels: {app: w0}}}]}},"
	h100s := gpuPool("H100", 8, "")
	linked := eightGPUs + ", " + classPrefix + `channel: "1"`
	for _, c := range []struct {
		name, listed, pools string
		claimants           []claimant
		nodes               int
		// surplus is how many more are launched while the offering's count of devices is all that is known.
		surplus int
	}{
		{"plain", eightGPUs, h100s, []claimant{{replicas: 10, requests: anyGPU}}, 2, 0},
		{"shared", eightGPUs, h100s, []claimant{{replicas: 3, requests: anyGPU, shared: true}}, 1, 0},
		{"cel", eightGPUs, h100s, []claimant{{replicas: 10, requests: selectedH100}}, 2, 0},
		{"cel-warm", eightGPUs, h100s, []claimant{{replicas: 10, requests: anyGPU}, {at: 10 * time.Minute, replicas: 10, requests: selectedH100}}, 3, 0},
		{"overlap", eightGPUs + ", " + classPrefix + `h100: "8"`, h100s, []claimant{{replicas: 8, requests: anyGPU}, {replicas: 8, requests: ofClass("h100")}}, 2, 0},
		{"a class that is not listed", eightGPUs, h100s, []claimant{{replicas: 10, requests: ofClass("h100")}}, 2, 0},
		{"channel", linked, h100s + ", " + channelPool, []claimant{{replicas: 2, requests: gpusAndLink}}, 2, 0},
		{"clique", linked, h100s + ", " + channelPool, []claimant{{replicas: 2, requests: gpusAndLink, spec: inOneClique}}, 2, 0},
		{"a clique with a class that is not listed", eightGPUs, h100s + ", " + channelPool, []claimant{{replicas: 4, requests: gpusAndLink, spec: inOneClique}}, 4, 0},
		{"mig", classPrefix + `mig.nvidia.com: "9"`, partitionedGPU(),
			[]claimant{{replicas: 2, requests: `{name: a, exactly: {deviceClassName: mig.nvidia.com, selectors: [` + is1g + `]}}`}}, 1, 0},
		{"partitions", classPrefix + `mig-1g: "7", ` + classPrefix + `mig-3g: "2"`, partitionedGPU(),
			[]claimant{{replicas: 7, requests: ofClass("mig-1g")}, {replicas: 2, requests: ofClass("mig-3g")}}, 2, 0},
		{"memory", eightGPUs, memoryGPUs("H100", 8), []claimant{{replicas: 2, requests: ofMemory("10Gi")}}, 1, 0},
		{"memory of several sizes", eightGPUs, memoryGPUs("H100", 8), []claimant{{replicas: 32, requests: ofMemory("10Gi")}, {replicas: 8, requests: ofMemory("40Gi")}}, 1, 0},
		// Together they need 92% of one node's memory, but no GPU holds both sizes.
		{"memory that does not add up", eightGPUs, memoryGPUs("H100", 8), []claimant{{replicas: 7, requests: ofMemory("50Gi")}, {replicas: 6, requests: ofMemory("40Gi")}}, 2, 0},
		{"shares", eightGPUs, gpuPool("H100", 8, `allowMultipleAllocations: true, capacity: {shares: {value: "4", requestPolicy: {default: "1", validRange: {min: "1"}}}}`),
			[]claimant{{replicas: 32, requests: anyGPU}}, 1, 3},
		{"tainted", eightGPUs, gpuPool("H100", 7, "") + ", " + gpuPool("H100", 1, "taints: [{key: broken, effect: NoSchedule}]"),
			[]claimant{{replicas: 8, requests: anyGPU}}, 2, 0},
		{"all devices", eightGPUs, h100s, []claimant{{replicas: 2, requests: "{name: a, exactly: {deviceClassName: h100, allocationMode: All}}"}}, 2, 0},
		{"the second alternative", eightGPUs, h100s,
			[]claimant{{replicas: 10, requests: "{name: a, firstAvailable: [{name: small, deviceClassName: mig-1g}, {name: whole, deviceClassName: h100}]}"}}, 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cluster := gpuCluster{types: []gpuType{{"gpu", 30, c.listed, c.pools}}, claimants: c.claimants, nodes: "labels: {nvidia.com/gpu.clique: c-RACK}"}
			cluster.eachWay(t, func(t *testing.T, g gpuCluster) {
				r := g.run(t)
				launches := c.nodes
				nodes := c.nodes
				if !g.described {
					launches += c.surplus
					nodes = max(nodes, min(launches, 2)) // the service keeps a second node
				}
				if r.Pending > 0 || r.Nodes != nodes || r.Launches != launches || r.ActionsInLastHalf > 0 {
					t.Errorf("%d pods are pending on %d nodes after %d launches, want none on %d after %d", r.Pending, r.Nodes, r.Launches, nodes, launches)
				}
				if r.Evictions > 0 && launches == c.nodes {
					t.Errorf("%d pods were evicted, although no node can go", r.Evictions)
				}
			})
		})
	}
}

// threeModels are offerings of which only the dearest has an H100.
var threeModels = []gpuType{{"t4", 4, eightGPUs, gpuPool("T4", 8, "")}, {"a100", 20, eightGPUs, gpuPool("A100", 8, "")}, {"h100", 30, eightGPUs, gpuPool("H100", 8, "")}}

func TestEachUnknownTypeIsLearnedOnceAndSurvivesARestart(t *testing.T) {
	gpuCluster{types: threeModels, until: 4 * time.Hour,
		claimants: []claimant{{replicas: 20, requests: selectedH100}, {at: 3 * time.Hour, replicas: 20, requests: ofClass("h100")}},
		events:    "- {at: 1h, cluster: c, delete: {name: w0}}\n- {at: 150m, restart: autoscaler}\n",
	}.eachWay(t, func(t *testing.T, g gpuCluster) {
		r := g.run(t)
		launches := 6
		if !g.described {
			launches += 2
		}
		if r.Pending > 0 || r.Nodes != 3 || r.Offerings["h100"] != 3 || r.Launches != launches {
			t.Errorf("%d pods are pending on %v after %d launches, want none on 3 of h100 after %d", r.Pending, r.Offerings, r.Launches, launches)
		}
	})
}

func TestClaimsThatNothingServesDelayNoOthersAndCostOneNodeOfEachType(t *testing.T) {
	for _, c := range []struct{ name, selector, reason string }{
		{"no match", `device.attributes["gpu.nvidia.com"].productName == "B200"`, "has devices that match"},
		{"an error", `device.attributes["gpu.nvidia.com"].missing == 1`, "no such key: missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			hopeless := "{name: a, exactly: {deviceClassName: gpu.nvidia.com, selectors: [{cel: {expression: '" + c.selector + "'}}]}}"
			gpuCluster{types: threeModels, until: 12 * time.Hour, claimants: []claimant{{replicas: 30, requests: hopeless}, {replicas: 9, requests: anyGPU}}}.
				eachWay(t, func(t *testing.T, g gpuCluster) {
					r := g.run(t)
					launches := 2
					if !g.described {
						launches += 2
					}
					if r.Pending != 30 || r.Nodes != 2 || r.Offerings["t4"] != 2 || r.Launches != launches {
						t.Errorf("%d pods are pending on %v after %d launches, want 30 on 2 of t4 after %d", r.Pending, r.Offerings, r.Launches, launches)
					}
					if waited, _ := time.ParseDuration(r.TimeToBound.Max); waited > 4*time.Minute {
						t.Errorf("the other pods have waited for %s, more than one launch", waited)
					}
					wantReason(t, r, c.reason)
				})
		})
	}
}

func TestAnOfferingWithoutADriverIsTriedOnceADay(t *testing.T) {
	r := gpuCluster{types: []gpuType{{"gpu", 30, `nvidia.com/vgpu: "8"`, ""}}, scheduler: schedulerDrover, until: 36 * time.Hour,
		claimants: []claimant{{replicas: 10, requests: selectedH100}}}.run(t)
	if r.Launches != 2 || r.Nodes != 0 || r.CostTotal > 30 {
		t.Errorf("%d launches have cost %.0f and left %d nodes, want 2 that cost at most half an hour each", r.Launches, r.CostTotal, r.Nodes)
	}
	wantReason(t, r, "no driver has published such devices for a node of gpu")
}

// wantReason checks that pods are pending, and that each reason contains a text.
func wantReason(t *testing.T, r *Result, text string) {
	t.Helper()
	if len(r.PendingReasons) == 0 {
		t.Errorf("no pod is pending, want some with %q", text)
	}
	for reason := range r.PendingReasons {
		if !strings.Contains(reason, text) {
			t.Errorf("the reason is %q, want one with %q", reason, text)
		}
	}
}

func TestTheReasonNamesTheTaintOfAnOfferingWithTheDevices(t *testing.T) {
	g := gpuCluster{types: threeModels, described: true, scheduler: schedulerDrover, claimants: []claimant{{replicas: 1, requests: selectedH100}}}
	r := runGPUFile(t, strings.Replace(g.file(), "{name: h100, cost:", "{name: h100, taints: [{key: gpu, effect: NoSchedule}], cost:", 1))
	wantReason(t, r, "h100 has such devices, but the pods do not tolerate its taint gpu:NoSchedule")
}

func TestASelectorThatFailsOnAFreeDeviceEndsTheAttemptOfTheScheduler(t *testing.T) {
	const request = `{name: a, exactly: {deviceClassName: gpu.nvidia.com, selectors: [{cel: {expression: 'device.attributes["gpu.nvidia.com"].new'}}]}}`
	newer := gpuType{"new", 30, eightGPUs, strings.Replace(gpuPool("H100", 8, ""), "attributes: {", "attributes: {new: {bool: true}, ", 1)}
	r := gpuCluster{types: []gpuType{threeModels[0], newer}, described: true, scheduler: schedulerDrover,
		claimants: []claimant{{replicas: 1, requests: anyGPU}, {at: time.Hour, replicas: 1, requests: request}}}.run(t)
	if r.Launches != 1 {
		t.Errorf("%d launches, want none for the second pod", r.Launches)
	}
	wantReason(t, r, "no such key: new")
}

func TestPodsWithClaimsAreConsolidatedWhereDevicesAreFree(t *testing.T) {
	gpuCluster{types: threeModels[2:], until: 6 * time.Hour,
		claimants: []claimant{{replicas: 8, requests: selectedH100}, {at: 10 * time.Minute, replicas: 8, requests: anyGPU}},
		events:    "- {at: 20m, cluster: c, scale: {name: w0, replicas: 4}}\n- {at: 20m, cluster: c, scale: {name: w1, replicas: 4}}\n",
	}.eachWay(t, func(t *testing.T, g gpuCluster) {
		if r := g.run(t); r.Pending > 0 || r.Nodes != 1 || r.Launches != 2 || r.Evictions != 4 {
			t.Errorf("%d pods are pending on %d nodes after %d launches and %d evictions, want none on 1 after 2 and 4", r.Pending, r.Nodes, r.Launches, r.Evictions)
		}
	})
}

func TestAnInvalidDeviceIsAnErrorThatNamesItsField(t *testing.T) {
	for _, c := range []struct{ pools, want string }{
		{`{driver: "", devices: [{name: a}]}`, `devices[0].driver: Invalid value: ""`},
		{`{driver: d}`, `devices[0].devices: Required value`},
		{`{driver: d, count: -1, devices: [{name: a}]}`, `devices[0].count: Invalid value: -1`},
		{`{driver: d, count: 9000, devices: [{name: a}]}`, `devices: Too many: 9000`},
		{`{driver: d, devices: [{name: a}, {name: a}]}`, `devices[0].devices[1].name: Duplicate value: "a"`},
		{`{driver: d, devices: [{name: a, attributes: {model: {}}}]}`, `devices[0].devices[0].attributes[model]: Invalid value`},
		{`{driver: d, devices: [{name: a, attributes: {driver: {version: "550.54"}}}]}`, `attributes[driver].version: Invalid value: "550.54"`},
		{`{driver: d, devices: [{name: a, consumesCounters: [{counterSet: gpu}]}]}`, `consumesCounters[0].counterSet: Not found: "gpu"`},
	} {
		_, err := Parse([]byte(gpuCluster{types: []gpuType{{"gpu", 1, "", c.pools}}, described: true, scheduler: schedulerDrover}.file()))
		if err == nil || slices.ContainsFunc([]string{"offerings[1].devices", "nodes[0].devices", c.want}, func(part string) bool { return !strings.Contains(err.Error(), part) }) {
			t.Errorf("%s: got %v, want %q for the offering and its nodes", c.pools, err, c.want)
		}
	}
}
