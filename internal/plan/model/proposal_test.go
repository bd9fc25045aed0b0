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
		// taken pods leave the removed node, and placed pods come to a machine.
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
			need := p.Needs[0]
			pool := p.Shortlist[0]
			node := p.AddNode(pool)
			p.Place(node, need, 2)
			before := describeState(p)
			pack := func() bool {
				if p.Stock[pool.Index] != pool.Available || p.PodsThatFit(node, need, ForNewPods) != 0 {
					t.Error("the packer finds the removed host in use")
				}
				p.Place(node, need, -test.taken)
				p.Place(p.Nodes[0], need, test.placed)
				return !test.gaveUp
			}
			kept := p.TryProposal(Proposal{Removes: []*Node{node}, Pack: pack, Better: test.better, Guards: test.guards})
			if changed := describeState(p) != before; kept != test.kept || changed != test.kept {
				t.Fatalf("kept: %t, changed: %t, want %t", kept, changed, test.kept)
			}
			p.DropEmpty()
			if got, wanted := p.Stock[pool.Index], pool.Available-int32(len(p.NewNodes())); got != wanted {
				t.Errorf("the stock is %d, want %d", got, wanted)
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
		"no stock":            {pods: 2, prepare: func(p *Placement) { p.RaiseStock(p.Shortlist[0], -100) }},
		"a limit":             {pods: 2, prepare: func(p *Placement) { p.RaiseLimit(0, -999.95) }},
	} {
		t.Run(name, func(t *testing.T) {
			p := cluster{needs: []podneeds.Need{need("web", inZoneA)}}.placement()
			need := p.Needs[0]
			nodes := []*Node{p.AddNode(p.Shortlist[0]), p.AddNode(p.Shortlist[0])}
			draft := NewDraft(p.Shortlist[test.pool])
			for _, node := range nodes {
				p.Place(node, need, test.pods)
				draft.Put(need, test.pods)
			}
			if test.prepare != nil {
				test.prepare(p)
			}
			if kept := p.TryProposal(p.ProposeReplacement(nodes, func() []*Node { return []*Node{draft} })); kept != test.kept {
				t.Errorf("kept: %t, want %t", kept, test.kept)
			}
		})
	}
}

func TestAnOutcomeTellsNewNodesFromEmptyMachinesThatGetPods(t *testing.T) {
	p := cluster{needs: []podneeds.Need{need("web", nil)}}.placement()
	need := p.Needs[0]
	busy := p.Nodes[0]
	empty := p.Nodes[1]
	p.Place(busy, need, 1)
	var added *Node
	pack := func() bool {
		added = p.AddNode(p.Shortlist[0])
		p.AddNode(p.Shortlist[1]) // it gets no pod
		for _, node := range []*Node{busy, empty, added} {
			p.Place(node, need, 1)
		}
		return true
	}
	expected := func(o Outcome) bool {
		launched := o.LaunchedNodes()
		reused := o.ReusedNodes()
		return len(launched) == 1 && launched[0] == added && len(reused) == 1 && reused[0] == empty && o.PlacesMore()
	}
	if !p.TryProposal(Proposal{Pack: pack, Better: expected}) {
		t.Error("the outcome is not one new node, one reused machine and more pods")
	}
}
