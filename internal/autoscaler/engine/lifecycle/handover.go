package lifecycle

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Handover delays the plans of a cluster while running machines are taken over from another autoscaler, or released to it. The offerings, the
// provider's list and the roll-up show that at different times. A plan in between would launch machines for pods that have one.
type Handover struct {
	// listAfter is the time after which a list has to be requested before the next plan; zero: none has to.
	listAfter time.Time
	// everListed: there was a list since the start. Until then, the next one is requested at relistAt.
	everListed bool
	relistAt   time.Time
	// movedAt is when a machine was last adopted or released, and releasedAt when one was last released.
	movedAt, releasedAt time.Time
	// lostAt is when the last list was requested that has found the cluster unreachable.
	lostAt time.Time
}

// adoptedMessage tells people why an adopted machine is on its way.
const adoptedMessage = "it was launched before the autoscaler knew it"

// ListFirst asks for the provider's list, and delays plans until it is there.
func (h *Handover) ListFirst(now time.Time, s *scope.Scope) {
	h.listAfter = now
	s.Unlisted[s.ID] = true
	s.Wake(now)
}

// Listed records a list that was requested at started.
func (h *Handover) Listed(now, started time.Time, s *scope.Scope) {
	h.everListed = true
	if !h.listAfter.IsZero() && !started.Before(h.listAfter) {
		h.listAfter = time.Time{}
		s.Wake(now)
	}
}

// Lost is Listed for a list that has found the cluster unreachable. Plans go on, so that the verdicts say so.
func (h *Handover) Lost(now, started time.Time, s *scope.Scope) {
	h.lostAt = started
	if h.everListed {
		h.Listed(now, started, s)
	}
	setUnreachable(now, s, true)
}

// reached is the reverse of Lost.
func (h *Handover) reached(now, started time.Time, s *scope.Scope) {
	if !started.Before(h.lostAt) {
		setUnreachable(now, s, false)
	}
}

func setUnreachable(now time.Time, s *scope.Scope, is bool) {
	if s.Unreachable != is {
		s.Unreachable = is
		s.SchedulePublish()
		s.Wake(now)
		s.PlanQueue.StockFreed(now) // other clusters may wait for its machines, or leave some for it
	}
}

// DelaysUntil returns until when no plan is made at most. It is not after now if one can be made.
func (h *Handover) DelaysUntil(now time.Time, d *rollups.Demand, s *Machines) time.Time {
	if !h.everListed { // the state may be lost
		return h.relist(now, s.Scope)
	}
	if until := h.listAfter.Add(2 * s.Policy.SurveyPeriod); now.Before(until) {
		return until
	}
	if h.NeedsSurvey(now, s.Scope) && runsElsewhere(d, s) {
		return h.movedAt.Add(s.Policy.SettleTime)
	}
	return now
}

// relist repeats the request for the first list with a growing pause, and returns its end. A provider that is starting refuses the first ones.
func (h *Handover) relist(now time.Time, s *scope.Scope) time.Time {
	if !now.Before(h.relistAt) {
		s.Unlisted[s.ID] = true
		h.relistAt = now.Add(max(min(now.Sub(h.listAfter)/2, s.Policy.SurveyPeriod), firstRelist))
	}
	return h.relistAt
}

const firstRelist = 250 * time.Millisecond

// NeedsSurvey reports whether a machine was adopted or released lately.
func (h *Handover) NeedsSurvey(now time.Time, s *scope.Scope) bool {
	return now.Before(h.movedAt.Add(s.Policy.SettleTime))
}

// runsElsewhere reports whether the roll-up has running pods that the survey does not show on a machine whose Node is known.
func runsElsewhere(d *rollups.Demand, s *Machines) bool {
	located := map[string]int32{}
	for id, pods := range d.Last.Standing {
		if m := s.ByID[id]; m != nil && !m.BeingAdopted() {
			for need, n := range pods {
				located[need] += n
			}
		}
	}
	return slices.ContainsFunc(d.Last.Needs, func(n podneeds.Need) bool { return n.Count-n.Pending-n.Headroom > located[n.ID] })
}
