package ledger

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file has backfill. A workload that collects nodes lends them until it could start. Only pods that end before that time may borrow them.

// loan is a Ready node on which waiting workloads lend the room that they have assumed.
type loan struct {
	// node is a copy on which the capacity that a backfill may use counts as free.
	node *fit.Node
	// until is the first time at which one of these workloads needs its room.
	until time.Time
}

// EndingBy returns the snapshot for pods that end by the given time. In it, capacity is free if it is lent at least until then. If there is no
// such capacity, it returns s itself.
func (s *Snapshot) EndingBy(end time.Time) *Snapshot {
	i, _ := slices.BinarySearchFunc(s.loanEnds, end, time.Time.Compare)
	if i == len(s.loanEnds) {
		return s
	}
	return &Snapshot{sharedState: s.sharedState, podsEnd: s.loanEnds[i]} // views with the same end share their candidates
}

// BorrowsUntil returns the time by which the pods that use this snapshot end, rounded up to the end of a loan. It is zero if they borrow
// nothing.
func (s *Snapshot) BorrowsUntil() time.Time { return s.podsEnd }

// Lends reports whether any assumption or block lends its capacity.
func (s *Snapshot) Lends() bool { return len(s.loanEnds) > 0 }

// borrows reports whether the pods end by the given time, so that they may use capacity that an earlier workload collects.
func (s *Snapshot) borrows(until time.Time) bool {
	return !s.podsEnd.IsZero() && !s.podsEnd.After(until)
}

func (s *Snapshot) noteLoan(until time.Time) {
	if i, known := slices.BinarySearchFunc(s.loanEnds, until, time.Time.Compare); !known && !until.IsZero() {
		s.loanEnds = slices.Insert(s.loanEnds, i, until)
	}
}

// lend records the capacity of an assumption that other pods may borrow. If the assumption lends nothing, lend takes its room from the copies in
// s.loans. Call it before the room is taken from the nodes themselves.
func (s *Snapshot) lend(a *Assumption) {
	s.noteLoan(a.LendsUntil)
	if !a.LendsUntil.IsZero() && len(a.Stock) > 0 {
		s.lentStock = append(s.lentStock, *a)
	}
	for _, share := range nodefit.Shares(a.Room) {
		n := s.ready.byName[share.Node.Name]
		if n == nil || s.future.Has(share.Node) {
			continue
		}
		switch l := s.loans[n]; {
		case l == nil && a.LendsUntil.IsZero(): // no backfill may use this node's capacity
		case l == nil:
			s.loans[n] = &loan{node: fit.Together([]fit.Node{*n})[0], until: a.LendsUntil}
		case a.LendsUntil.IsZero():
			l.node.Take(share.Pod, share.Pods)
		case a.LendsUntil.Before(l.until):
			l.until = a.LendsUntil
		}
	}
}

// withLoans returns the node with the room that the pods may use, including the room that they may borrow.
func (s *Snapshot) withLoans(n *fit.Node) *fit.Node {
	if l := s.loans[n]; l != nil && s.borrows(l.until) {
		return l.node
	}
	return n
}

// withoutLoans returns the node as if all capacity for backfills were free. No pods can use more than that.
func (s *Snapshot) withoutLoans(n *fit.Node) *fit.Node {
	if l := s.loans[n]; l != nil {
		return l.node
	}
	return n
}

// borrowable returns how many of the assumed nodes of an offering the pods may use.
func (s *Snapshot) borrowable(offering string) (nodes int32) {
	for i := range s.lentStock {
		if a := &s.lentStock[i]; s.borrows(a.LendsUntil) {
			nodes += a.Stock[offering]
		}
	}
	return nodes
}
