package simulate

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// In the tests of this file, the scheduler does not place the pods as the plan says.

// unplannedClusters is how many random clusters each test tries.
var unplannedClusters = 100

// forEachSeed runs a test with the beginning of a scenario: a cluster with a random scheduler.
func forEachSeed(t *testing.T, test func(*testing.T, *generator)) {
	t.Parallel()
	for seed := range uint64(unplannedClusters) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
			g.line("seed: %d", seed)
			g.line("clusters: [{id: c, %s}]", pick(g.Rand, "scheduler: drover", "nominations: true", "nominations: false"))
			test(t, g)
		})
	}
}

// createSized and scaleSized write the events of a workload that is named after the cores of its pods.
func (g *generator) createSized(cores, replicas int) {
	g.line("- {cluster: c, create: {name: cpu-%d, replicas: %d, template: {spec: {%s}}}}", cores, replicas, containersOf(1000*cores))
}

func (g *generator) scaleSized(at time.Duration, cores, replicas int) {
	g.line("- {at: %s, cluster: c, scale: {name: cpu-%d, replicas: %d}}", at, cores, replicas)
}

// fullNodes returns how many nodes of 16 cores the pods of a cluster would fill.
func fullNodes(c *cluster) (nodes float64) {
	for _, w := range c.workloads.byName {
		cores := w.Template.Spec.Containers[0].Resources.Requests.Cpu().AsApproximateFloat64()
		nodes += cores * float64(w.Replicas) / 16
	}
	return nodes
}

// Some pods stay pending although there is enough room in total. Nodes are added for them, all pods run in the end, and launches
// and reclaims stop. Evictions are free, so that no saving waits until it pays.
func TestAFragmentedClusterSettles(t *testing.T) {
	const (
		period = time.Hour
		quiet  = 15 * time.Minute
	)
	forEachSeed(t, func(t *testing.T, g *generator) {
		end := time.Duration(1+g.IntN(4)) * period
		g.line("until: %s", end)
		g.line("policy: {evictionPrice: 0, settleTime: %ds}", 15+15*g.IntN(4))
		g.line("offerings: [{name: m, allocatable: {cpu: '16', memory: 64Gi}, cost: 1, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}]}]")
		g.line("nodes: [{offering: '', register: %ds}]", 15*g.IntN(6))
		g.line("events:")
		for _, cores := range pick(g.Rand, [][]int{{10, 6}, {10, 6, 1}, {9, 7, 5, 3}, {16, 6, 5}, {8, 4, 2, 1}}...) {
			replicas := g.IntN(21)
			g.createSized(cores, replicas)
			for at := period; at < end; at += period {
				replicas = max(0, replicas+pick(g.Rand, -1, 0, 1)*g.IntN(21))
				g.scaleSized(at, cores, replicas)
			}
		}
		var watches []watch
		for at := period - time.Second; at < end; at += period {
			var before Figures
			watches = append(watches, atTime(at-quiet, func(c *cluster) { before = figuresNow(c) }), atTime(at, func(c *cluster) {
				now := figuresNow(c)
				if now.Pending > 0 {
					t.Errorf("%s: %d pods are pending", at, now.Pending)
				}
				if n := actionsIn(now) - actionsIn(before); n > 0 {
					t.Errorf("%s: %d actions in the last %s", at, n, quiet)
				}
				if float64(now.Nodes) > 2*fullNodes(c)+2 {
					t.Errorf("%s: %d nodes for pods that would fill %v", at, now.Nodes, fullNodes(c))
				}
			}))
		}
		runHarmless(t, g.String(), watches...)
	})
}

// Single nodes reject the pods of a workload, for reasons that neither the autoscaler nor the manager knows.
func TestUnknownRulesCauseALimitedNumberOfNodes(t *testing.T) {
	const period = 50 * time.Minute
	forEachSeed(t, func(t *testing.T, g *generator) {
		g.line("until: %s", 3*period)
		g.line("policy: {evictionPrice: 0}")
		g.line("offerings: [{name: m, allocatable: {cpu: '16', memory: 64Gi}, cost: 1, domains: [{name: a, stock: 1000}]}]")
		g.line("nodes: [{offering: '', register: 30s}]")
		g.line("events:")
		g.createSized(7, g.IntN(31))
		g.createSized(1, g.IntN(31))
		replicas := g.IntN(31)
		g.createSized(4, replicas)
		for _, at := range []time.Duration{period, 2 * period} {
			replicas = max(0, replicas-g.IntN(11))
			g.scaleSized(at, 4, replicas)
		}
		oneIn := 2 + g.Uint32N(5)
		refuses := func(n *corev1.Node, p *corev1.Pod) bool {
			h := fnv.New32a()
			fmt.Fprint(h, p.OwnerReferences[0].Name, n.Name)
			return h.Sum32()/7%oneIn == 0
		}
		runHarmless(t, g.String(), watch{step: func(s *simulation) {
			c := s.clusters["c"]
			c.scheduler.refuses = refuses
			if n := len(s.cloud.machines); float64(n) > 3*fullNodes(c)+10 && !t.Failed() {
				t.Errorf("%s: %d machines for pods that would fill %v", c.now().Sub(epoch), n, fullNodes(c))
			}
		}})
	})
}

