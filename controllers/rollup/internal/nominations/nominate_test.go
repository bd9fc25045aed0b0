package nominations

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func cores(cpu int64, priority int32) capacity.Profile {
	return capacity.Profile{Resources: capacity.Resources{corev1.ResourceCPU: 1000 * cpu}, Priority: priority}
}

var nominateNeeds = map[string]capacity.Profile{
	"large": cores(12, 0), "medium": cores(4, 0), "small": cores(1, 0), "urgent": cores(1, 10),
	"tiny": {Resources: capacity.Resources{corev1.ResourceCPU: 100}},
	"elsewhere": {Resources: capacity.Resources{corev1.ResourceCPU: 1000},
		Requirements: []capacity.Requirement{{Key: "pool", Operator: capacity.OperatorIn, Values: []string{"b"}}}},
}

func planned(name string, plan map[string]int32, change ...func(*plannedNode)) *plannedNode {
	n := &plannedNode{name: name, plan: plan, allocatable: capacity.Resources{corev1.ResourceCPU: 16_000}}
	n.free = n.allocatable
	for _, f := range change {
		f(n)
	}
	return n
}

// pendingOf returns count pods of a need. The first ones have the given nominations.
func pendingOf(need string, count int, nominated ...string) (pods []*pendingPod) {
	for i := range count {
		p := &pendingPod{Pod: builders.Pod("ns", fmt.Sprintf("%s-%d", need, i)).Obj(), need: need}
		if i < len(nominated) {
			p.nominated = nominated[i]
		}
		pods = append(pods, p)
	}
	return pods
}

func kept(pods []*pendingPod) []*pendingPod {
	for _, p := range pods {
		p.keep = true
	}
	return pods
}

func cleared(pods []*pendingPod) []*pendingPod {
	for _, p := range pods {
		p.cleared = "a"
	}
	return pods
}

func describe(changes []nomination) string {
	var lines []string
	for _, c := range changes {
		lines = append(lines, c.pod.Name+" -> "+c.node)
	}
	return strings.Join(lines, "; ")
}

func TestNominate(t *testing.T) {
	smalls := map[string]int32{"small": 16}
	for _, c := range []struct {
		name  string
		nodes []*plannedNode
		pods  [][]*pendingPod
		want  string
	}{
		{"a large pod is nominated for its node, as small pods could use it",
			[]*plannedNode{planned("a", map[string]int32{"large": 1}), planned("b", smalls)},
			[][]*pendingPod{pendingOf("large", 1), pendingOf("small", 16)}, "large-0 -> a"},
		{"the largest come first, the smallest need no nomination",
			[]*plannedNode{planned("a", map[string]int32{"large": 1, "medium": 1}),
				planned("b", map[string]int32{"medium": 2, "small": 8})},
			[][]*pendingPod{pendingOf("medium", 3), pendingOf("small", 9), pendingOf("large", 1)},
			"large-0 -> a; medium-0 -> a; medium-1 -> b; medium-2 -> b"},
		{"pods are not nominated if no others are pending", []*plannedNode{planned("a", smalls), planned("b", smalls)},
			[][]*pendingPod{pendingOf("small", 32)}, ""},
		{"all pods that wait are planned on the node", []*plannedNode{planned("a", map[string]int32{"large": 1, "small": 4})},
			[][]*pendingPod{pendingOf("large", 1), pendingOf("small", 4)}, ""},
		{"a nomination does not hold up a higher priority", []*plannedNode{planned("a", map[string]int32{"large": 1})},
			[][]*pendingPod{pendingOf("large", 1), pendingOf("urgent", 9)}, ""},
		{"pods that cannot use the node take nothing", []*plannedNode{planned("a", map[string]int32{"large": 1})},
			[][]*pendingPod{pendingOf("large", 1), pendingOf("elsewhere", 9)}, ""},
		{"an existing nomination is not written again", []*plannedNode{planned("a", map[string]int32{"medium": 2})},
			[][]*pendingPod{pendingOf("medium", 2, "", "a"), pendingOf("small", 9)}, "medium-0 -> a"},
		{"the plan has moved on", []*plannedNode{planned("b", map[string]int32{"medium": 1})},
			[][]*pendingPod{pendingOf("medium", 2, "a", "a"), pendingOf("small", 9)}, "medium-0 -> b; medium-1 -> "},
		{"the machine has failed", nil, [][]*pendingPod{pendingOf("medium", 1, "a")}, "medium-0 -> "},
		{"the nomination of another component", []*plannedNode{planned("b", map[string]int32{"medium": 1})},
			[][]*pendingPod{kept(pendingOf("medium", 1, "a")), pendingOf("small", 9)}, ""},
		{"other pods use the resources", []*plannedNode{planned("a", map[string]int32{"large": 1},
			func(n *plannedNode) { n.free = capacity.Resources{corev1.ResourceCPU: 11_000} })},
			[][]*pendingPod{pendingOf("large", 1), pendingOf("small", 9)}, ""},
		{"a cleared nomination is not repeated before the node exists", []*plannedNode{planned("a", map[string]int32{"medium": 2})},
			[][]*pendingPod{cleared(pendingOf("medium", 1)), pendingOf("large", 1), pendingOf("small", 9)}, ""},
		{"a cleared nomination is repeated when the node exists", []*plannedNode{planned("a", map[string]int32{"medium": 2}, func(n *plannedNode) { n.exists = true })},
			[][]*pendingPod{cleared(pendingOf("medium", 1)), pendingOf("small", 9)}, "medium-0 -> a"},
		{"an existing node is first", []*plannedNode{planned("a", map[string]int32{"large": 1}),
			planned("b", map[string]int32{"large": 1}, func(n *plannedNode) { n.exists = true })},
			[][]*pendingPod{pendingOf("large", 1), pendingOf("small", 9)}, "large-0 -> b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := describe(nominate(c.nodes, slices.Concat(c.pods...), nominateNeeds)); got != c.want {
				t.Errorf("changes are %q, want %q", got, c.want)
			}
		})
	}
}

