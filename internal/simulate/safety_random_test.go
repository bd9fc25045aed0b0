package simulate

import (
	"fmt"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Random clusters change and fail in their first faultyMinutes, and then have time to recover.
const faultyMinutes, recoveryMinutes = 90, 130

// randomFaultyCluster returns the scenario file of a cluster whose workloads have the rules of popular charts, on a bad day.
func randomFaultyCluster(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 2))} //nolint:gosec // the clusters have to be reproducible
	g.zones = []string{"a", "b", "c"}[:pick(g.Rand, 2, 3, 3)]
	g.line("seed: %d\nuntil: %dm", seed, faultyMinutes+recoveryMinutes)
	g.line("policy: {%s}", join("%s", g.maybe(50, "replacement: {expireAfter: %dm}", pick(g.Rand, 60, 80, 120)), g.maybe(50, "evictionPrice: 0.001")))
	var domains []string
	for _, zone := range g.zones {
		domains = append(domains, fmt.Sprintf("{name: %s, stock: 200}", zone))
	}
	g.line("offerings:")
	for _, cores := range []int{4, 8, 16} {
		g.line("- {name: m%d, template: old, cost: %.3f, allocatable: {cpu: '%[1]d', memory: %[3]dGi}, domains: %s}", cores,
			float64(cores)*(0.045+g.Float64()/100), 4*cores, join("[%s]", domains...))
	}
	g.line("nodes: [{offering: '', launch: %ds, register: %ds%s}]", 10+g.IntN(30), 20+g.IntN(60),
		g.maybe(30, ", usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]"))
	staticNodes, filler := randomStaticNodes(seed, g.zones)
	g.line("clusters:\n- {id: c, %sscheduler: %s, pods: {start: %s, stop: %s}, objects: [%s]}", staticNodes, []string{schedulerStock, schedulerDrover}[seed%2],
		pick(g.Rand, "5s", "30s", "2m", "4m"), pick(g.Rand, "2s", "30s", "90s"),
		fmt.Sprintf("{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer%s}",
			g.maybe(30, ", parameters: {topologyKey: %s}", hostKey)))
	g.line("events:")
	var changes []int
	for i := range 3 + g.IntN(4) {
		changes = append(changes, randomWorkload(g, i)...)
	}
	if g.chance(40) {
		changes = append(changes, 15+g.IntN(45))
		for _, cores := range []int{4, 8, 16} {
			g.line("- {at: %dm, offering: m%d, template: new}", changes[len(changes)-1], cores)
		}
	}
	if g.chance(50) {
		g.line("- {at: %dm, offering: m%d, cost: 0.12}", 20+g.IntN(60), pick(g.Rand, 4, 8))
	}
	if g.chance(25) {
		g.line("- {at: %dm, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {%s}}}}}",
			20+g.IntN(60), containersOf(100))
	}
	for range 1 + g.IntN(4) {
		// Half of the faults hit while machines are launched or drained.
		randomFault(g, pick(g.Rand, g.IntN(60*60), 60*pick(g.Rand, changes...)+g.IntN(90)))
	}
	return g.String() + zonalService(seed) + filler + idleLocalVolumes(seed)
}

func containersOf(millicores int) string {
	return fmt.Sprintf("containers: [{name: c, resources: {requests: {cpu: %dm, memory: %dMi}}}]", millicores, 2*millicores)
}

