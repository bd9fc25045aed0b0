package model

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// describeState returns all that Try has to restore. The order of a host's loads and counts of zero are not part of it.
func describeState(p *Placement) string {
	inDomain := maps.Clone(p.inDomain)
	maps.DeleteFunc(inDomain, func(_ domainOf, n int32) bool { return n == 0 })
	text := fmt.Sprintln(p.InZone, p.Stock, p.Left, inDomain, p.Enlarged, p.NoNewHeadroom, p.journal.version)
	for _, h := range p.Hosts {
		text += fmt.Sprintf("%p %v %d %+v\n", h, h.Free, h.Pods, h.Marks)
		for _, l := range slices.SortedFunc(slices.Values(h.Loads), ByDemand) {
			text += fmt.Sprintln(l.Demand.ID, l.Pods)
		}
	}
	for _, d := range p.Demands {
		t := p.TallyOf(d)
		for _, zone := range p.Zones {
			text += fmt.Sprintln(t.Placed, t.Counts[zoneKey][zone], p.members[d.Unit][zone], t.Setbacks)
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
				i := rapid.IntRange(0, len(p.Hosts)-1).Draw(t, "host")
				steps := changesOf(p, i, rapid.SampledFrom(p.Demands).Draw(t, "demand"), rapid.SampledFrom(p.Pools).Draw(t, "pool"))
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
func changesOf(p *Placement, i int, d *Demand, pl *Pool) []func() {
	h := p.Hosts[i]
	steps := []func(){
		func() { p.Place(h, d, 2) },
		func() { p.Place(p.Add(pl), d, 1) },
		func() { p.Empty(h) },
		func() { p.Withdraw(d.Unit, EveryHost) },
		func() { Assign(p, &h.Keeps, h.Keeps+1) },
		func() { Assign(p, &h.Full, Including(h.Full, d)) },
		func() { Assign(p, &p.Enlarged, !p.Enlarged) },
		func() { p.KeepFree(h, SpareRoom) },
		func() { p.SetSetback(d, pl.PoolName, Setback{}) },
		func() { p.SetSetback(d, PoolName{}, Setback{}) },
		func() { p.RaiseStock(pl, 1) },
		func() { p.RaiseLimit(0, 0.7) },
		func() { p.DropEmpty() },
	}
	if h.Added() {
		draft := NewHost(pl)
		draft.Loads = slices.Clone(h.Loads)
		steps = append(steps, func() { p.Improve(p.ChangingPool(i, func() *Pool { return pl })) },
			func() { p.Improve(p.Replacing([]*Host{h}, func() []*Host { return []*Host{draft} })) })
	}
	return steps
}
