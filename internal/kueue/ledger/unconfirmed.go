package ledger

import (
	"time"

	"github.com/drover-sh/drover/internal/kueue/inflight"
)

// This file has the timer for counts without a position. A pass may see the nodes of a launch before it sees the lower count. A lower count
// proves nothing either, as another launch or another cluster may have caused it. So the stock that a launch has used counts as unconfirmed for
// inflight.Settle.

// unconfirmedStock is stock that a launch has probably used, and that the count of its offering may still show.
type unconfirmedStock struct {
	offering string
	nodes    int32
	until    time.Time
}

// RecordLaunch records the stock that an owner's launch still needs. If the launch continues and needs less than in the last pass, the
// difference becomes unconfirmed. If a pass does not record a launch, that launch has ended, and other workloads get its stock at once.
func (s *Snapshot) RecordLaunch(owner string, needs Stock, continues bool) {
	s.ledger.launches[owner] = needs
	if !continues {
		return
	}
	for offering, before := range s.lastLaunches[owner] {
		if used := before - needs[offering]; used > 0 {
			s.keepUnconfirmed(unconfirmedStock{offering: offering, nodes: used, until: s.now.Add(inflight.Settle)})
		}
	}
}

// RecordUpcoming records when the upcoming nodes of the last Observe were first seen.
func (l *Ledger) RecordUpcoming(now time.Time) {
	settleTimes := make(map[string]time.Time, len(l.upcoming))
	for node := range l.upcoming {
		settleTimes[node] = now.Add(inflight.Settle)
		if at, known := l.settleTimes[node]; known {
			settleTimes[node] = at
		}
	}
	l.settleTimes = settleTimes
}

// RecordReplacements marks the stock of new upcoming nodes as unconfirmed, if an owner replaces lost pods on these nodes. Call it before
// RecordLaunch. It is possible that no pass has seen that stock: the autoscaler launches the machine of a lost node as soon as it is back, and
// the count that includes the machine may arrive later.
func (s *Snapshot) RecordReplacements(owner string, nodes []string) {
	for _, node := range nodes {
		until := s.ledger.settleTimes[node]
		if !s.now.Before(until) {
			continue
		}
		s.ledger.settleTimes[node] = time.Time{}
		offering := s.ledger.upcoming[node]
		s.keepUnconfirmed(unconfirmedStock{offering: offering, nodes: 1, until: until})
		if last := s.lastLaunches[owner]; last[offering] > 0 {
			last[offering]-- // or RecordLaunch would count the node again
		}
	}
}

// keepUnconfirmed marks stock as unconfirmed in this pass and in later ones, unless its count has a position.
func (s *Snapshot) keepUnconfirmed(d unconfirmedStock) {
	if s.lags[d.offering] != nil {
		return
	}
	s.ledger.unconfirmed = append(s.ledger.unconfirmed, d)
	s.MarkUnconfirmed(d.offering, d.nodes, d.until)
}

// MarkUnconfirmed marks nodes of an offering as unconfirmed for the rest of the pass. until is when the count is expected to be up to date.
func (s *Snapshot) MarkUnconfirmed(offering string, nodes int32, until time.Time) {
	s.unconfirmed[offering] += int64(nodes)
	s.ledger.changes++
	if s.nextSettleTime.IsZero() || until.Before(s.nextSettleTime) {
		s.nextSettleTime = until
	}
}

// Unconfirmed returns how many nodes of an offering's count may have been used by launches already.
func (s *Snapshot) Unconfirmed(offering string) int64 { return s.unconfirmed[offering] }

// HasUnconfirmed reports whether any stock is unconfirmed.
func (s *Snapshot) HasUnconfirmed() bool { return len(s.unconfirmed) > 0 }

// NextSettleTime returns the first time at which some stock stops being unconfirmed without an event; zero: never.
func (s *Snapshot) NextSettleTime() time.Time { return s.nextSettleTime }