// randomWorkload writes the events of a workload, and returns their minutes.
func randomWorkload(g *generator, index int) (minutes []int) {
	name := fmt.Sprint("w", index)
	selector := fmt.Sprintf("{matchLabels: {app: %s}}", name)
	kind := pick(g.Rand, kindDeployment, kindDeployment, kindDeployment, kindStatefulSet, kindJob)
	most := 14
	rules := chartRules(g, selector)
	if index > 0 && g.chance(12) {
		most = 3
		rules = fmt.Sprintf("affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: %s, labelSelector: {matchLabels: {app: w%d}}}]}}",
			pick(g.Rand, hostKey, hostKey, corev1.LabelTopologyZone), g.IntN(index))
	}
	var more string
	protectedPercent := 10
	switch kind {
	case kindJob:
		protectedPercent = 50
		rules = ""
		more = fmt.Sprintf("duration: %dm", 10+g.IntN(80))
	case kindStatefulSet:
		most = 5
		more = join("%s", g.maybe(50, "podManagementPolicy: Parallel"), g.maybe(80, "volumeClaimTemplates: [{metadata: {name: data}, spec: %s}]", claimSpec))
	default:
		more = g.maybe(10, "strategy: Recreate")
	}
	minutes = []int{g.IntN(15)}
	g.line("- {at: %dm, cluster: c, create: {name: %s, kind: %s, replicas: %d, %stemplate: {metadata: {labels: {app: %[2]s}%[6]s}, spec: {%s}}}}",
		minutes[0], name, kind, 1+g.IntN(most), join("%s, ", more), g.maybe(protectedPercent, ", annotations: {karpenter.sh/do-not-disrupt: 'true'}"),
		join("%s", containersOf(pick(g.Rand, 250, 500, 1000, 2000, 3000)), rules))
	if kind == kindJob {
		return minutes
	}
	if g.chance(35) {
		g.line("- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s}, spec: {selector: %s, %s}}}",
			name, selector, pick(g.Rand, "maxUnavailable: 1", "maxUnavailable: 1", "maxUnavailable: 50%", "minAvailable: 1", "maxUnavailable: 0"))
	}
	for range g.IntN(3) {
		minutes = append(minutes, 15+g.IntN(50))
		scale := fmt.Sprintf("scale: {name: %s, replicas: %d}", name, 1+g.IntN(most))
		g.line("- {at: %dm, cluster: c, %s}", minutes[len(minutes)-1], pick(g.Rand, scale, scale, "rollout: {name: "+name+"}"))
	}
	return minutes
}

func chartRules(g *generator, selector string) string {
	spread := func(key string) string {
		return fmt.Sprintf("{topologyKey: %s, maxSkew: %d, whenUnsatisfiable: %s, labelSelector: %s}", key, pick(g.Rand, 1, 1, 1, 2),
			pick(g.Rand, corev1.ScheduleAnyway, corev1.DoNotSchedule), selector)
	}
	const spreads, antiAffinity = "topologySpreadConstraints: [%s]", "affinity: {podAntiAffinity: {%sDuringSchedulingIgnoredDuringExecution: [%s]}}"
	term := func(key string) string { return fmt.Sprintf("{topologyKey: %s, labelSelector: %s}", key, selector) }
	return pick(g.Rand, "", "", "",
		join(spreads, spread(corev1.LabelTopologyZone)),
		join(spreads, spread(corev1.LabelTopologyZone)),
		join(spreads, spread(hostKey)),
		join(spreads, spread(corev1.LabelTopologyZone), spread(hostKey)),
		fmt.Sprintf(antiAffinity, "required", term(hostKey)),
		fmt.Sprintf(antiAffinity, "preferred", "{weight: 100, podAffinityTerm: "+term(pick(g.Rand, hostKey, corev1.LabelTopologyZone))+"}"))
}

func randomFault(g *generator, second int) {
	kind := pick(g.Rand, slices.Concat(fleetFaults, clusterFaults, []string{managerDown, zoneDown, "stall", "interrupt"})...)
	length := pick(g.Rand, "10s", "45s", "4m", "12m", "25m", "25m")
	parameter := map[string]string{
		zoneDown:      ", zone: " + pick(g.Rand, g.zones...),
		messagesLate:  ", delay: " + pick(g.Rand, "3s", "20s", "90s"),
		messagesLost:  fmt.Sprint(", percent: ", 10+g.IntN(85)),
		nodesNotReady: fmt.Sprint(", count: ", 1+g.IntN(2)),
		nodesCordoned: fmt.Sprint(", count: ", 1+g.IntN(3)),
	}[kind]
	switch {
	case kind == "stall":
		g.line("- {at: %ds, cluster: c, stallScheduler: %s}", second, length)
	case kind == "interrupt":
		g.line("- {at: %ds, cluster: c, interrupt: {offering: m%d, count: 1, notice: 2m}}", second, pick(g.Rand, 4, 8, 16))
	case kind == stateLost:
		g.line("- {at: %ds, fault: {kind: %s}}", second, kind)
	case slices.Contains(fleetFaults, kind):
		g.line("- {at: %ds, fault: {kind: %s, for: %s%s}}", second, kind, length, parameter)
	default:
		g.line("- {at: %ds, cluster: c, fault: {kind: %s, for: %s%s}}", second, kind, length, parameter)
	}
}
