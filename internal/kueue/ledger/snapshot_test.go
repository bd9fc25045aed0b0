package ledger

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

var onePod = []nodefit.PodSet{{Count: 1, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 1}}}}

func oneNode(Victims) []*fit.Node {
	return fit.Together([]fit.Node{fit.Cluster{}.New("n", nil, nil, capacity.Resources{"cpu": 1})})
}

func below(priority int32) Victims { return Victims{By: Scheduler, Below: priority} }

func fits(r *nodefit.Room) bool { return len(r.Members()) > 0 }

func TestHeldRoomIsFreeOnlyForPodsThatWouldPreempt(t *testing.T) {
	for kind, preemptible := range map[Kind]bool{Waiting: true, Moving: true, Reserved: true, Launching: false} {
		s := New().Begin(Nodes{Ready: oneNode(Victims{}), Vacated: oneNode}, time.Time{})
		view := s.For("", onePod)
		held := []nodefit.Placement{view.Vacated(below(5)).Place(onePod)}
		nodefit.GiveBackAll(held)
		s.Assume(Assumption{Kind: kind, Priority: 5, Room: held})
		got := [...]bool{fits(view.Ready()), fits(view.Vacated(below(4))), fits(view.Vacated(below(5))), fits(view.Vacated(below(6)))}
		if want := [...]bool{false, false, false, preemptible}; got != want {
			t.Errorf("kind %d: room without preemption and for the priorities 4 to 6 is %v, want %v", kind, got, want)
		}
	}
}

func TestAClosureAppliesToItsQueue(t *testing.T) {
	s := New().Begin(Nodes{Ready: oneNode(Victims{})}, time.Time{})
	s.Assume(Assumption{Kind: Reserved, NewNodes: map[string][]*fit.Node{"h": oneNode(Victims{})}})
	s.Block(Block{Queue: "a", Nodes: []string{"n"}, Offerings: []string{"h"}})
	for queue, want := range map[string]int{"a": 0, "b": 2, "": 2} {
		if got := len(s.For(queue, onePod).Certain().Members()); got != want || s.Blocked("h", queue) != (want == 0) {
			t.Errorf("queue %q sees %d nodes, want %d; its hint is closed: %t", queue, got, want, s.Blocked("h", queue))
		}
	}
}

func TestStockThatALaunchHasUsedIsUnconfirmedForAWhile(t *testing.T) {
	l := New()
	start := time.Unix(0, 0)
	l.Begin(Nodes{}, start).RecordLaunch("w", Stock{"h": 3}, false)
	for _, c := range []struct {
		after time.Duration
		want  int64
	}{{0, 2}, {inflight.Settle - 1, 2}, {inflight.Settle, 0}} {
		s := l.Begin(Nodes{}, start.Add(c.after))
		s.RecordLaunch("w", Stock{"h": 1}, true)
		if got := s.Unconfirmed("h"); got != c.want {
			t.Errorf("after %s, %d nodes are in doubt, want %d", c.after, got, c.want)
		}
	}
}
