package ledger

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file has backfill. A workload that collects lends what it keeps until it could start, to pods that are gone by then.

// loan is a Ready node on which holds have room that they lend.
type loan struct {
	// node is a copy without these holds.
	node *fit.Node
	// until is the first time at which one of them needs its room.
	until time.Time
}

// EndingBy returns the snapshot for pods that end by the given time. In it, capacity is free if it is lent at least until then. If there is no
// such capacity, it returns s itself.
func (s *Snapshot) EndingBy(end time.Time) *Snapshot {
	i, _ := slices.BinarySearchFunc(s.loanEnds, end, time.Time.Compare)
	if i == len(s.loanEnds) {
		return s
	}
	return &Snapshot{taken: s.taken, ends: s.loanEnds[i]} // views with the same end share their candidates
}

// BorrowsUntil returns the time by which the pods that see the snapshot are gone, rounded up to the end of a loan; zero: they borrow nothing.
func (s *Snapshot) BorrowsUntil() time.Time { return s.ends }

// Lends reports whether a hold or a closure has an end.
func (s *Snapshot) Lends() bool { return len(s.loanEnds) > 0 }

// borrows reports whether the pods are gone before a hold or a closure needs its capacity.
func (s *Snapshot) borrows(until time.Time) bool { return !s.ends.IsZero() && !s.ends.After(until) }

func (s *Snapshot) noteLoan(until time.Time) {
	if i, known := slices.BinarySearchFunc(s.loanEnds, until, time.Time.Compare); !known && !until.IsZero() {
		s.loanEnds = slices.Insert(s.loanEnds, i, until)
	}
}

// lend records the part of a hold that others may borrow, or takes the hold from the copies. It comes before the hold's room is taken.
func (s *Snapshot) lend(h *Hold) {
	s.noteLoan(h.Until)
	if !h.Until.IsZero() && len(h.Stock) > 0 {
		s.lentStock = append(s.lentStock, *h)
	}
	for _, share := range nodefit.Shares(h.Room) {
		n := s.ready.byName[share.Node.Name]
		if n == nil || s.future.Has(share.Node) {
			continue
		}
		switch l := s.loans[n]; {
		case l == nil && h.Until.IsZero():
		case l == nil:
			s.loans[n] = &loan{node: fit.Together([]fit.Node{*n})[0], until: h.Until}
		case h.Until.IsZero():
			l.node.Take(share.Pod, share.Pods)
		case h.Until.Before(l.until):
			l.until = h.Until
		}
	}
}

// seen returns a node with the room that the pods may use.
func (s *Snapshot) seen(n *fit.Node) *fit.Node {
	if l := s.loans[n]; l != nil && s.borrows(l.until) {
		return l.node
	}
	return n
}

// withoutLoans returns a node with the most room that any pods may use.
func (s *Snapshot) withoutLoans(n *fit.Node) *fit.Node {
	if l := s.loans[n]; l != nil {
		return l.node
	}
	return n
}

// borrowable returns how many of the held nodes of a hint the pods may use.
func (s *Snapshot) borrowable(hint string) (nodes int32) {
	for i := range s.lentStock {
		if h := &s.lentStock[i]; s.borrows(h.Until) {
			nodes += h.Stock[hint]
		}
	}
	return nodes
}