// The verdict says why the pod waits. When the pod is deleted, only the nodes of the others stay.
func TestAPodThatNoNodeTakesCausesFewLaunches(t *testing.T) {
	t.Parallel()
	const file = `
offerings: [{name: cpu-16, allocatable: {cpu: "16"}, cost: 1, domains: [{name: a, stock: 100}]}]
nodes: [{offering: "", register: 30s, rejects: {app: odd}}]
clusters: [{id: c}]
events:
- {cluster: c, create: {name: web, replicas: 10, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {cluster: c, create: {name: odd, template: {metadata: {labels: {app: odd}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
`
	var early Figures
	waiting := runHarmless(t, file+"until: 70m", atTime(25*time.Minute, func(c *cluster) { early = figuresNow(c) }))
	if waiting.Launches > 3+4 {
		t.Errorf("%d launches, want 3 for the other pods and at most 4 for this one", waiting.Launches)
	}
	if n := actionsIn(waiting.Figures) - actionsIn(early); n > 0 {
		t.Errorf("%d actions during the pause of the trials", n)
	}
	const reason = "1 pod(s) stay pending although there was room for them on cpu-16 in a"
	if waiting.Pending != 1 || !strings.Contains(fmt.Sprint(waiting.PendingReasons), reason) {
		t.Errorf("the reasons are %v, want %q", waiting.PendingReasons, reason)
	}
	deleted := runHarmless(t, file+"- {at: 70m, cluster: c, delete: {name: odd}}\nuntil: 80m")
	if deleted.Nodes != 3 {
		t.Errorf("%d nodes stay, want 3", deleted.Nodes)
	}
}

// If the scheduler gets no plans, few pods need a second round of launches, as the machines of the first one are of one offering.
func TestFewPodsNeedASecondLaunchWithoutNominations(t *testing.T) {
	t.Parallel()
	var g generator
	g.line("until: 13m")
	g.line("clusters: [{id: c, nominations: false}]")
	g.line("nodes: [{offering: '', register: 30s}]")
	g.line("offerings:")
	for _, perCore := range []int{2, 4, 8} {
		for _, cores := range []int{16, 32, 64, 128} {
			g.line("- {name: cpu-%d-memory-%d, allocatable: {cpu: '%[1]d', memory: %[2]dGi, pods: '128'},", cores, cores*perCore)
			g.line("  cost: %v, domains: [{name: a, stock: 100}, {name: b, stock: 100}]}", float64(cores*(25+perCore))/1000)
		}
	}
	g.line("events:")
	for i, w := range []struct{ replicas, cores, gibibytes int }{{1200, 1, 2}, {300, 2, 8}, {40, 15, 28}, {40, 4, 60}} {
		g.line("- {cluster: c, create: {name: w%d, replicas: %d, template: {spec: {", i, w.replicas)
		g.line("  containers: [{name: c, resources: {requests: {cpu: '%d', memory: %dGi}}}]}}}}", w.cores, w.gibibytes)
	}
	var launched, registered Figures
	end := runHarmless(t, g.String(),
		// Controllers create their pods at the same time, so the scheduler's queue mixes the workloads.
		atTime(10*time.Second, func(c *cluster) {
			c.random.Shuffle(len(c.waiting), func(i, j int) { c.waiting[i], c.waiting[j] = c.waiting[j], c.waiting[i] })
		}),
		atTime(20*time.Second, func(c *cluster) { launched = figuresNow(c) }),
		atTime(40*time.Second, func(c *cluster) { registered = figuresNow(c) }))
	if registered.Pending > 16 {
		t.Errorf("%d pods fit on no node of the first round", registered.Pending)
	}
	if end.Pending > 0 {
		t.Errorf("%d pods are pending at the end", end.Pending)
	}
	if more := end.Launches - launched.Launches; more > launched.Launches/5 {
		t.Errorf("%d launches after the first %d", more, launched.Launches)
	}
}
