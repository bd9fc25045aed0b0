package nomination

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func cores(cpu int64, priority int32) podneeds.Profile {
	return podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: 1000 * cpu}, Priority: priority}
}

var nominateNeeds = map[string]podneeds.Profile{
	"large": cores(12, 0), "medium": cores(4, 0), "small": cores(1, 0), "urgent": cores(1, 10),
	"tiny": {Resources: capacity.Resources{corev1.ResourceCPU: 100}},
	"spread": {Resources: capacity.Resources{corev1.ResourceCPU: 1000},
		Spread: []podneeds.Spread{{TopologyKey: "zone", MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}},
	"alone": {Resources: capacity.Resources{corev1.ResourceCPU: 1000}, AntiAffinity: []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname}}},
	"elsewhere": {Resources: capacity.Resources{corev1.ResourceCPU: 1000},
		Requirements: []capacity.Requirement{{Key: "pool", Operator: capacity.OperatorIn, Values: []string{"b"}}}},
}

func planned(name string, plan map[string]int32, change ...func(*Node)) *Node {
	n := &Node{Name: name, Plan: plan, Allocatable: capacity.Resources{corev1.ResourceCPU: 16_000}}
	n.Free = n.Allocatable
	for _, f := range change {
		f(n)
	}
	return n
}

// pendingOf returns count pods of a need. The first ones have the given nominations.
func pendingOf(need string, count int, nominated ...string) (pods []*Pod) {
	for i := range count {
		p := &Pod{Pod: builders.Pod("ns", fmt.Sprintf("%s-%d", need, i)).Obj(), Need: need}
		if i < len(nominated) {
			p.Nominated = nominated[i]
		}
		pods = append(pods, p)
	}
	return pods
}

// web puts the pods into a set. With a positive maxSkew, they are spread over zones by it.
func web(maxSkew int32, pods []*Pod) []*Pod {
	for _, p := range pods {
		p.Labels = map[string]string{"app": "web"}
		if maxSkew > 0 {
			p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: "zone", MaxSkew: maxSkew,
				WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels}}}
		}
	}
	return pods
}

func young(pods []*Pod) []*Pod {
	for _, p := range pods {
		p.CreationTimestamp = metav1.NewTime(p.CreationTimestamp.AddDate(1, 0, 0))
	}
	return pods
}

func kept(pods []*Pod) []*Pod {
	for _, p := range pods {
		p.Keep = true
	}
	return pods
}

func cleared(pods []*Pod) []*Pod {
	for _, p := range pods {
		p.Cleared = "a"
	}
	return pods
}

func describe(changes []Change) string {
	var lines []string
	for _, c := range changes {
		lines = append(lines, c.Pod.Name+" -> "+c.Node)
	}
	return strings.Join(lines, "; ")
}

func TestNominate(t *testing.T) {
	smalls := map[string]int32{"small": 16}
	for _, c := range []struct {
		name  string
		nodes []*Node
		pods  [][]*Pod
		want  string
	}{
		{"a large pod is nominated for its node, as small pods could use it",
			[]*Node{planned("a", map[string]int32{"large": 1}), planned("b", smalls)},
			[][]*Pod{pendingOf("large", 1), pendingOf("small", 16)}, "large-0 -> a"},
		{"the largest come first, the smallest need no nomination",
			[]*Node{planned("a", map[string]int32{"large": 1, "medium": 1}),
				planned("b", map[string]int32{"medium": 2, "small": 8})},
			[][]*Pod{pendingOf("medium", 3), pendingOf("small", 9), pendingOf("large", 1)},
			"large-0 -> a; medium-0 -> a; medium-1 -> b; medium-2 -> b"},
		{"pods are not nominated if no others are pending", []*Node{planned("a", smalls), planned("b", smalls)},
			[][]*Pod{pendingOf("small", 32)}, ""},
		{"all pods that wait are planned on the node", []*Node{planned("a", map[string]int32{"large": 1, "small": 4})},
			[][]*Pod{pendingOf("large", 1), pendingOf("small", 4)}, ""},
		{"a nomination does not hold up a higher priority", []*Node{planned("a", map[string]int32{"large": 1})},
			[][]*Pod{pendingOf("large", 1), pendingOf("urgent", 9)}, ""},
		{"pods that cannot use the node take nothing", []*Node{planned("a", map[string]int32{"large": 1})},
			[][]*Pod{pendingOf("large", 1), pendingOf("elsewhere", 9)}, ""},
		{"an existing nomination is not written again", []*Node{planned("a", map[string]int32{"medium": 2})},
			[][]*Pod{pendingOf("medium", 2, "", "a"), pendingOf("small", 9)}, "medium-0 -> a"},
		{"the plan has moved on", []*Node{planned("b", map[string]int32{"medium": 1})},
			[][]*Pod{pendingOf("medium", 2, "a", "a"), pendingOf("small", 9)}, "medium-0 -> b; medium-1 -> "},
		{"the machine has failed", nil, [][]*Pod{pendingOf("medium", 1, "a")}, "medium-0 -> "},
		{"the nomination of another component", []*Node{planned("b", map[string]int32{"medium": 1})},
			[][]*Pod{kept(pendingOf("medium", 1, "a")), pendingOf("small", 9)}, ""},
		{"other pods use the resources", []*Node{planned("a", map[string]int32{"large": 1},
			func(n *Node) { n.Free = capacity.Resources{corev1.ResourceCPU: 11_000} })},
			[][]*Pod{pendingOf("large", 1), pendingOf("small", 9)}, ""},
		{"a cleared nomination is not repeated before the node exists", []*Node{planned("a", map[string]int32{"medium": 2})},
			[][]*Pod{cleared(pendingOf("medium", 1)), pendingOf("large", 1), pendingOf("small", 9)}, ""},
		{"a pod whose nomination was cleared keeps its place",
			[]*Node{planned("a", map[string]int32{"medium": 1}), planned("b", map[string]int32{"medium": 1})},
			[][]*Pod{cleared(pendingOf("medium", 1)), pendingOf("medium", 2)[1:], pendingOf("small", 9)}, "medium-1 -> b"},
		{"the oldest pod is first", []*Node{planned("a", map[string]int32{"medium": 1})},
			[][]*Pod{young(pendingOf("medium", 1)), pendingOf("medium", 2)[1:], pendingOf("small", 9)}, "medium-1 -> a"},
		{"a cleared nomination is repeated when the node exists", []*Node{planned("a", map[string]int32{"medium": 2}, func(n *Node) { n.Exists = true })},
			[][]*Pod{cleared(pendingOf("medium", 1)), pendingOf("small", 9)}, "medium-0 -> a"},
		{"pods of a spread would block each other, so one is nominated for each node, and those that could take their room",
			[]*Node{planned("a", map[string]int32{"spread": 3}), planned("b", map[string]int32{"spread": 3}), planned("c", smalls)},
			[][]*Pod{web(1, pendingOf("spread", 6)), pendingOf("small", 1)}, "small-0 -> c; spread-0 -> a; spread-1 -> b"},
		{"a larger skew allows more", []*Node{planned("a", map[string]int32{"spread": 3})},
			[][]*Pod{web(2, pendingOf("spread", 3, "a", "a", "a")), pendingOf("small", 1)}, "spread-2 -> "},
		{"a spread counts the nominated pods of other needs", []*Node{planned("a", map[string]int32{"spread": 1, "medium": 1})},
			[][]*Pod{web(1, pendingOf("spread", 1, "a")), web(0, pendingOf("medium", 1)), pendingOf("small", 1)}, ""},
		{"a pod with anti-affinity cannot swap its place with one of its size", []*Node{planned("a", map[string]int32{"alone": 1})},
			[][]*Pod{pendingOf("alone", 1), pendingOf("small", 1)}, "alone-0 -> a"},
		{"a pod with anti-affinity can take a node from one of its size", []*Node{planned("a", map[string]int32{"small": 1})},
			[][]*Pod{pendingOf("alone", 1), pendingOf("small", 1)}, "small-0 -> a"},
		{"an existing node is first", []*Node{planned("a", map[string]int32{"large": 1}),
			planned("b", map[string]int32{"large": 1}, func(n *Node) { n.Exists = true })},
			[][]*Pod{pendingOf("large", 1), pendingOf("small", 9)}, "large-0 -> b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := describe(Changes(c.nodes, slices.Concat(c.pods...), nominateNeeds)); got != c.want {
				t.Errorf("changes are %q, want %q", got, c.want)
			}
		})
	}
}

