package engine

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan"
)

// postpone cancels the replacement of a machine if the plan found no room for its pods, because the stock or a limit is used up. Otherwise the
// replacement might take machines away from other clusters. If possible, a prepaid machine is instead terminated first and then launched again
// (see the renewals type).
//
// postpone reports whether it has cancelled any replacement.
func (r replacer) postpone(now time.Time, needs []podneeds.Need, verdicts []plan.Verdict) (cancelled bool) {
	if removed := r.renewals.removeFinishedGaps(verdicts); removed {
		r.Wake(now) // the replacements that have waited for these renewals may start
	}
	if r.machines.Count(func(m *machine.Machine) bool { return m.AwaitsReplacement() || isMarkedForRenewal(m) }) == 0 {
		return false
	}
	unplaced := unplacedRunningPods(needs, verdicts)
	r.renewals.start(unplaced)
	// The newest replacements are cancelled first, because the older replacements may already have their new machines.
	waiting := slices.DeleteFunc(slices.Clone(r.machines.Sorted()), func(m *machine.Machine) bool {
		return !m.AwaitsReplacement() || isMarkedForRenewal(m)
	})
	slices.SortStableFunc(waiting, func(a, b *machine.Machine) int { return b.CausedAt.Compare(a.CausedAt) })
	isUnplaced := func(n *podneeds.Need) bool { return unplaced[n.ID] > 0 }
	for _, m := range waiting {
		// Consider both the running and the planned pods. If a need appears in both maps, use the planned count.
		pods := map[string]int32{}
		maps.Copy(pods, r.demand.Last.Standing[m.ID])
		maps.Copy(pods, m.Assignment.Pods)
		if allPodsFit := r.demand.NeedOf(pods, isUnplaced) == nil; allPodsFit {
			continue
		}
		// The machine is kept, so its pods no longer need room elsewhere.
		for id, count := range pods {
			unplaced[id] -= count
		}
		r.cancel(m, "there is no other place for its pods")
		m.Pauses.Edit().PostponedAt = now
		cancelled = true
	}
	return cancelled
}

// unplacedRunningPods counts, by need ID, the running pods that the plan could not assign to any machine. It skips needs with headroom.
//
// Verdict.Short includes both running and pending pods, so the pending pods are subtracted from it. The result may therefore be negative.
func unplacedRunningPods(needs []podneeds.Need, verdicts []plan.Verdict) map[string]int32 {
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

// maxZoneLossDelay limits how long a replacement is postponed because it would leave spread pods in fewer zones. The time is measured from when
// the machine became due for replacement, or from the end of the pause after a refused drain, whichever is later.
//
// After this time, the drain is tried anyway. It may succeed, because the spread may have pods on nodes that the autoscaler does not
// manage.
const maxZoneLossDelay = 24 * time.Hour

// postponeNarrowing cancels a replacement if pods that are spread across zones would end up in fewer zones than before. The cluster would
// refuse such a drain, so the new machines would be wasted. It reports whether it has cancelled any replacement.
func (r replacer) postponeNarrowing(now time.Time, p *plan.Plan) (cancelled bool) {
	if len(p.Launches) == 0 {
		return false
	}
	for _, m := range r.machines.Sorted() {
		if !m.AwaitsReplacement() {
			continue
		}
		if isMarkedForRenewal(m) || m.Grace.Granted {
			continue // a renewed machine is relaunched in the same zone, and a grace period is a deadline that the user has set
		}
		waitingSince := timeutil.Latest(m.DueState.Get().DueSince, m.Pauses.Get().DoNotMoveUntil)
		if now.Sub(waitingSince) >= maxZoneLossDelay {
			continue
		}
		losesThisZone := func(n *podneeds.Need) bool { return r.losesZone(n, zoneOf(m), p) }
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
func (r replacer) losesZone(need *podneeds.Need, zone string, p *plan.Plan) bool {
	if !podspread.RulesOf(need.Profile.Spread, need.Profile.AntiAffinity).Zones {
		return false
	}
	plannedZones := sets.New[string]()
	for _, l := range p.Launches {
		if o := r.Offering(l.Offering); o != nil && l.Assignment.Pods[need.ID] > 0 {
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
		if p.Assignments[m.ID].Pods[need.ID] > 0 {
			plannedZones.Insert(zoneOf(m))
		}
	}
	return !plannedZones.Has(zone) && plannedZones.Len() < currentZones.Len()
}
