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

// postpone cancels the replacements of machines whose pods have no other place in the plan, because of the stock or a limit. Other
// clusters must not give up machines for that. Prepaid machines are renewed instead. It reports whether it has cancelled any.
func (s replacer) postpone(now time.Time, needs []capacity.Need, verdicts []plan.Verdict) (cancelled bool) {
	if s.renewals.closeGaps(verdicts) {
		s.Wake(now)
	}
	if s.machines.Count(func(m *machine.Machine) bool { return m.AwaitsReplacement() || isRenewed(m) }) == 0 {
		return false
	}
	pending := map[string]int32{}
	for i := range needs {
		if n := &needs[i]; n.Headroom == 0 {
			pending[n.ID] = n.Pending
		}
	}
	homeless := map[string]int32{}
	for _, v := range verdicts {
		if n, known := pending[v.NeedID]; known {
			homeless[v.NeedID] = v.Short - n
		}
	}
	s.renewals.start(homeless)
	// The latest are cancelled first, as the others may have their new machines already.
	waiting := slices.DeleteFunc(slices.Clone(s.machines.Sorted()), func(m *machine.Machine) bool { return !m.AwaitsReplacement() || isRenewed(m) })
	slices.SortStableFunc(waiting, func(a, b *machine.Machine) int { return b.CausedAt.Compare(a.CausedAt) })
	for _, m := range waiting {
		pods := map[string]int32{}
		maps.Copy(pods, s.demand.Last.Standing[m.ID])
		maps.Copy(pods, m.Allotment.Pods)
		if s.demand.NeedOf(pods, func(n *capacity.Need) bool { return homeless[n.ID] > 0 }) == nil {
			continue
		}
		for id, n := range pods {
			homeless[id] -= n
		}
		s.cancel(m, "there is no other place for its pods")
		m.Pauses.Edit().PostponedAt = now
		cancelled = true
	}
	return cancelled
}

// maxNarrowingWait is how long after a machine became due, or was refused, the cluster is asked although the plan narrows a spread.
// Pods on static nodes may keep it, and the autoscaler does not know those.
const maxNarrowingWait = 24 * time.Hour

// postponeNarrowing cancels the replacements for which the plan would launch in vain: the cluster refuses a drain that leaves pods with a
// spread in fewer zones. It reports whether it has cancelled any.
func (s replacer) postponeNarrowing(now time.Time, p *plan.Plan) (cancelled bool) {
	if len(p.Launches) == 0 {
		return false
	}
	for _, m := range s.machines.Sorted() {
		waitsSince := timeutil.Latest(m.DueState.Get().DueSince, m.Pauses.Get().DoNotMoveUntil)
		if !m.AwaitsReplacement() || isRenewed(m) || m.Grace.Granted || now.Sub(waitsSince) >= maxNarrowingWait {
			continue
		}
		if s.demand.NeedOf(s.demand.Last.Standing[m.ID], func(n *capacity.Need) bool { return s.losesZone(n, zoneOf(m), p) }) != nil {
			s.cancel(m, "no other place keeps the zones of its pods")
			m.Pauses.Edit().PostponedAt = now
			cancelled = true
		}
	}
	return cancelled
}

func zoneOf(m *machine.Machine) string { return m.KnownLabels()[corev1.LabelTopologyZone] }

// losesZone reports whether the plan launches for pods that ask for a spread over zones, and has them in fewer than they run in, without this one.
func (s replacer) losesZone(n *capacity.Need, zone string, p *plan.Plan) bool {
	if !podspread.RulesOf(n.Profile.Spread, n.Profile.AntiAffinity).Zones {
		return false
	}
	running := sets.New[string]()
	planned := sets.New[string]()
	for _, l := range p.Launches {
		if o := s.Offering(l.Offering); o != nil && l.Allotment.Pods[n.ID] > 0 {
			planned.Insert(inventory.ZoneIn(&o.Offering, inventory.DomainOf(&o.Offering, l.Domain)))
		}
	}
	if planned.Len() == 0 {
		return false
	}
	for _, m := range s.machines.Sorted() {
		if pods, _ := s.demand.PodsOn(m); pods[n.ID] > 0 && m.Up() {
			running.Insert(zoneOf(m))
		}
		if p.Allotments[m.ID].Pods[n.ID] > 0 {
			planned.Insert(zoneOf(m))
		}
	}
	return !planned.Has(zone) && planned.Len() < running.Len()
}