// Many nominations would slow kube-scheduler down.
func TestOnlyTheLargestPodsAreNominated(t *testing.T) {
	var nodes []*plannedNode
	for i := range maxNominated {
		nodes = append(nodes, planned(fmt.Sprint(i), map[string]int32{"large": 1, "medium": 1}))
	}
	pods := slices.Concat(pendingOf("medium", maxNominated), pendingOf("small", 1), pendingOf("large", maxNominated-1))
	changes := nominate(nodes, pods, nominateNeeds)
	if len(changes) != maxNominated || changes[maxNominated-2].pod.need != "large" || changes[maxNominated-1].pod.need != "medium" {
		t.Errorf("%d changes, want %d, the largest pods first: %s", len(changes), maxNominated, describe(changes))
	}
}

// In any state, nominate exceeds no plan and does not change nominations of other components. After its changes are written, all at once or
// step by step, it returns none.
func TestNominateConverges(t *testing.T) {
	kinds := []string{"large", "medium", "small", "urgent", "tiny", "elsewhere"}
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		names := []string{"a", "b", "c", "gone"}
		var nodes []*plannedNode
		for _, name := range names[:random.IntN(4)] {
			plan := map[string]int32{}
			for _, need := range kinds {
				plan[need] = int32(random.IntN(4))
			}
			nodes = append(nodes, planned(name, plan, func(n *plannedNode) { n.exists = random.IntN(2) == 0 }))
		}
		var pods []*pendingPod
		for _, need := range kinds {
			for _, p := range pendingOf(need, random.IntN(8)) {
				if random.IntN(3) == 0 {
					p.nominated, p.keep = names[random.IntN(len(names))], random.IntN(4) == 0
				}
				pods = append(pods, p)
			}
		}
		for round := 0; ; round++ {
			changes := nominate(nodes, pods, nominateNeeds)
			if len(changes) == 0 {
				break
			}
			if round > len(pods) {
				t.Fatalf("seed %d: still %s after %d rounds", seed, describe(changes), round)
			}
			for _, c := range changes[:1+random.IntN(len(changes))] {
				if c.pod.keep || c.pod.nominated == c.node {
					t.Fatalf("seed %d: %+v -> %q", seed, c.pod, c.node)
				}
				c.pod.nominated = c.node
			}
		}
		for _, node := range nodes {
			count := map[string]int32{}
			for _, p := range pods {
				if p.nominated == node.name && !p.keep {
					count[p.need]++
				}
			}
			for need, n := range count {
				if n > node.plan[need] {
					t.Fatalf("seed %d: %d pods of %s are nominated for node %s, whose plan has %d", seed, n, need, node.name, node.plan[need])
				}
			}
		}
	}
}
