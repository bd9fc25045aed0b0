package unmanaged

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

func drainedByProvider(m *machine.Machine) bool {
	return (m.ProviderDrains && m.Up()) || m.InGracePeriod()
}

// NeedsSurvey reports whether plans need a survey: while the provider drains a machine, and after the end of one with a local volume. It also
// returns when the latest of these began.
func (s *Pods) NeedsSurvey(now time.Time) (at time.Time, found bool) {
	at, found = s.updateLosses(now)
	for _, m := range s.machines.Sorted() {
		if drainedByProvider(m) {
			at = timeutil.Latest(at, m.CausedAt)
			found = true
		}
	}
	return at, found
}

// drainedPods counts by need the pods on the machines that the provider drains: those that it evicts, and those that it waits for.
//
// The survey has only the number of a machine's protected pods. They are assumed to be the largest ones, as a needless launch costs
// most for these. A wrong guess ends when the unprotected pods are evicted.
func (s *Pods) drainedPods() (evictable, protected map[string]int32) {
	evictable = map[string]int32{}
	protected = map[string]int32{}
	for _, m := range s.machines.Sorted() {
		if !drainedByProvider(m) {
			continue
		}
		pods := s.demand.Last.Standing[m.ID]
		shares := map[string]float64{}
		for name, total := range m.KnownAllocatable() {
			for id := range pods {
				if n := s.demand.Needs[id]; n != nil && total > 0 {
					shares[id] = max(shares[id], float64(n.Profile.Resources[name])/float64(total))
				}
			}
		}
		largestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(shares[b], shares[a]), cmp.Compare(a, b)) }
		rest := pods[""] - s.demand.Last.Unprotected[m.ID]
		for _, id := range slices.SortedFunc(maps.Keys(shares), largestFirst) {
			n := min(rest, pods[id])
			rest -= n
			protected[id] += n
			if m.ProviderDrains { // in a grace period, the others have their new machines
				evictable[id] += pods[id] - n
			}
		}
	}
	return evictable, protected
}
