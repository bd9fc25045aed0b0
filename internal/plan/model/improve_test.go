package model

import (
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestARevisionIsKeptOnlyIfEveryCheckPasses(t *testing.T) {
	yes := func(Outcome) bool { return true }
	no := func(Outcome) bool { return false }
	for name, test := range map[string]struct {
		// taken pods leave the removed host, and placed pods come to a machine.
		taken, placed int32
		gaveUp        bool
		better        func(Outcome) bool
		guards        []Guard
		kept          bool
	}{
		"all pods move":          {taken: 2, placed: 2, better: yes, guards: []Guard{yes}, kept: true},
		"nothing is compared":    {taken: 2, placed: 2, kept: true},
		"the packer gives up":    {taken: 2, placed: 2, gaveUp: true},
		"the packer loses a pod": {taken: 2, placed: 1},
		"a pod stays behind":     {taken: 1, placed: 1},
		"it is no better":        {taken: 2, placed: 2, better: no},
		"a guard refuses":        {taken: 2, placed: 2, guards: []Guard{yes, no}},
	} {
		t.Run(name, func(t *testing.T) {
			p := cluster{needs: []podneeds.Need{need("web", nil)}}.placement()
			d := p.Demands[0]
			pl := p.Pools[0]
			h := p.Add(pl)
			p.Place(h, d, 2)
			before := describeState(p)
			pack := func() bool {
				if p.Stock[pl.Index] != pl.Available || p.Room(h, d, ForNewPods) != 0 {
					t.Error("the packer finds the removed host in use")
				}
				p.Place(h, d, -test.taken)
				p.Place(p.Hosts[0], d, test.placed)
				return !test.gaveUp
			}
			kept := p.Improve(Revision{Removes: []*Host{h}, Pack: pack, Better: test.better, Guards: test.guards})
			if changed := describeState(p) != before; kept != test.kept || changed != test.kept {
				t.Fatalf("kept: %t, changed: %t, want %t", kept, changed, test.kept)
			}
			p.DropEmpty()
			if got, want := p.Stock[pl.Index], pl.Available-int32(len(p.AddedHosts())); got != want {
				t.Errorf("the stock is %d, want %d", got, want)
			}
		})
	}
}

func TestAProposalThatIsNotFeasibleIsRefused(t *testing.T) {
	inZoneA := func(p *podneeds.Profile) {
		p.Requirements = []capacity.Requirement{{Key: zoneKey, Operator: capacity.OperatorIn, Values: []string{"a"}}}
	}
	for name, test := range map[string]struct {
		pods    int32
		pool    int
		prepare func(*Placement)
		kept    bool
	}{
		"a node for all pods": {pods: 2, kept: true},
		"too little room":     {pods: 3},
		"a wrong zone":        {pods: 2, pool: 1},
		"no stock":            {pods: 2, prepare: func(p *Placement) { p.RaiseStock(p.Pools[0], -100) }},
		"a limit":             {pods: 2, prepare: func(p *Placement) { p.RaiseLimit(0, -999.95) }},
	} {
		t.Run(name, func(t *testing.T) {
			p := cluster{needs: []podneeds.Need{need("web", inZoneA)}}.placement()
			d := p.Demands[0]
			hosts := []*Host{p.Add(p.Pools[0]), p.Add(p.Pools[0])}
			draft := NewHost(p.Pools[test.pool])
			for _, h := range hosts {
				p.Place(h, d, test.pods)
				draft.Put(d, test.pods)
			}
			if test.prepare != nil {
				test.prepare(p)
			}
			if kept := p.Improve(p.Replacing(hosts, func() []*Host { return []*Host{draft} })); kept != test.kept {
				t.Errorf("kept: %t, want %t", kept, test.kept)
			}
		})
	}
}

func TestAnOutcomeTellsNewNodesFromEmptyMachinesThatGetPods(t *testing.T) {
	p := cluster{needs: []podneeds.Need{need("web", nil)}}.placement()
	d := p.Demands[0]
	busy := p.Hosts[0]
	empty := p.Hosts[1]
	p.Place(busy, d, 1)
	var added *Host
	pack := func() bool {
		added = p.Add(p.Pools[0])
		p.Add(p.Pools[1]) // it gets no pod
		for _, h := range []*Host{busy, empty, added} {
			p.Place(h, d, 1)
		}
		return true
	}
	expected := func(o Outcome) bool {
		launched := o.Launched()
		reused := o.Reused()
		return len(launched) == 1 && launched[0] == added && len(reused) == 1 && reused[0] == empty && o.PlacesMore()
	}
	if !p.Improve(Revision{Pack: pack, Better: expected}) {
		t.Error("the outcome is not one new node, one reused machine and more pods")
	}
}
