package karpenter

import (
	"cmp"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// launchGap is how long Karpenter still counts as launching after a NodeClaim has started or failed. In that time the scheduler binds the
// pods, or Karpenter tries again. It also limits how often the offerings change.
const launchGap = 30 * time.Second

// supply is who launches the offerings of a NodePool, and how many.
type supply struct {
	// active: the handover to Drover is complete.
	active bool
	// launching is Launching of Karpenter's offerings.
	launching bool
	// closed is why no node can be launched.
	closed string
	// room is what the limits leave for Karpenter's launches.
	room capacity.Resources
	// full has the size of each reservation that is full, by offering. Karpenter does not publish sizes, so it is the highest number of the
	// NodePool's machines since then. A machine that ends can thus be replaced before Karpenter's metrics show the room.
	// In a fleet, it has the stock that all clusters share, full or not.
	full map[string]int32
}

// obstacle returns why Drover cannot launch the NodePool's nodes now; empty if it can.
func (s *poolState) obstacle() string { return cmp.Or(s.supply.closed, s.dryRun.refusal) }

// chooseSide decides whether the NodePool is taken over, and whether it has Drover's limit. veto is why it must not be taken over.
func (s *poolState) chooseSide(now time.Time, facts nodepoollease.Facts, veto string) {
	facts.Blocked = nodepoollease.Blocked(s.object)
	facts.Marked = nodepoollease.Taken(s.object)
	facts.Obstacle = s.obstacle()
	facts.Starting = now.Sub(s.startingAt) < launchGap
	s.kept = cmp.Or(veto, facts.Obstacle, facts.Urgent)
	// Karpenter is not blocked before Drover can launch. It gets the NodePool back if Drover knows no offerings after a restart.
	s.taken = s.wanted && veto == "" && len(s.offerings) > 0 && (s.taken || facts.Marked || (s.kept == "" && facts.Serving))
	if !s.taken {
		s.fallback = nodepoollease.Pool{}
		s.action = nodepoollease.None
		return
	}
	s.action = s.fallback.Decide(now, facts)
}

// update chooses the side that launches the NodePool's nodes, and sets its supply.
func (s *poolState) update(now time.Time, count census, facts nodepoollease.Facts, veto string) {
	last := s.supply
	s.supply = supply{closed: cmp.Or(s.types.problem, whyUnready(s.object), s.unmet), room: capacity.Resources{}, full: map[string]int32{}}
	if count.starting {
		s.startingAt = now
	}
	s.chooseSide(now, facts, veto)
	if last.active && s.action == nodepoollease.Block {
		s.limitLostAt = now
	}
	blocked := s.taken && nodepoollease.Blocked(s.object) && s.action != nodepoollease.Lift
	s.supply.active = blocked && (last.active || (handedOver(s.object, now) && !count.unadopted))
	if !blocked || s.supply.active || s.handoverSince.IsZero() {
		s.handoverSince = now
	}
	if now.Sub(s.handoverSince) >= max(facts.After/2, 2*handover) {
		s.fallback.Refused(now, facts.After, "not all NodeClaims of Karpenter could be adopted")
	}
	if !s.supply.active {
		s.drift = drift{}
	}
	s.drift.update(now, count.drifted)
	s.supply.launching = !s.supply.active && now.Sub(s.startingAt) < launchGap

	s.sizeReservations(last, count)
	// A node that is starting may have reached the limit, and its pods must not get another one from Drover.
	if len(s.offerings) > 0 && !blocked && !count.starting {
		used := amounts(s.object.Object, "status", "resources")
		for name, limit := range s.offerings[0].NodeGroup.Limits {
			s.supply.room[name] = limit - used[name]
		}
	}
}

// sizeReservations sets supply.full.
func (s *poolState) sizeReservations(last supply, count census) {
	for i := range s.offerings {
		o := &s.offerings[i]
		if !o.Prepaid {
			continue
		}
		id := o.Labels[labelReservation]
		if stock, known := s.fleetStocks[id]; known {
			s.supply.full[o.Name] = stock
		} else if s.fleetStocks == nil && id != "" && o.Domains[0].Available == 0 {
			s.supply.full[o.Name] = max(last.full[o.Name], count.reserved[id])
		}
	}
}
