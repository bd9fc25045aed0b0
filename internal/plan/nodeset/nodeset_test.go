package nodeset_test

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/drover-sh/drover/internal/plan/nodeset"
)

const zones = 3

// randomProblem has a counter for each lot, and one quota.
func randomProblem(random *rand.Rand) *nodeset.Problem {
	p := &nodeset.Problem{Counters: 1 + random.IntN(12), NodesInZone: make([]int32, zones), IgnoresPlans: random.IntN(2) == 0}
	p.Quotas = []float64{float64(5 + random.IntN(30))}
	for size := int64(100); size <= 1600; size *= 2 {
		for zone := range zones {
			room := []int64{size, size << random.IntN(3)}
			p.Types = append(p.Types, nodeset.Type{Cost: float64(size + 20), Zone: zone, Room: room, Stock: random.Int32N(8), Uses: []float64{1}})
		}
	}
	for i := range p.Counters {
		group := nodeset.PodGroup{Pods: 1 + random.Int32N(8), Request: []int64{1 + random.Int64N(100), random.Int64N(100)}, Counters: []int{i}}
		for range p.Types {
			group.Accepts = append(group.Accepts, random.IntN(8) > 0)
		}
		group.Caps = []nodeset.Cap{
			{Counter: i, Level: nodeset.Level(random.IntN(2)), OnNode: 1 + random.Int32N(3)},
			{Counter: i, Level: 2, InZone: slices.Repeat([]int32{max(1, group.Pods-1)}, zones)},
		}
		p.Groups = append(p.Groups, group)
	}
	return p
}

// fault returns what is wrong with a result; empty if nothing is.
func fault(p *nodeset.Problem, r *nodeset.Result) string {
	placed := map[int]int32{}
	launched := map[int]int32{}
	inZone := map[[2]int]int32{}
	for _, n := range r.Nodes {
		t := p.Types[n.Type]
		launched[n.Type]++
		if launched[n.Type] > t.Stock || float64(len(r.Nodes)) > p.Quotas[0] {
			return "the stock or the quota is exceeded"
		}
		free := slices.Clone(t.Room)
		onNode := map[int]int32{}
		for _, i := range n.Groups {
			group := p.Groups[i]
			placed[i]++
			onNode[i]++
			inZone[[2]int{i, t.Zone}]++
			free[0] -= group.Request[0]
			free[1] -= group.Request[1]
			switch {
			case !group.Accepts[n.Type] || slices.Min(free) < 0:
				return "a pod cannot run on its node"
			case group.Caps[0].Level <= r.Level && onNode[i] > group.Caps[0].OnNode:
				return "a cap by node is exceeded"
			case group.Caps[1].Level <= r.Level && inZone[[2]int{i, t.Zone}] > group.Caps[1].InZone[t.Zone]:
				return "a cap by zone is exceeded"
			}
		}
	}
	for i, group := range p.Groups {
		if placed[i] != group.Pods {
			return "a lot has another number of pods"
		}
	}
	return ""
}

func TestResultsAreValidAndRepeatWithinTheEffort(t *testing.T) {
	const problems, effort = 300, 50_000
	solved := 0
	for seed := range uint64(problems) {
		p := randomProblem(rand.New(rand.NewPCG(seed, 0)))
		level := nodeset.Level(seed % 3)
		result, spent := nodeset.Search(p, level, effort)
		if again, _ := nodeset.Search(p, level, effort); !reflect.DeepEqual(result, again) {
			t.Errorf("seed %d: the second result differs", seed)
		}
		if spent > effort+effort/100 {
			t.Errorf("seed %d: spent %d of %d", seed, spent, effort)
		}
		if result == nil {
			continue
		}
		solved++
		if why := fault(p, result); why != "" || result.Level < level {
			t.Errorf("seed %d: level %d, want %d: %s", seed, result.Level, level, why)
		}
	}
	if solved < problems*8/10 {
		t.Errorf("only %d of %d problems were solved", solved, problems)
	}
}
