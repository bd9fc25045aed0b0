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

// checkIndexes compares the indexes with a visit of each host.
func checkIndexes(t interface{ Fatalf(string, ...any) }, p *Placement, d *Demand) {
	var got, want []*Host
	for queue := p.Candidates(d, Where{}, EveryHost); len(queue) > 0; {
		got = append(got, queue.Pop())
	}
	for _, h := range FullestFirst(p.Hosts, func(h *Host) bool { return p.Room(h, d, ForNewPods) > 0 }) {
		want = append(want, h.Host)
	}
	slices.SortStableFunc(want, func(a, b *Host) int { return mathutil.TrueFirst(b.Reclaiming(), a.Reclaiming()) })
	if !slices.Equal(got, want) {
		t.Fatalf("the candidates are %v, want %v", got, want)
	}
	want = slices.DeleteFunc(slices.Clone(p.Hosts), func(h *Host) bool { return h.PodsOf(d) == 0 })
	if got := p.HostsOf(d); !slices.Equal(got, want) {
		t.Fatalf("the pods are on %v, want %v", got, want)
	}
	for h, pods := range p.PlacesOf(d) {
		if pods != h.PodsOf(d) {
			t.Fatalf("a host is listed with %d pods, and has %d", pods, h.PodsOf(d))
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
				i := rapid.IntRange(0, len(p.Hosts)-1).Draw(t, "host")
				d := rapid.SampledFrom(p.Demands).Draw(t, "demand")
				steps := changesOf(p, i, d, rapid.SampledFrom(p.Pools).Draw(t, "pool"))
				steps = append(steps, func() { Assign(p, &p.Hosts[i%2].Leaving, true) })
				if depth < 2 {
					steps = append(steps, slices.Repeat([]func(){func() { p.Suppose(func() { change(depth + 1) }) }}, 4)...)
				}
				rapid.SampledFrom(steps).Draw(t, "step")()
				if rapid.Bool().Draw(t, "reads") {
					checkIndexes(t, p, d)
				}
			}
		}
		change(0)
	})
}

func TestTheIndexesFollowManyChangesAtOnce(t *testing.T) {
	p := cluster{needs: []podneeds.Need{need("plain", nil)}}.placement()
	d := p.Demands[0]
	for range 2 {
		for i := range 2 * manyChanges {
			p.Place(p.Add(p.Pools[i%2]), d, int32(i%5))
		}
		checkIndexes(t, p, d)
		p.DropEmpty()
	}
}

// The constraint lists only some of the hosts of a large cluster.
func TestTheFloorByHostNameRisesOnlyWhenEachHostHasAPod(t *testing.T) {
	for hosts, want := range map[int]int32{10: 1, 11: 0, 1000: 0} {
		p := cluster{needs: []podneeds.Need{need("spread", spreadOver(HostnameKey))}}.placement()
		for len(p.Hosts) < hosts {
			p.Add(p.Pools[0])
		}
		d := p.Demands[0]
		k := p.NewSkews(d)[0]
		for _, h := range p.Hosts[:d.Count] {
			p.Place(h, d, 1)
		}
		k.SetFloor()
		if k.Floor != want || len(k.Hosts) > 11 {
			t.Errorf("with ten pods on %d hosts, the floor is %d and %d hosts are listed; want %d, and at most 11", hosts, k.Floor, len(k.Hosts), want)
		}
	}
}
