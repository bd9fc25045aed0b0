package simulate

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

var succession = property{name: "succession", generate: randomUncooperativeCluster, judge: judgeSuccession}

// TestNoWorkloadLosesASecondPodWithoutASuccessor replaces all nodes of random clusters in which new pods are refused, or crash. It
// also checks the bound on the harm to all workloads together.
func TestNoWorkloadLosesASecondPodWithoutASuccessor(t *testing.T) {
	t.Parallel()
	succession.check(t, max(faultyClusters/3, 1))
}

func randomUncooperativeCluster(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 7))} //nolint:gosec // the clusters have to be reproducible
	g.line("seed: %d\nuntil: 6h", seed)
	g.line("policy: {evictionPrice: 1000}") // no drain runs when the fault begins
	g.line("offerings: [{name: m, template: old, cost: 0.4, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}]")
	g.line("clusters: [{id: c, scheduler: %s, pods: {start: %s, stop: 10s}}]", []string{schedulerStock, schedulerDrover}[seed%2], pick(g.Rand, "5s", "2m"))
	g.line("events:")
	// Many workloads have few replicas each, so that they are on different nodes.
	workloads := 2 + g.IntN(3)
	mostReplicas := 10
	if seed%4 >= 2 {
		workloads = 15 + g.IntN(25)
		mostReplicas = 3
	}
	// Half of the clusters have several namespaces. Their workloads start one after the other, so that many nodes have only one of them.
	namespaces := []string{namespace}
	if seed%8 >= 4 {
		namespaces = []string{namespace, "second", "third"}
	}
	for i := range workloads {
		turn := i * len(namespaces) / workloads
		selector := fmt.Sprintf("{matchLabels: {app: w%d}}", i)
		kind := pick(g.Rand, kindDeployment, kindDeployment, kindStatefulSet, kindStatefulSet+", podManagementPolicy: Parallel")
		g.line("- {at: %dm, cluster: c, create: {name: w%d, namespace: %s, kind: %s, replicas: %d, template: {metadata: {labels: {app: w%[2]d}}, spec: {%[6]s}}}}",
			5*turn, i, namespaces[turn], kind, 1+g.IntN(mostReplicas), join("%s", containersOf(pick(g.Rand, 250, 1000, 2000)), chartRules(g, selector)))
		if g.chance(70) {
			g.line("- {cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w%d, namespace: %s}, spec: {selector: %s, %s}}}",
				i, namespaces[turn], selector, pick(g.Rand, "maxUnavailable: 50%", "minAvailable: 1"))
		}
	}
	g.line("- {at: 60m, cluster: c, fault: {kind: %s, for: 3h}}", pick(g.Rand, podsRefused, podsCrash))
	g.line("- {at: 61m, offering: m, template: new}")
	if g.chance(40) {
		g.line("- {at: %dm, cluster: c, fault: {kind: %s, for: 1m}}", 70+g.IntN(60), managerDown)
	}
	if g.chance(40) {
		g.line("- {at: %dm, fault: {kind: %s, for: 1m}}", 140+g.IntN(60), autoscalerDown)
	}
	return g.String()
}

func judgeSuccession(ctx context.Context, scenario *Scenario) (v verdict, err error) {
	lost := sets.New[*workload]()
	var losses []loss
	mostNodes := 0
	result, err := runWith(ctx, scenario, watch{evicted: func(p *pod) {
		faults := p.workload.c.faults
		if p.phase != ready || (!faults.has(podsRefused) && !faults.has(podsCrash)) {
			return
		}
		if lost.Has(p.workload) {
			v.findings = append(v.findings, finding{"2-unreplaced", fmt.Sprintf("pod %s is evicted, although the first has no successor", p.Name)})
		}
		lost.Insert(p.workload)
		losses = append(losses, loss{node: p.node, namespace: p.Namespace})
		mostNodes = max(mostNodes, nodesWithPods(p.workload.c))
	}})
	if err != nil {
		return verdict{}, err
	}
	budget := (mostNodes + 9) / 10
	if others := lostBeyondBound(budget, losses); others > 2 {
		text := fmt.Sprintf("%d workloads have lost a pod, %d of them beyond a budget of %d nodes", lost.Len(), others, budget)
		v.findings = append(v.findings, finding{"2-together", text})
	}
	return verdict{findings: append(v.findings, harmIn(result)...), figures: result.Figures}, nil
}

func nodesWithPods(c *cluster) int {
	return len(slices.DeleteFunc(c.sortedNodes(), (*node).empty))
}

// loss is the eviction of a Ready pod that gets no successor.
type loss struct {
	node      *node
	namespace string
}

// lostBeyondBound counts the losses outside of the batches that the bound allows. The losses are in their order. The bound allows one batch
// of nodes. While only one namespace has lost pods, it allows a second batch, which has no pod of that namespace.
func lostBeyondBound(batch int, losses []loss) int {
	var ofFirstNamespace, ofOthers []loss
	for _, l := range losses {
		if l.namespace == losses[0].namespace {
			ofFirstNamespace = append(ofFirstNamespace, l)
		} else {
			ofOthers = append(ofOthers, l)
		}
	}
	return min(lostBeyond(batch, losses), lostBeyond(batch, ofFirstNamespace)+lostBeyond(batch, ofOthers))
}

// lostBeyond counts the losses of all nodes but those with the most.
func lostBeyond(nodes int, losses []loss) (sum int) {
	byNode := map[*node]int{}
	for _, l := range losses {
		byNode[l.node]++
	}
	counts := slices.Sorted(maps.Values(byNode))
	for _, lost := range counts[:max(len(counts)-nodes, 0)] {
		sum += lost
	}
	return sum
}
