package engine

import (
	"maps"
	"reflect"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// forcedAt returns from when the pods of an interrupted machine no longer wait. If the end of its offering is the cause, they have half of the time.
func (s replacer) forcedAt(m *machine.Machine) time.Time {
	at := m.CausedAt.Add(noticeTime)
	if o := s.Stock.Offering(m.Offering); o != nil && !m.CausedAt.Before(o.EndsAt.Add(-inventory.DrainAhead)) {
		return timeutil.Latest(at, o.EndsAt.Add(-inventory.DrainAhead/2))
	}
	return at
}

// requestDrains asks the cluster to drain the machines that are replaced or interrupted. It does so once their pods have another place, and for an
// interrupted machine in any case before it ends.
func (s replacer) requestDrains(now time.Time) {
	for _, m := range s.machines.Sorted() {
		s.terminateIfBlocked(now, m)
		want := removalOf(m.Cause)
		reason := m.ReplacedText()
		switch {
		case m.ProviderDrains, s.demand.BlocksReplacement(m): // a drain that has begun goes on, and is never forced
			s.reclaims.remove(func(r *instruction) bool { return r.Machine == m.ID && m.State == machine.Active })
			continue
		case m.Cause == capacity.RemovalInterrupted:
			want.Forced = !s.RequeueIfBefore(now, s.forcedAt(m))
			reason = lifecycle.InterruptedReason
		case isRenewed(m):
			want = renewal
		}
		if reason == "" || !m.Up() || m.Drained || s.brakes.stops(want) {
			continue
		}
		// The cluster has refused the drain while the new machines were missing.
		if m.AwaitsReplacement() && now.Before(m.Pauses.Get().KeptUntil) && s.daemons.Prepared(m, m.Pauses.Get().KeptUntil.Add(-s.Policy.KeptBackoff)) {
			m.Pauses.Edit().KeptUntil = now
		}
		// An instruction for several machines cannot be forced.
		if r := s.reclaims.byID(m.Reclaim); want.Forced && m.State == machine.Reclaiming && (r == nil || r.Machine == "") {
			s.reclaims.withdraw(now, m, "it may end before the drain does")
		}
		switch r := s.reclaims.find(func(r *instruction) bool { return r.Machine == m.ID }); {
		case r == nil && m.State == machine.Active && !s.reclaims.isRefused(now, want, m):
			s.reclaims.add(&instruction{Removal: want, Reason: reason, pool: m.Pool(), Machine: m.ID, Want: 1}, m.ID)
		case r != nil && r.Removal != want && !r.Forced: // a restart begins the notice time again
			r.Removal = want
			r.Reason = reason
			s.Note(r.ID, "reclaiming "+m.ID+": "+reason)
			s.ScheduleSaveAndPublish()
		}
		if r := s.reclaims.find(func(r *instruction) bool { return r.Machine == m.ID }); r != nil && m.State == machine.Active {
			if targets := s.targets(m); !reflect.DeepEqual(targets, r.targets) {
				r.targets = targets
				s.SchedulePublish()
			}
		}
	}
}

// targets returns the planned pods of the machines that have a free place for a pod of m. The manager may not find the plan's packing by
// itself. There are none without a survey.
func (s replacer) targets(m *machine.Machine) (targets map[string]map[string]int32) {
	standing := s.demand.Last.Standing
	for need := range standing[m.ID] {
		for _, to := range s.machines.Sorted() {
			if to.State == machine.Active && !to.Leaving() && targets[to.ID] == nil && to.Allotment.Pods[need] > standing[to.ID][need] {
				if targets == nil {
					targets = map[string]map[string]int32{}
				}
				targets[to.ID] = maps.Clone(to.Allotment.Pods)
			}
		}
	}
	return targets
}
