package engine

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	// slowFactor is the threshold for closing a machine last. A machine counts as slow if its pods run more than slowFactor times as long as
	// the pods on the fastest machine.
	slowFactor = 4
	// minRounds is how many rounds of pods must have finished on a machine before their measured run time is trusted. One round is as many
	// pods as the machine runs at a time.
	minRounds = 2
)

// sortForClosing sorts machines in the order in which they are closed:
//
//  1. Machines that have to be replaced come before those that are only oversized.
//  2. Machines with long-running Jobs come last, so that they do not keep the machines with short Jobs waiting.
//  3. Machines that are already closed come before open machines.
//  4. Machines that have waited longer come first.
func sortForClosing(now time.Time, machines []*machine.Machine) {
	shortestRunTime := math.Inf(1)
	for _, m := range machines {
		if turnover := m.Closure.Get().Turnover; turnover.Rounds >= minRounds {
			shortestRunTime = min(shortestRunTime, turnover.SecondsPerRound(now))
		}
	}
	isSlow := func(m *machine.Machine) bool {
		blockedByPods := m.DueState.Get().Held
		return blockedByPods && m.Closure.Get().Turnover.SecondsPerRound(now) > slowFactor*shortestRunTime
	}
	waitingSince := func(m *machine.Machine) time.Time { return timeutil.Latest(m.RequestedAt, m.Closure.Get().LastTurnAt) }
	slices.SortStableFunc(machines, func(a, b *machine.Machine) int {
		return cmp.Or(
			podneeds.CompareBools(b.Due(), a.Due()),
			podneeds.CompareBools(isSlow(a), isSlow(b)),
			podneeds.CompareBools(b.Closed, a.Closed),
			waitingSince(a).Compare(waitingSince(b)),
		)
	})
}
