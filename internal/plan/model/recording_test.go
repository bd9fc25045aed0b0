package model

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func describeOrder(p *Placement) (text string) {
	for _, node := range p.Nodes {
		for _, count := range node.PodCounts {
			text += fmt.Sprintf("%p %s\n", node, count.Need.ID)
		}
	}
	return text
}

func TestASimulationChangesNothingAndItsReplayRepeatsIt(t *testing.T) {
	c := cluster{needs: []podneeds.Need{
		need("spread", func(p *podneeds.Profile) { p.Spread = []podneeds.Spread{{TopologyKey: zoneKey}} }),
		need("apart", func(p *podneeds.Profile) {
			p.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: zoneKey, Set: "set"}}
		}),
		need("group", func(p *podneeds.Profile) { p.Group = &podneeds.Group{Name: "group", TopologyKey: zoneKey} }),
	}}
	rapid.Check(t, func(t *rapid.T) {
		p := c.placement()
		for _, need := range p.Needs {
			p.Place(p.Nodes[0], need, 1)
		}
		change := func() {
			i := rapid.IntRange(0, len(p.Nodes)-1).Draw(t, "node")
			steps := changesOf(p, i, rapid.SampledFrom(p.Needs).Draw(t, "need"), rapid.SampledFrom(p.Shortlist).Draw(t, "pool"))
			step := rapid.SampledFrom(steps).Draw(t, "step")
			p.Try(func() bool {
				step()
				return rapid.Bool().Draw(t, "succeeds")
			})
		}
		before := describeState(p)
		var simulated string
		recording := p.Simulate(func() {
			for range rapid.IntRange(1, 30).Draw(t, "changes") {
				change()
			}
			simulated = describeState(p) + describeOrder(p)
		})
		if after := describeState(p); after != before {
			t.Fatalf("the simulation has left\n%s\ninstead of\n%s", after, before)
		}
		p.DryRun(func() { p.Replay(recording) })
		if after := describeState(p); after != before {
			t.Fatalf("undoing the replay has left\n%s\ninstead of\n%s", after, before)
		}
		p.Replay(recording)
		if replayed := describeState(p) + describeOrder(p); replayed != simulated {
			t.Fatalf("the replay has left\n%s\ninstead of\n%s", replayed, simulated)
		}
	})
}
