package plan

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
)

// describeState returns all that try has to restore. The order of loads and counts of zero have no meaning.
func describeState(p *placement) string {
	anti := maps.Clone(p.inDomain)
	maps.DeleteFunc(anti, func(_ domainOf, n int32) bool { return n == 0 })
	text := fmt.Sprintln(p.inZone, p.stock, p.left, anti, p.enlarged)
	for _, h := range p.hosts {
		text += fmt.Sprintf("%p %v %d %v %+v\n", h, h.free, h.pods, allotmentOf(h), h.marks)
	}
	for _, d := range p.demands {
		for _, zone := range p.zones {
			text += fmt.Sprintln(p.of(d).placed, p.of(d).counts[corev1.LabelTopologyZone][zone], p.members[d.unit][zone], p.of(d).setbacks)
		}
	}
	return text
}

func TestAFailedTryChangesNothing(t *testing.T) {
	offerings, c := complementary(3, 10)
	c.Limits = []Limit{{Unit: UnitCost, Left: 1000}}
	c.Needs[0].Profile.Spread = []capacity.Spread{{TopologyKey: corev1.LabelTopologyZone}}
	c.Needs[1].Profile.AntiAffinity = []capacity.AntiAffinity{{TopologyKey: corev1.LabelTopologyZone, Set: "set"}}
	c.Needs[2].Profile.Group = &capacity.Group{Name: "group", TopologyKey: corev1.LabelTopologyZone}
	rapid.Check(t, func(t *rapid.T) {
		p := newPlacement(prepare(offerings, c).problem)
		var change func(depth int)
		change = func(depth int) {
			for range rapid.IntRange(1, 8).Draw(t, "changes") {
				i := rapid.IntRange(len(p.machines)-1, len(p.hosts)-1).Draw(t, "host")
				h, d, pl := p.hosts[i], rapid.SampledFrom(p.demands).Draw(t, "demand"), rapid.SampledFrom(p.pools).Draw(t, "pool")
				steps := []func(){
					func() { p.place(h, d, 2) },
					func() { p.place(p.add(pl), d, 1) },
					func() { p.empty(h) },
					func() { p.withdraw(d.unit, everyHost) },
					func() { assign(p, &h.leaving, true) },
					func() { assign(p, &h.keeps, h.keeps+1) },
					func() { assign(p, &h.full, including(h.full, d)) },
					func() { p.keepFree(h, spareRoom) },
					func() { p.setSetback(d, pl.poolName, setback{}) },
					func() { p.raiseStock(pl, 1) },
					func() { p.raiseLimit(0, 0.1) },
					func() { p.dropEmpty() },
				}
				if h.added() {
					steps = append(steps, func() { p.improve(p.changingPool(i, func() *pool { return pl })) },
						func() { p.improve(p.replacing([]*host{h}, func() []*host { return []*host{newHost(pl)} })) })
				}
				if depth < 3 {
					steps = append(steps, slices.Repeat([]func(){func() {
						before := describeState(p)
						if !p.try(func() bool { change(depth + 1); return rapid.Bool().Draw(t, "succeeds") }) && describeState(p) != before {
							t.Fatalf("try has left\n%s\ninstead of\n%s", describeState(p), before)
						}
					}}, 4)...)
				}
				rapid.SampledFrom(steps).Draw(t, "step")()
			}
		}
		change(0)
	})
}
