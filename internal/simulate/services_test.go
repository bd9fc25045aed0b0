package simulate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// launchTime is the time from the launch of a machine until its node is usable.
	launchTime = 50 * time.Second

	hostKey     = corev1.LabelHostname
	zoneKey     = corev1.LabelTopologyZone
	typeKey     = corev1.LabelInstanceTypeStable
	capacityKey = "capacity-type"
)

// generator writes the scenario file of a cluster of services.
type generator struct {
	*rand.Rand
	strings.Builder
	zones, types []string
	// dedicated: an offering has a taint. spot: there are two capacity types.
	dedicated, spot bool
	services        []service
	// gpus is nil for a cluster without devices.
	gpus *randomGPUs
}

type service struct{ name, namespace, team, kind string }

// randomServices returns the scenario file of a cluster with 6 to 12 services. They change in the first 15 minutes.
func randomServices(seed uint64) string { return servicesWith(seed, nil) }

func servicesWith(seed uint64, gpus *randomGPUs) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 1)), gpus: gpus} //nolint:gosec // the clusters have to be reproducible
	g.zones = []string{"a", "b", "c"}[:pick(g.Rand, 2, 3, 3)]
	for i := range 6 + g.IntN(7) {
		g.services = append(g.services, service{fmt.Sprint("s", i), pick(g.Rand, "default", "default", "shop", "data"),
			pick(g.Rand, "red", "blue", "green"), pick(g.Rand, kindDeployment, kindDeployment, kindDeployment, kindStatefulSet)})
	}
	g.line("seed: %d\nuntil: 35m", seed)
	g.offerings()
	g.cluster(seed)
	g.line("events:")
	for _, s := range g.services {
		g.life(s)
	}
	return g.String()
}

func (g *generator) line(format string, args ...any) { fmt.Fprintf(g, format+"\n", args...) }

// chance is true in that percentage of the calls.
func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

