package ledger

import (
	"time"

	"github.com/drover-sh/drover/internal/kueue/inflight"
)

// This file has the timer for counts without a position. A pass may see the nodes of a launch before the lower count, and a lower count is no
// proof either: another launch or another cluster may have caused it. So the stock of a launch is in doubt for inflight.Settle.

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
			s.keepInDoubt(doubt{hint: hint, nodes: used, until: s.now.Add(inflight.Settle)})
		}
	}
}

// DateUpcoming records when the upcoming nodes of the last Observe were first seen.
func (l *Ledger) DateUpcoming(now time.Time) {
	settles := make(map[string]time.Time, len(l.upcoming))
	for node := range l.upcoming {
		settles[node] = now.Add(inflight.Settle)
		if at, known := l.settles[node]; known {
			settles[node] = at
		}
	}
	l.settles = settles
}

// Replacements puts the stock of new upcoming nodes in doubt, on which an owner replaces lost pods. Call it before Launch. No pass may have
// seen that stock: the autoscaler launches the machine of a lost node as soon as it is back, and the count that includes it may arrive later.
func (s *Snapshot) Replacements(owner string, nodes []string) {
	for _, node := range nodes {
		until := s.ledger.settles[node]
		if !s.now.Before(until) {
			continue
		}
		s.ledger.settles[node] = time.Time{}
		hint := s.ledger.upcoming[node]
		s.keepInDoubt(doubt{hint: hint, nodes: 1, until: until})
		if last := s.lastLaunches[owner]; last[hint] > 0 {
			last[hint]-- // or Launch would count the node again
		}
	}
}

// keepInDoubt adds a doubt to this pass and to later ones, unless the count has a position.
func (s *Snapshot) keepInDoubt(d doubt) {
	if s.lags[d.hint] != nil {
		return
	}
	s.ledger.doubts = append(s.ledger.doubts, d)
	s.Doubt(d.hint, d.nodes, d.until)
}

// Doubt puts nodes of a hint in doubt for the rest of the pass. until is when that is expected to end.
func (s *Snapshot) Doubt(hint string, nodes int32, until time.Time) {
	s.doubted[hint] += int64(nodes)
	s.ledger.changes++
	if s.settled.IsZero() || until.Before(s.settled) {
		s.settled = until
	}
}

// InDoubt returns how many nodes of a hint launches may have used.
func (s *Snapshot) InDoubt(hint string) int64 { return s.doubted[hint] }

// HasDoubts reports whether any stock is in doubt.
func (s *Snapshot) HasDoubts() bool { return len(s.doubted) > 0 }

// Settled returns when the first doubt ends without an event; zero: never.
func (s *Snapshot) Settled() time.Time { return s.settled }
