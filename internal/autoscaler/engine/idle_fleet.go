package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan"
)

// idleStock implements idleFleet. It connects the clusters that keep idle machines with those that want them.
type idleStock struct {
	ownClusters  map[string]*cluster
	peerClusters map[string]*peerCluster
	// holders has this replica's clusters with idle machines, and what each has offered after its last plan.
	holders map[string][]plan.Occupied
	// ofPeers counts the machines that the clusters of other replicas offer, by source.
	ofPeers map[inventory.Pool]int32
}

func (s *idleStock) idleElsewhere(cluster string) map[inventory.Pool]int32 {
	counts := maps.Clone(s.ofPeers)
	for id := range s.holders {
		holder := s.ownClusters[id]
		if id == cluster || holder == nil || holder.halted != nil {
			continue
		}
		for _, row := range holder.idle.offered() {
			maputil.Put(&counts, poolOfRow(row), counts[poolOfRow(row)]+row.Machines)
		}
	}
	return counts
}

// wanted also counts the holder's own wants, as they show that its idle machines do not suit its pods. A gang that needs more machines than are
// within reach shows nothing of that kind.
func (s *idleStock) wanted(source inventory.Pool, holder string, withinReach int32) int32 {
	var machines int64
	add := func(cluster string, shortfalls []plan.Shortfall) {
		for _, shortfall := range shortfalls {
			if poolOfShortfall(shortfall) == source && (cluster != holder || shortfall.AtOnce <= withinReach) {
				machines += int64(shortfall.Machines)
			}
		}
	}
	for id, c := range s.ownClusters {
		add(id, c.verdicts.shortfalls)
		add(id, c.idle.useful)
	}
	for id, peer := range s.peerClusters {
		add(id, peer.Shortfalls)
	}
	return int32(min(machines, math.MaxInt32))
}

// recordOffers notes what a cluster offers after a plan, and reports whether that has changed.
func (s *idleStock) recordOffers(c *cluster) (changed bool) {
	last := s.holders[c.ID]
	offered := c.idle.offered()
	delete(s.holders, c.ID)
	if len(c.idle.all) > 0 {
		s.holders[c.ID] = offered
	}
	return !slices.Equal(last, offered)
}

// countPeers recounts what the clusters of other replicas offer, and reports whether that has changed.
func (s *idleStock) countPeers() (changed bool) {
	last := s.ofPeers
	s.ofPeers = nil
	for _, peer := range s.peerClusters {
		for _, row := range peer.Offers {
			if row.Priority == machine.PriorityIdle {
				maputil.Put(&s.ofPeers, poolOfRow(row), s.ofPeers[poolOfRow(row)]+row.Machines)
			}
		}
	}
	return !maps.Equal(last, s.ofPeers)
}

// wakeHolders plans the clusters with idle machines again, after the wants of a cluster have changed.
func (s *idleStock) wakeHolders(now time.Time) {
	maps.DeleteFunc(s.holders, func(id string, _ []plan.Occupied) bool { return s.ownClusters[id] == nil })
	for _, id := range slices.Sorted(maps.Keys(s.holders)) {
		s.ownClusters[id].Wake(now)
	}
}

// announceOffers tells all clusters that the offered machines have changed. Their feeds count them, and their plans may find a use for them.
func (s *idleStock) announceOffers(now time.Time) {
	for _, id := range slices.Sorted(maps.Keys(s.ownClusters)) {
		c := s.ownClusters[id]
		c.SchedulePublish()
		if c.verdicts.shortSince.IsZero() {
			c.WakeWithin(now, time.Minute)
		} else {
			c.Wake(now)
		}
	}
}
