package ledger

import (
	"time"

	"github.com/drover-sh/drover/kueue/internal/room"
)

// Settle is how long stock is in doubt after a launch has used it. A count, UpcomingNodes and Nodes are separate objects, so a pass may see
// the nodes of a launch before the lower count. A lower count is no proof either: another launch or another cluster may have caused it.
const Settle = 5 * time.Second

// doubt is stock that a launch has stopped needing.
type doubt struct {
	hint  string
	nodes int32
	until time.Time
}

// Launch records the stock that an owner's launch still needs. If the launch goes on, what it needs less than in the last pass is in doubt.
// A launch without a call in a pass has ended, and leaves its stock to others at once.
func (s *Snapshot) Launch(owner string, needs Stock, goesOn bool) {
	used := s.need(owner, needs)
	if goesOn {
		s.settle(used)
	}
}

// Replace is Launch for pods of an admitted workload, some of which have room on upcoming nodes. New ones among these nodes are in doubt
// even if no pass has seen their stock: the autoscaler launches the machine of a lost node as soon as it is back, and the count that
// includes it may arrive later.
func (s *Snapshot) Replace(owner string, needs Stock, upcoming []room.Placement) {
	used := s.need(owner, needs)
	arrived := Stock{}
	for _, node := range room.NodesOf(upcoming) {
		hint := s.ledger.upcoming[node]
		if a := s.ledger.accounts[hint]; a != nil && a.unpromised > 0 {
			a.unpromised--
			arrived[hint]++
			used[hint] = max(used[hint], arrived[hint])
		}
	}
	s.settle(used)
}

// need records the stock that an owner needs, and returns what it needs less than in the last pass.
func (s *Snapshot) need(owner string, needs Stock) (used Stock) {
	s.ledger.launches[owner] = needs
	used = Stock{}
	for hint, before := range s.lastLaunches[owner] {
		if before > needs[hint] {
			used[hint] = before - needs[hint]
		}
	}
	return used
}

// settle puts stock in doubt for Settle.
func (s *Snapshot) settle(used Stock) {
	for hint, nodes := range used {
		d := doubt{hint, nodes, s.now.Add(Settle)}
		s.ledger.doubts = append(s.ledger.doubts, d)
		s.Doubt(d.hint, d.nodes, d.until)
	}
}

// Doubt puts nodes of a hint in doubt for the rest of the pass. until is when that is expected to end.
func (s *Snapshot) Doubt(hint string, nodes int32, until time.Time) {
	s.doubted[hint] += int64(nodes)
	if s.settled.IsZero() || until.Before(s.settled) {
		s.settled = until
	}
}

// InDoubt returns how many nodes of a hint launches may have used.
func (s *Snapshot) InDoubt(hint string) int64 { return s.doubted[hint] }

// Settled returns when the first doubt ends; zero if there is none.
func (s *Snapshot) Settled() time.Time { return s.settled }