// maybe returns the formatted text in that percentage of the calls, and else nothing.
func (g *generator) maybe(percent int, format string, args ...any) string {
	if !g.chance(percent) {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// join joins the parts that are not empty, and puts them into the format. Without any it returns nothing.
func join(format string, parts ...string) string {
	parts = slices.DeleteFunc(parts, func(p string) bool { return p == "" })
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf(format, strings.Join(parts, ", "))
}

func (g *generator) offerings() {
	var domains, names []string
	for _, zone := range g.zones {
		domains = append(domains, fmt.Sprintf("{name: %s, stock: 200}", zone))
	}
	offer := func(name, instanceType string, cores, gib int, cost float64, fields string) {
		names = append(names, name)
		g.line("- {name: %s, instanceType: %s, cost: %.4f, allocatable: {cpu: %dm, memory: %dMi, pods: '58'}, %s, domains: %s}",
			name, instanceType, cost, cores*1000-80, gib*900, fields, join("[%s]", domains...))
	}
	g.spot = g.chance(60)
	g.dedicated = g.chance(20)
	g.line("offerings:")
	for _, i := range g.Perm(6)[:2+g.IntN(3)] {
		family := []string{"c", "m"}[i%2]
		cores := 4 << (i / 2)
		name := fmt.Sprint(family, cores)
		gib := cores * 2 << (i % 2)
		cost := float64(cores) * []float64{0.0425, 0.048}[i%2]
		g.types = append(g.types, name)
		offer(name, name, cores, gib, cost, "labels: {capacity-type: on-demand}")
		if g.spot && (len(g.types) == 1 || g.chance(50)) {
			spotShare := []float64{0.45, 0.3, 0.25, 0.6, 0.4, 0.2}[i] // made up: on a cloud, discounts differ by type
			offer("spot-"+name, name, cores, gib, cost*spotShare, "labels: {capacity-type: spot}")
		}
	}
	if g.dedicated {
		offer("dedicated", "r8", 8, 64, 0.504, "labels: {capacity-type: on-demand, pool: dedicated}, taints: [{key: dedicated, effect: NoSchedule}]")
	}
	g.WriteString(g.gpus.offerings(join("[%s]", domains...)))
	const times = "launch: 30s, register: 20s"
	g.line("nodes:\n- {offering: '', %s}", times)
	g.WriteString(g.gpus.nodes())
	if g.chance(6) {
		g.line("- {offering: %s, %s, rejects: {app: %s}}", pick(g.Rand, names...), times, pick(g.Rand, g.services...).name)
	}
}

func (g *generator) cluster(seed uint64) {
	g.line("clusters:\n- id: c\n  scheduler: %s", []string{schedulerDrover, schedulerStock}[seed%2])
	if seed%8 == 7 {
		g.line("  nominations: false")
	}
	g.line("  pods: %s", pick(g.Rand, "{}", "{start: 10s, stop: 5s}", "{start: 20s, stop: 30s}"))
	if g.chance(25) {
		g.line("  staticNodes:")
		for range 1 + g.IntN(2) {
			g.line("  - {count: %d, allocatable: {cpu: '4', memory: 16Gi}, labels: {%s: %s, %s: own, %s: on-demand}%s}", 1+g.IntN(2),
				zoneKey, pick(g.Rand, g.zones...), typeKey, capacityKey, g.maybe(40, ", taints: [{key: system, effect: NoSchedule}]"))
		}
	}
	g.line("  objects:")
	g.line("  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com, " +
		"volumeBindingMode: WaitForFirstConsumer}")
	g.WriteString(g.gpus.objects(g.services))
	daemon := func(name, spec, container string) {
		g.line("  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: %s, namespace: kube-system}, spec: {selector: {matchLabels: {app: %[1]s}}, "+
			"template: {metadata: {labels: {app: %[1]s}}, spec: {%s, containers: [{name: c, %sresources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}",
			name, spec, container)
	}
	if g.chance(85) {
		daemon("agent", "tolerations: [{operator: Exists}]", g.maybe(30, "ports: [{containerPort: 9100, hostPort: 9100}], "))
	}
	if g.chance(40) { // on some of the nodes
		daemon("cache", "nodeSelector: "+pick(g.Rand, "{capacity-type: on-demand}", fmt.Sprintf("{%s: %s}", typeKey, g.types[0]),
			fmt.Sprintf("{%s: a}", zoneKey)), "")
	}
	for _, s := range g.services {
		if g.chance(15) {
			g.line("  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s, namespace: %s}, "+
				"spec: {maxUnavailable: 1, selector: {matchLabels: {app: %[1]s}}}}", s.name, s.namespace)
		}
	}
}

// life writes the events of a service. Many are at full minutes, so that they coincide with those of others.
func (g *generator) life(s service) {
	at := pick(g.Rand, 0, 0, 0, 60*g.IntN(8), g.IntN(480))
	event := func(format string, args ...any) {
		g.line("- {at: %ds, cluster: c, %s}", at, fmt.Sprintf(format, args...))
	}
	most := pick(g.Rand, 3, 6, 6, 12)
	fields := ""
	if s.kind == kindStatefulSet {
		most = 5
		fields = g.maybe(40, "podManagementPolicy: Parallel, ") + g.maybe(70, "volumeClaimTemplates: [{metadata: {name: data}, spec: %s}], ", claimSpec)
	}
	container := join("containers: [{name: c, %s}]", g.maybe(6, "ports: [{containerPort: 80, hostPort: %d}]", pick(g.Rand, 80, 80, 443)),
		"resources: {requests: "+pick(g.Rand, "{cpu: 250m, memory: 512Mi}", "{cpu: 500m, memory: 1Gi}", "{cpu: 500m, memory: 1Gi}",
			"{cpu: '1', memory: 2Gi}", "{cpu: '1', memory: 2Gi}", "{cpu: '2', memory: 4Gi}", "{cpu: 500m, memory: 4Gi}", "{cpu: '3', memory: 2Gi}")+"}")
	event("create: {name: %s, namespace: %s, kind: %s, replicas: %d, %stemplate: {metadata: {labels: {app: %[1]s, team: %[6]s}}, spec: %s}}",
		s.name, s.namespace, s.kind, 1+g.IntN(most), fields, s.team, join("{%s}", g.rules(s), g.gpus.claimsOf(s), container))
	for range g.IntN(4) {
		at = pick(g.Rand, at/60*60+60*(2+g.IntN(5)), at+20+g.IntN(400))
		if at > 15*60 {
			return
		}
		switch n := g.IntN(10); {
		case n < 7:
			event("scale: {name: %s, replicas: %d}", s.name, 1+g.IntN(most*3/2))
		case n < 9:
			event("rollout: {name: %s}", s.name)
		default:
			event("delete: {name: %s}", s.name)
			return
		}
	}
}

const claimSpec = "{storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"

// rules returns the fields of a pod's spec that restrict its nodes.
func (g *generator) rules(s service) string {
	const hard, soft = "DoNotSchedule", "ScheduleAnyway"
	spread := func(key string, hardly, softly int) string {
		switch n := g.IntN(100); {
		case n < hardly:
			return g.spread(s, key, hard, g.maybe(12, "minDomains: %d", 2+g.IntN(2)))
		case n < hardly+softly:
			return g.spread(s, key, soft, "")
		}
		return ""
	}
	other := func() service { return pick(g.Rand, g.services...) }
	daemon := func() service { return service{name: pick(g.Rand, "agent", "cache"), namespace: "kube-system"} }
	term := func(percent int, to service, key string) string { return g.maybe(percent, "%s", g.term(s, to, key)) }
	affinity := func(kind, required string, preferred ...string) string {
		for i := range preferred {
			preferred[i] = join("{weight: 100, podAffinityTerm: %s}", preferred[i])
		}
		return join(kind+": {%s}", join("requiredDuringSchedulingIgnoredDuringExecution: [%s]", required),
			join("preferredDuringSchedulingIgnoredDuringExecution: [%s]", preferred...))
	}
	var dedicated string
	if g.dedicated {
		dedicated = g.maybe(25, "tolerations: [{key: dedicated, operator: Exists}]%s", g.maybe(70, ", nodeSelector: {pool: dedicated}"))
	}
	return join("%s", dedicated,
		join("topologySpreadConstraints: [%s]", spread(zoneKey, 30, 20), spread(hostKey, 12, 15), spread(typeKey, 3, 3), spread(capacityKey, 4, 4)),
		join("affinity: {%s}",
			affinity("podAntiAffinity", join("%s", term(15, s, hostKey), term(3, s, zoneKey), term(7, other(), hostKey), term(1, other(), zoneKey),
				term(2, service{name: "cache", namespace: "kube-system"}, pick(g.Rand, hostKey, hostKey, zoneKey))),
				term(12, s, hostKey), term(5, s, zoneKey), term(3, other(), hostKey)),
			affinity("podAffinity", join("%s", term(2, s, pick(g.Rand, zoneKey, zoneKey, hostKey)), term(4, other(), zoneKey), term(2, other(), hostKey),
				term(4, daemon(), pick(g.Rand, hostKey, hostKey, zoneKey))),
				term(3, other(), zoneKey), term(2, other(), hostKey)),
			join("nodeAffinity: {%s}",
				g.maybe(15, "requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [%s]}", join("%s", g.nodeTerm(), g.maybe(15, "%s", g.nodeTerm()))),
				g.maybe(8, "preferredDuringSchedulingIgnoredDuringExecution: [{weight: 50, preference: %s}]", g.nodeTerm()))),
		g.maybe(3, "volumes: [{name: scratch, ephemeral: {volumeClaimTemplate: {spec: %s}}}]", claimSpec))
}

func (g *generator) spread(s service, key, when, minDomains string) string {
	selector := "app: " + s.name
	if g.chance(10) {
		selector = "team: " + s.team
	}
	return join("{%s}", fmt.Sprintf("topologyKey: %s, maxSkew: %d, whenUnsatisfiable: %s, labelSelector: {matchLabels: {%s}}",
		key, pick(g.Rand, 1, 1, 1, 2), when, selector), minDomains, g.maybe(25, "matchLabelKeys: [%s]", s.revisionKey()),
		g.maybe(15, "nodeTaintsPolicy: Honor"), g.maybe(8, "nodeAffinityPolicy: Ignore"))
}

// term returns a term of a service that selects the pods of another one, or its own.
func (g *generator) term(s, to service, key string) string {
	selector := "app: " + to.name
	more := ""
	switch {
	case to.namespace != s.namespace:
		more = pick(g.Rand, "namespaces: ["+to.namespace+"]", "namespaceSelector: {}",
			fmt.Sprintf("namespaceSelector: {matchLabels: {%s: %s}}", corev1.LabelMetadataName, to.namespace))
	case g.chance(10):
		selector = "team: " + to.team
		more = g.maybe(30, "mismatchLabelKeys: [app]")
	case to == s:
		more = g.maybe(20, "matchLabelKeys: [%s]", s.revisionKey())
	}
	return join("{%s}", fmt.Sprintf("topologyKey: %s, labelSelector: {matchLabels: {%s}}", key, selector), more)
}

func (g *generator) nodeTerm() string {
	requirement := func(key, operator string, values ...string) string {
		return fmt.Sprintf("{matchExpressions: [{key: %s, operator: %s, values: [%s]}]}", key, operator, strings.Join(values, ", "))
	}
	capacityType := "on-demand"
	if g.spot && g.chance(30) {
		capacityType = "spot"
	}
	return pick(g.Rand, requirement(zoneKey, "In", pick(g.Rand, g.zones...)), requirement(zoneKey, "NotIn", pick(g.Rand, g.zones...)),
		requirement(capacityKey, "In", capacityType), requirement(capacityKey, "In", capacityType), requirement(typeKey, "In", g.types[:2]...))
}

func (s service) revisionKey() string {
	if s.kind == kindStatefulSet {
		return "controller-revision-hash"
	}
	return "pod-template-hash"
}
