package simulate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// instanceTypes are those that random clusters choose from.
var instanceTypes = []struct {
	name           string
	cores, gib     int
	gpus           int
	dollarsPerHour float64
}{
	{"m6a-xlarge", 4, 14, 0, 0.1728},
	{"m6a-2xlarge", 8, 28, 0, 0.3456},
	{"c6a-4xlarge", 16, 28, 0, 0.612},
	{"m6a-4xlarge", 16, 56, 0, 0.6912},
	{"r6a-2xlarge", 8, 58, 0, 0.4536},
	{"m6a-8xlarge", 32, 115, 0, 1.3824},
	{"g4dn-2xlarge", 8, 28, 1, 0.752},
	{"g6-8xlarge", 32, 115, 1, 2.0144},
	{"g4dn-12xlarge", 48, 174, 4, 3.912},
}

// randomCluster returns the scenario file of a small cluster. Its workloads start in the first ten minutes. Then some of them end
// or shrink, all at the same time, and the demand is constant from then on.
func randomCluster(seed uint64) string {
	r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // the clusters have to be reproducible
	var file strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&file, format+"\n", args...) }
	zones := []string{"{name: a, stock: 99}", "{name: b, stock: 99}", "{name: c, stock: 99}"}[:1+r.IntN(3)]
	line("seed: %d\nuntil: 50m\nofferings:", seed)
	for i, t := range instanceTypes {
		if r.IntN(3) == 0 && i < len(instanceTypes)-1 { // every pod fits on the last one
			continue
		}
		line(`- {name: %s, allocatable: {cpu: %dm, memory: %dGi%s}, cost: %v, domains: [%s]}`,
			t.name, t.cores*1000-110, t.gib, gpus(t.gpus), t.dollarsPerHour, strings.Join(zones, ", "))
	}
	line(`nodes: [{offering: "", launch: 10s, register: 50s}, {offering: g4dn-12xlarge, launch: 10s, register: %s}]`, pick(r, "50s", "3m"))
	line("clusters:\n- id: c\n  scheduler: %s", pick(r, schedulerDrover, schedulerStock))
	if r.IntN(3) == 0 {
		line("  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: default}, spec: {template: " +
			"{spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 1Gi}}}]}}}}]")
	}
	line("  pods: %s", pick(r, "{}", "{start: 20s, stop: 30s}"))
	if r.IntN(5) == 0 {
		line(`  staticNodes: [{count: 1, labels: {topology.kubernetes.io/zone: a}, allocatable: {cpu: "8", memory: 32Gi}}]`)
	}
	line("events:")
	for i := range 3 + r.IntN(5) {
		name := fmt.Sprint("w", i)
		cores := pick(r, 4, 6, 8, 12, 16, 24)
		replicas := 1 + r.IntN(2)
		devices := pick(r, 0, 0, 1, 1, 2)
		rule := ""
		if r.IntN(2) == 0 { // a service, not a job
			cores = 1 + r.IntN(4)
			replicas = 2 + r.IntN(9)
			devices = 0
			rule = randomRule(r, name)
		}
		line(`- {at: %dm, cluster: c, create: {name: %s, kind: %s, replicas: %d, template: {metadata: {labels: {app: %[2]s}}, spec: {%[5]s`+
			`containers: [{name: c, resources: {requests: {cpu: "%d", memory: %dGi%s}, limits: {%s}}}]}}}}`,
			pick(r, 0, 0, 0, 5, 10), name, pick(r, "Deployment", "Deployment", "StatefulSet"), replicas, rule,
			cores, cores*(1+r.IntN(5)), gpus(devices), strings.TrimPrefix(gpus(devices), ", "))
		switch r.IntN(3) {
		case 0:
			line("- {at: %s, cluster: c, delete: {name: %s}}", constantFrom, name)
		case 1:
			line("- {at: %s, cluster: c, scale: {name: %s, replicas: %d}}", constantFrom, name, 1+r.IntN(replicas))
		}
	}
	return file.String() + zonalService(seed)
}

// constantFrom is the time of the last change of the demand.
const constantFrom = 20 * time.Minute

// randomRule returns a field of a pod's spec that restricts its nodes, or nothing.
func randomRule(r *rand.Rand, app string) string {
	selector := fmt.Sprintf("labelSelector: {matchLabels: {app: %s}}", app)
	spread := func(key, when string) string {
		return fmt.Sprintf("topologySpreadConstraints: [{maxSkew: %d, topologyKey: %s, whenUnsatisfiable: %s, %s}], ",
			1+r.IntN(2), key, when, selector)
	}
	return pick(r, "", "", "", "",
		"nodeSelector: {topology.kubernetes.io/zone: a}, ",
		spread("topology.kubernetes.io/zone", "DoNotSchedule"),
		spread("topology.kubernetes.io/zone", "ScheduleAnyway"),
		spread("kubernetes.io/hostname", "DoNotSchedule"),
		"affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, "+selector+"}]}}, ")
}

func gpus(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(`, nvidia.com/gpu: "%d"`, n)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// zonalService returns the event for a service that is hard to move, in every third cluster. It draws from its own sequence, so that the rest
// of a seed's cluster does not depend on it. With a required anti-affinity and more pods than zones, it has no pod to spare.
func zonalService(seed uint64) string {
	r := rand.New(rand.NewPCG(seed, 3)) //nolint:gosec // the clusters have to be reproducible
	if r.IntN(3) != 0 {
		return ""
	}
	const term = "topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: zonal}}"
	const preferred = "affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {" + term + "}}]}}"
	required := func(kind string) string {
		return "affinity: {" + kind + ": {requiredDuringSchedulingIgnoredDuringExecution: [{" + term + "}]}}"
	}
	spread := fmt.Sprintf("topologySpreadConstraints: [{maxSkew: %d, whenUnsatisfiable: ScheduleAnyway, %s}]", 2+r.IntN(3), term)
	rule := pick(r, preferred, spread, required("podAntiAffinity"), required("podAffinity"))
	return fmt.Sprintf("- {at: %dm, cluster: c, create: {name: zonal, replicas: %d, template: {metadata: {labels: {app: zonal}}, spec: {%s, %s}}}}\n",
		r.IntN(10), 2+r.IntN(3), containersOf(pick(r, 500, 1000, 2000)), rule)
}
