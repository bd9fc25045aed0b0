package model

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// describeState returns all that Try has to restore. The order of a node's pod counts and counts of zero are not part of it.
func describeState(p *Placement) string {
	inDomain := maps.Clone(p.inDomain)
	maps.DeleteFunc(inDomain, func(_ domainOf, n int32) bool { return n == 0 })
	text := fmt.Sprintln(p.NodesInZone, p.Stock, p.LimitsLeft, inDomain, p.EnlargedAtLimit, p.NoNewHeadroom, p.journal.version)
	for _, node := range p.Nodes {
		text += fmt.Sprintf("%p %v %d %+v\n", node, node.Free, node.Pods, node.Marks)
		for _, count := range slices.SortedFunc(slices.Values(node.PodCounts), ByNeed) {
			text += fmt.Sprintln(count.Need.ID, count.Pods)
		}
	}
	for _, need := range p.Needs {
		state := p.StateOf(need)
		for _, zone := range p.Zones {
			text += fmt.Sprintln(state.Placed, state.Counts[zoneKey][zone], p.members[need.Unit][zone], state.Backoffs)
		}
	}
	return text
}

func TestAFailedTryChangesNothing(t *testing.T) {
	c := cluster{needs: []podneeds.Need{
		need("spread", func(p *podneeds.Profile) { p.Spread = []podneeds.Spread{{TopologyKey: zoneKey}} }),
		need("apart", func(p *podneeds.Profile) {
			p.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: zoneKey, Set: "set"}}
		}),
		need("group", func(p *podneeds.Profile) { p.Group = &podneeds.Group{Name: "group", TopologyKey: zoneKey} }),
	}}
	rapid.Check(t, func(t *rapid.T) {
		p := c.placement()
		var change func(depth int)
		change = func(depth int) {
			for range rapid.IntRange(1, 8).Draw(t, "changes") {
				i := rapid.IntRange(0, len(p.Nodes)-1).Draw(t, "host")
				steps := changesOf(p, i, rapid.SampledFrom(p.Needs).Draw(t, "demand"), rapid.SampledFrom(p.Shortlist).Draw(t, "pool"))
				nested := func() {
					before := describeState(p)
					kept := p.Try(func() bool {
						change(depth + 1)
						return rapid.Bool().Draw(t, "succeeds")
					})
					if after := describeState(p); !kept && after != before {
						t.Fatalf("Try has left\n%s\ninstead of\n%s", after, before)
					}
				}
				if depth < 3 {
					steps = append(steps, slices.Repeat([]func(){nested}, 6)...)
				}
				rapid.SampledFrom(steps).Draw(t, "step")()
			}
		}
		change(0)
	})
}

// changesOf returns a call of each method that changes a placement.
func changesOf(p *Placement, i int, need *Need, pool *Pool) []func() {
	node := p.Nodes[i]
	steps := []func(){
		func() { p.Place(node, need, 2) },
		func() { p.Place(p.AddNode(pool), need, 1) },
		func() { p.RemoveAllPods(node) },
		func() { p.RemoveUnit(need.Unit, AnyNode) },
		func() { Assign(p, &node.TargetUsage, node.TargetUsage+1) },
		func() { Assign(p, &node.FullFor, AppendUnique(node.FullFor, need)) },
		func() { Assign(p, &p.EnlargedAtLimit, !p.EnlargedAtLimit) },
		func() { p.KeepFree(node, SpareRoom) },
		func() { p.SetBackoff(need, pool.PoolName, Backoff{}) },
		func() { p.SetBackoff(need, PoolName{}, Backoff{}) },
		func() { p.RaiseStock(pool, 1) },
		func() { p.RaiseLimit(0, 0.7) },
		func() { p.DropEmpty() },
	}
	if node.IsNew() {
		draft := NewDraft(pool)
		draft.PodCounts = slices.Clone(node.PodCounts)
		steps = append(steps, func() { p.TryProposal(p.ProposePool(i, func() *Pool { return pool })) },
			func() { p.TryProposal(p.ProposeReplacement([]*Node{node}, func() []*Node { return []*Node{draft} })) })
	}
	return steps
}
