package engine

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/podspread"
)

// postpone cancels each replacement whose pods have no other place in the plan, because the stock or a limit is used up. If the
// replacement went on, other clusters might have to give up machines for it. A prepaid machine is renewed instead, if possible.
//
// postpone reports whether it has cancelled any replacement.
func (r replacer) postpone(now time.Time, needs []capacity.Need, verdicts []plan.Verdict) (cancelled bool) {
	if removed := r.renewals.removeFinishedGaps(verdicts); removed {
		r.Wake(now) // the replacements that have waited for these renewals may start
	}
	if r.machines.Count(func(m *machine.Machine) bool { return m.AwaitsReplacement() || isRenewed(m) }) == 0 {
		return false
	}
	unplaced := unplacedRunningPods(needs, verdicts)
	r.renewals.start(unplaced)
	// The newest replacements are cancelled first, because the older replacements may already have their new machines.
	waiting := slices.DeleteFunc(slices.Clone(r.machines.Sorted()), func(m *machine.Machine) bool { return !m.AwaitsReplacement() || isRenewed(m) })
	slices.SortStableFunc(waiting, func(a, b *machine.Machine) int { return b.CausedAt.Compare(a.CausedAt) })
	isUnplaced := func(n *capacity.Need) bool { return unplaced[n.ID] > 0 }
	for _, m := range waiting {
		// Consider both the running and the planned pods. If a need has both, its planned number counts.
		pods := map[string]int32{}
		maps.Copy(pods, r.demand.Last.Standing[m.ID])
		maps.Copy(pods, m.Allotment.Pods)
		if allPodsHavePlaces := r.demand.NeedOf(pods, isUnplaced) == nil; allPodsHavePlaces {
			continue
		}
		// The machine stays, so its pods have a place again.
		for id, count := range pods {
			unplaced[id] -= count
		}
		r.cancel(m, "there is no other place for its pods")
		m.Pauses.Edit().PostponedAt = now
		cancelled = true
	}
	return cancelled
}

// unplacedRunningPods maps the ID of a need to the number of its running pods that have no place in the plan. It skips needs with
// headroom.
//
// The plan only counts all pods without a place (Verdict.Short), so the pending pods are subtracted. The result may therefore be negative.
func unplacedRunningPods(needs []capacity.Need, verdicts []plan.Verdict) map[string]int32 {
	pendingPods := map[string]int32{}
	for i := range needs {
		if need := &needs[i]; need.Headroom == 0 {
			pendingPods[need.ID] = need.Pending
		}
	}
	unplaced := map[string]int32{}
	for _, v := range verdicts {
		if pending, known := pendingPods[v.NeedID]; known {
			unplaced[v.NeedID] = v.Short - pending
		}
	}
	return unplaced
}

// maxNarrowingWait limits how long postponeNarrowing delays a replacement. The time counts from when the machine became due, or from the
// end of the pause after a refused drain.
//
// After this time, the drain is tried anyway. It may succeed, because the spread may have pods on nodes that the autoscaler does not
// manage.
const maxNarrowingWait = 24 * time.Hour

// postponeNarrowing cancels each replacement that would leave the pods of a zone spread in fewer zones than before. The cluster would
// refuse such a drain, so the new machines would be wasted. It reports whether it has cancelled any replacement.
func (r replacer) postponeNarrowing(now time.Time, p *plan.Plan) (cancelled bool) {
	if len(p.Launches) == 0 {
		return false
	}
	for _, m := range r.machines.Sorted() {
		if !m.AwaitsReplacement() {
			continue
		}
		if isRenewed(m) || m.Grace.Granted {
			continue // a renewal stays in its zone, and a grace period is a deadline that the user has set
		}
		waitingSince := timeutil.Latest(m.DueState.Get().DueSince, m.Pauses.Get().DoNotMoveUntil)
		if now.Sub(waitingSince) >= maxNarrowingWait {
			continue
		}
		losesThisZone := func(n *capacity.Need) bool { return r.losesZone(n, zoneOf(m), p) }
		runningPods := r.demand.Last.Standing[m.ID]
		if r.demand.NeedOf(runningPods, losesThisZone) != nil {
			r.cancel(m, "no other place keeps the zones of its pods")
			m.Pauses.Edit().PostponedAt = now
			cancelled = true
		}
	}
	return cancelled
}

func zoneOf(m *machine.Machine) string { return m.KnownLabels()[corev1.LabelTopologyZone] }

// losesZone reports whether a plan moves all pods of a need out of the given zone, and leaves them in fewer zones than they run in now. It
// returns false if the need has no zone spread, or if the plan launches no machine for the need.
func (r replacer) losesZone(need *capacity.Need, zone string, p *plan.Plan) bool {
	if !podspread.RulesOf(need.Profile.Spread, need.Profile.AntiAffinity).Zones {
		return false
	}
	plannedZones := sets.New[string]()
	for _, l := range p.Launches {
		if o := r.Offering(l.Offering); o != nil && l.Allotment.Pods[need.ID] > 0 {
			plannedZones.Insert(inventory.ZoneIn(&o.Offering, inventory.DomainOf(&o.Offering, l.Domain)))
		}
	}
	if plannedZones.Len() == 0 {
		return false
	}
	currentZones := sets.New[string]()
	for _, m := range r.machines.Sorted() {
		if pods, _ := r.demand.PodsOn(m); pods[need.ID] > 0 && m.Up() {
			currentZones.Insert(zoneOf(m))
		}
		if p.Allotments[m.ID].Pods[need.ID] > 0 {
			plannedZones.Insert(zoneOf(m))
		}
	}
	return !plannedZones.Has(zone) && plannedZones.Len() < currentZones.Len()
}
