package unmanaged

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// A Node outlasts its machine for a while, and its pods count as demand. Those with a local volume are stranded: no new node helps them.

// loss is the end of a machine with a local volume.
type loss struct {
	noticedAt time.Time
	// nodeGone: a survey has lacked the machine since then.
	nodeGone bool
}

// updateLosses finds the ended machines with local volumes. It returns when it noticed the latest of those that may still have a Node.
func (s *Pods) updateLosses(now time.Time) (at time.Time, found bool) {
	last := s.losses
	s.losses = nil
	survey := s.demand.Last.Standing
	for id := range s.demand.MachinesWithClaims() {
		if s.machines.ByID[id] != nil {
			continue
		}
		l := last[id]
		l.noticedAt = timeutil.Earliest(l.noticedAt, now)
		if _, hasNode := survey[id]; survey != nil && !hasNode {
			l.nodeGone = true
		}
		if !l.nodeGone {
			at = timeutil.Latest(at, l.noticedAt)
			found = true
		}
		maputil.Put(&s.losses, id, l)
	}
	return at, found
}

// addStrandedPods adds the stranded pods to counts, by need.
//
// The survey has only their number on each machine. They are assumed to be those with the most volumes. A wrong guess ends when the Node is
// deleted.
func (s *Pods) addStrandedPods(counts map[string]int32) {
	for machine := range s.losses {
		pods := s.demand.Last.Standing[machine]
		needs := slices.DeleteFunc(slices.Collect(maps.Keys(pods)), func(id string) bool { return s.demand.Needs[id] == nil })
		slices.SortFunc(needs, func(a, b string) int {
			return cmp.Or(cmp.Compare(s.demand.Needs[b].Volumes, s.demand.Needs[a].Volumes), cmp.Compare(a, b))
		})
		rest := min(s.demand.Last.Local[machine], pods[""])
		for _, id := range needs {
			n := min(rest, pods[id])
			rest -= n
			counts[id] += n
		}
	}
}
