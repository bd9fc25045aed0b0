package model

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

func spreadOver(key string) func(*podneeds.Profile) {
	return func(p *podneeds.Profile) { p.Spread = []podneeds.Spread{{TopologyKey: key}} }
}

// checkIndexes compares the indexes with a visit of each node.
func checkIndexes(t interface{ Fatalf(string, ...any) }, p *Placement, need *Need) {
	var got, want []*Node
	for queue := p.NodesWithRoom(need, NodeFilter{}, AnyNode); len(queue) > 0; {
		got = append(got, queue.Pop())
	}
	for _, node := range FullestFirst(p.Nodes, func(node *Node) bool { return p.PodsThatFit(node, need, ForNewPods) > 0 }) {
		want = append(want, node.Node)
	}
	slices.SortStableFunc(want, func(a, b *Node) int { return mathutil.TrueFirst(b.Reclaiming(), a.Reclaiming()) })
	if !slices.Equal(got, want) {
		t.Fatalf("the candidates are %v, want %v", got, want)
	}
	want = slices.DeleteFunc(slices.Clone(p.Nodes), func(node *Node) bool { return node.PodsOf(need) == 0 })
	if got := p.NodesOf(need); !slices.Equal(got, want) {
		t.Fatalf("the pods are on %v, want %v", got, want)
	}
	for node, pods := range p.PlacesOf(need) {
		if pods != node.PodsOf(need) {
			t.Fatalf("a host is listed with %d pods, and has %d", pods, node.PodsOf(need))
		}
	}
}

func TestTheIndexesFollowEveryChange(t *testing.T) {
	c := cluster{needs: []podneeds.Need{need("spread", spreadOver(zoneKey)), need("plain", nil)}}
	rapid.Check(t, func(t *rapid.T) {
		p := c.placement()
		var change func(depth int)
		change = func(depth int) {
			for range rapid.IntRange(1, 12).Draw(t, "changes") {
				i := rapid.IntRange(0, len(p.Nodes)-1).Draw(t, "host")
				need := rapid.SampledFrom(p.Needs).Draw(t, "demand")
				steps := changesOf(p, i, need, rapid.SampledFrom(p.Shortlist).Draw(t, "pool"))
				steps = append(steps, func() { Assign(p, &p.Nodes[i%2].Leaving, true) })
				if depth < 2 {
					steps = append(steps, slices.Repeat([]func(){func() { p.DryRun(func() { change(depth + 1) }) }}, 4)...)
				}
				rapid.SampledFrom(steps).Draw(t, "step")()
				if rapid.Bool().Draw(t, "reads") {
					checkIndexes(t, p, need)
				}
			}
		}
		change(0)
	})
}

func TestTheIndexesFollowManyChangesAtOnce(t *testing.T) {
	p := cluster{needs: []podneeds.Need{need("plain", nil)}}.placement()
	need := p.Needs[0]
	for range 2 {
		for i := range 2 * manyChanges {
			p.Place(p.AddNode(p.Shortlist[i%2]), need, int32(i%5))
		}
		checkIndexes(t, p, need)
		p.DropEmpty()
	}
}

// The constraint lists only some of the nodes of a large cluster.
func TestTheFloorByHostNameRisesOnlyWhenEachNodeHasAPod(t *testing.T) {
	for nodes, wanted := range map[int]int32{10: 1, 11: 0, 1000: 0} {
		p := cluster{needs: []podneeds.Need{need("spread", spreadOver(HostnameKey))}}.placement()
		for len(p.Nodes) < nodes {
			p.AddNode(p.Shortlist[0])
		}
		need := p.Needs[0]
		skew := p.NewSkews(need)[0]
		for _, node := range p.Nodes[:need.Count] {
			p.Place(node, need, 1)
		}
		skew.UpdateGlobalMin()
		if skew.GlobalMin != wanted || len(skew.Nodes) > 11 {
			t.Errorf("with ten pods on %d hosts, the floor is %d and %d hosts are listed; want %d, and at most 11", nodes, skew.GlobalMin, len(skew.Nodes), wanted)
		}
	}
}
