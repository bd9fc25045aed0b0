package admission

import (
	"maps"
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/ledger"
)

// A NodeShape is still a node of the World.
var _ = World{Nodes: []NodeShape{{Labels: map[string]string{}, Allocatable: capacity.Resources{}}}}

func TestDeprecatedMethodsChangeOnlyTheirPromise(t *testing.T) {
	l := NewLedger()
	ended := promise("ended", 1, 0, false)
	for _, p := range []Promise{ended, promise("admitted", 2, 0, false), promise("waiting", 4, 0, false), promise("gone", 8, 0, false)} {
		l.Promise(p)
	}
	l.End("ended")
	l.Admitted("admitted")
	l.End("unknown")
	l.Admitted("unknown")
	l.Keep(map[string]bool{"ended": true, "admitted": true, "waiting": true})

	type state struct {
		known, admitted bool
		nodes           int32
	}
	for key, want := range map[string]state{
		"ended": {known: true}, "admitted": {true, true, 2}, "waiting": {true, false, 4}, "gone": {}, "unknown": {},
	} {
		p, known := l.Get(key)
		if got := (state{known, p.Admitted, p.Nodes["a"]}); got != want {
			t.Errorf("%s: %+v, want %+v", key, got, want)
		}
	}
	if got := l.Keys(); !slices.Equal(got, []string{"admitted", "waiting"}) {
		t.Errorf("promises with nodes: %v", got)
	}
	if ended.Nodes["a"] != 1 {
		t.Error("End has changed the caller's map")
	}
}

func TestDeprecatedPromisedNodesAreACopyOfTheTotals(t *testing.T) {
	p := newPass(t, nil, nil, booking.NewClaims())
	if got := p.PromisedNodes(); len(got) != 0 {
		t.Errorf("without promises: %v", got)
	}
	p.memory.Ledger.Promise(ledger.Promise{Key: "first", Nodes: map[string]int32{"a": 1, "b": 4}})
	p.memory.Ledger.Promise(ledger.Promise{Key: "second", Nodes: map[string]int32{"a": 2}})
	clear(p.PromisedNodes())
	if got, want := p.PromisedNodes(), map[string]int32{"a": 3, "b": 4}; !maps.Equal(got, want) {
		t.Errorf("promised nodes: %v, want %v", got, want)
	}
}