// Many nominations would slow kube-scheduler down.
func TestOnlyTheLargestPodsAreNominated(t *testing.T) {
	var nodes []*Node
	for i := range maxNominated {
		nodes = append(nodes, planned(fmt.Sprint(i), map[string]int32{"large": 1, "medium": 1}))
	}
	pods := slices.Concat(pendingOf("medium", maxNominated), pendingOf("small", 1), pendingOf("large", maxNominated-1))
	changes := Changes(nodes, pods, nominateNeeds)
	if len(changes) != maxNominated || changes[maxNominated-2].Pod.Need != "large" || changes[maxNominated-1].Pod.Need != "medium" {
		t.Errorf("%d changes, want %d, the largest pods first: %s", len(changes), maxNominated, describe(changes))
	}
}

// In any state, Changes exceeds no plan and does not change nominations of other components. After its changes are written, all at once or
// step by step, it returns none.
func TestNominateConverges(t *testing.T) {
	kinds := []string{"large", "medium", "small", "urgent", "tiny", "elsewhere", "spread", "alone"}
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		names := []string{"a", "b", "c", "gone"}
		var nodes []*Node
		for _, name := range names[:random.IntN(4)] {
			plan := map[string]int32{}
			for _, need := range kinds {
				plan[need] = int32(random.IntN(4))
			}
			nodes = append(nodes, planned(name, plan, func(n *Node) { n.Exists = random.IntN(2) == 0 }))
		}
		var pods []*Pod
		for _, need := range kinds {
			for _, p := range pendingOf(need, random.IntN(8)) {
				if random.IntN(3) == 0 {
					p.Nominated = names[random.IntN(len(names))]
					p.Keep = random.IntN(4) == 0
				}
				if need == "spread" {
					web(1, []*Pod{p})
				}
				pods = append(pods, p)
			}
		}
		for round := 0; ; round++ {
			changes := Changes(nodes, pods, nominateNeeds)
			if len(changes) == 0 {
				break
			}
			if round > len(pods) {
				t.Fatalf("seed %d: still %s after %d rounds", seed, describe(changes), round)
			}
			for _, c := range changes[:1+random.IntN(len(changes))] {
				if c.Pod.Keep || c.Pod.Nominated == c.Node {
					t.Fatalf("seed %d: %+v -> %q", seed, c.Pod, c.Node)
				}
				c.Pod.Nominated = c.Node
			}
		}
		for _, node := range nodes {
			count := map[string]int32{}
			for _, p := range pods {
				if p.Nominated == node.Name && !p.Keep {
					count[p.Need]++
				}
			}
			for need, n := range count {
				if n > node.Plan[need] {
					t.Fatalf("seed %d: %d pods of %s are nominated for node %s, whose plan has %d", seed, n, need, node.Name, node.Plan[need])
				}
			}
		}
	}
}
