package ledger

import "time"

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
	s.ledger.launches[owner] = needs
	if !goesOn {
		return
	}
	for hint, before := range s.lastLaunches[owner] {
		if used := before - needs[hint]; used > 0 {
			d := doubt{hint, used, s.now.Add(Settle)}
			s.ledger.doubts = append(s.ledger.doubts, d)
			s.Doubt(d.hint, d.nodes, d.until)
		}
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
