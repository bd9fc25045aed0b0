package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	resourcev1 "k8s.io/api/resource/v1"
)

var deviceGuarantee = property{name: "devices", generate: randomGPUServices, judge: judgeDevices, wastePercent: 2}

// gpuClusters is how many clusters TestNoPodWithClaimsWaitsForEver tries by default.
var gpuClusters = 24

// TestNoPodWithClaimsWaitsForEver checks the guarantee in the clusters of TestNoPodWaitsForEver, with GPUs and claims added. The scheduler's
// plugin DynamicResources judges which nodes take a pod.
func TestNoPodWithClaimsWaitsForEver(t *testing.T) {
	sum := &tally{}
	for _, v := range deviceGuarantee.check(t, gpuClusters) {
		sum = sum.add(v.tally)
	}
	t.Log(sum)
}

func judgeDevices(ctx context.Context, scenario *Scenario) (verdict, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := newReferee(ctx)
	for _, n := range scenario.Nodes {
		r.extraLaunches += 2 * count(len(n.Devices) > 0) // an unknown type takes a launch and the time to settle
	}
	var placeless []finding
	evictions := watch{evicted: func(p *pod) {
		if len(p.claims) > 0 && !r.findsDevices(p) {
			placeless = append(placeless, finding{"3-placeless", fmt.Sprintf("pod %s is evicted from %s, and no node has its devices", p.Name, p.node.Name)})
		}
	}}
	result, err := runWith(ctx, scenario, together(r.watch(), evictions))
	if err != nil {
		return verdict{}, err
	}
	sum, findings := r.sum(scenario, result)
	return verdict{findings: slices.Concat(harmIn(result), findings, placeless), figures: result.Figures, scheduler: schedulerOf(scenario), tally: sum}, nil
}

// findsDevices reports whether another node has the devices for a successor of a pod. It ignores the pod's other rules.
func (r *referee) findsDevices(p *pod) bool {
	if slices.Contains(r.c.drains.released, p) { // its successor runs already
		return true
	}
	r.copyCluster()
	must(r.judge.cache.UpdateSnapshot(r.judge.logger, r.judge.snapshot))
	successor := &pod{Pod: p.revision.template.DeepCopy()}
	successor.UID = "successor-of-" + p.UID
	successor.Labels = nil
	successor.Spec.Affinity = nil
	successor.Spec.TopologySpreadConstraints = nil
	successor.Spec.Volumes = nil
	successor.Spec.Containers[0].Ports = nil
	makeDeviceClaims(r.c.objects, successor)
	defer releaseDeviceClaims(r.c.objects, successor)
	return slices.ContainsFunc(r.c.sortedNodes(), func(n *node) bool { return n != p.node && r.takes(n, successor.Pod) })
}

// randomGPUs adds devices and claims to a random cluster. It draws from its own sequence. Its methods return nothing for nil.
type randomGPUs struct {
	*rand.Rand
	types []gpuType
	// described has the names of the types whose offerings have their devices.
	described []string
	// claims has the fields of each service that ask for devices.
	claims map[string]string
}

func randomGPUServices(seed uint64) string {
	g := &randomGPUs{Rand: rand.New(rand.NewPCG(seed, 7)), claims: map[string]string{}} //nolint:gosec // the clusters have to be reproducible
	listed := func(n int) string { return fmt.Sprintf(`nvidia.com/gpu: "%d"`, n) }
	all := []gpuType{
		{"t4", 0.8, listed(1), gpuPool("T4", 1, "")},
		{"t4x4", 3.9, listed(4), gpuPool("T4", 4, "")},
		{"h100x4", 14, listed(4), gpuPool("H100", 4, "") + ", " + channelPool},
		{"mixed", 9, listed(4), gpuPool("H100", 2, "") + ", " + gpuPool("T4", 2, "")},
		{"mig", 4, `nvidia.com/mig: "1"`, partitionedGPU()},
		{"shared", 8, listed(2), memoryGPUs("H100", 2)},
	}
	learns := seed%4 >= 2
	for _, i := range g.Perm(len(all))[:2+g.IntN(3)] {
		g.types = append(g.types, all[i])
		if !learns || g.IntN(3) == 0 {
			g.described = append(g.described, all[i].name)
		}
	}
	return servicesWith(seed, g)
}

func (g *randomGPUs) offerings(domains string) (text string) {
	if g == nil {
		return ""
	}
	for _, t := range g.types {
		described := slices.Contains(g.described, t.name)
		text += fmt.Sprintf("- {name: %s, cost: %v, allocatable: {cpu: '16', memory: 64Gi, pods: '58', %s}, labels: {capacity-type: on-demand}, "+
			"domains: %s, devices: [%s]}\n", t.name, t.cost, only(!described, t.listed), domains, only(described, t.pools))
	}
	return text
}

func (g *randomGPUs) nodes() (text string) {
	if g == nil {
		return ""
	}
	for _, t := range g.types {
		text += fmt.Sprintf("- {offering: %s, launch: 30s, register: 20s, usable: %s, devices: [%s]}\n", t.name, pick(g.Rand, "0s", "10s", "45s"),
			only(!slices.Contains(g.described, t.name), t.pools))
	}
	return text
}

func (g *randomGPUs) objects(services []service) string {
	if g == nil {
		return ""
	}
	text := strings.TrimPrefix(gpuClasses, "\n")
	for _, s := range services {
		requests := pick(g.Rand, anyGPU, anyGPU, selectedH100, ofClass("h100"), ofClass("mig-1g"), ofClass("mig-3g"), ofMemory("10Gi"), ofMemory("50Gi"),
			`{name: a, exactly: {deviceClassName: gpu.nvidia.com, count: 3}}`,
			`{name: a, exactly: {deviceClassName: h100, count: 2}}, {name: b, exactly: {deviceClassName: channel}}`,
			`{name: a, firstAvailable: [{name: small, deviceClassName: mig-3g}, {name: whole, deviceClassName: gpu.nvidia.com}]}`)
		switch n := g.IntN(10); {
		case n < 5:
			text += fmt.Sprintf("  - {apiVersion: %s, kind: ResourceClaimTemplate, metadata: {name: %s, namespace: %s}, "+
				"spec: {spec: {devices: {requests: [%s]}}}}\n", resourcev1.SchemeGroupVersion, s.name, s.namespace, requests)
			g.claims[s.name] = fmt.Sprintf("resourceClaims: [{name: d, resourceClaimTemplateName: %s}]", s.name)
		case n < 6:
			g.claims[s.name] = "initContainers: [{name: i, resources: {limits: {nvidia.com/gpu: '1'}}}]"
		}
	}
	return text
}

func (g *randomGPUs) claimsOf(s service) string {
	if g == nil {
		return ""
	}
	return g.claims[s.name]
}
