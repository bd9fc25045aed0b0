package nodetemplate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Explain returns the verdicts without those of the headroom. Pods that wait for its machine count as in flight.
func (s *DeviceLearner) Explain(now time.Time, verdicts []plan.Verdict) []plan.Verdict {
	if s.demand.Last.Devices == nil && len(s.asked) == 0 {
		return verdicts
	}
	headroom := map[string]plan.Verdict{}
	verdicts = slices.DeleteFunc(verdicts, func(v plan.Verdict) bool {
		learns := s.asked.Has(learnedFor(v.NeedID))
		if learns {
			headroom[learnedFor(v.NeedID)] = v
		}
		return learns
	})
	before := s.short
	s.short = nil
	for i := range verdicts {
		v := &verdicts[i]
		n := s.demand.Needs[v.NeedID]
		if n == nil || n.Profile.Devices == nil || v.Short == 0 || s.demand.Last.Devices == nil {
			continue
		}
		maputil.Put(&s.short, n.ID, s.serving(n))
		own, asked := headroom[n.ID]
		_, wasShort := before[n.ID]
		asksNext := !wasShort && len(s.candidates(now, n)) > 0
		if asksNext {
			s.Wake(now)
		}
		switch {
		case asksNext || (asked && own.Short == 0):
			*v = plan.Verdict{NeedID: v.NeedID, State: plan.VerdictInFlight, Met: v.Met, InFlight: v.InFlight + v.Short,
				Reason: "one node is launched to learn whether its devices match the pods' ResourceClaims"}
		case asked && !strings.Contains(own.Reason, unknownPrefix): // otherwise labels or taints rule the candidates out
			v.Reason += "; no node is launched to learn unknown devices: " + own.Reason
		default:
			v.Reason += s.withoutDriver(now, n.Profile.Devices)
		}
	}
	return verdicts
}

// withoutDriver names an offering whose node has waited in vain for devices that the claims may use. It is empty if there is none.
func (s *DeviceLearner) withoutDriver(now time.Time, claims *podneeds.DeviceClaims) string {
	for _, kind := range slices.Sorted(maps.Keys(s.templates.learned)) {
		entry := s.templates.learned[kind]
		o := s.Offering(entry.Offering)
		next := entry.TriedAt.Add(learningPause)
		_, answered := s.templates.offered(entry.Offering).GetAmounts()[claims.ID]
		if o != nil && !answered && now.Before(next) && devices.Guess(claims.Counts, o.Allocatable, s.demand.Last.Devices.Classes) > 0 {
			return fmt.Sprintf("; no driver has published such devices for a node of %s; another is tried after %s", o.Name, next.UTC().Format(time.RFC3339))
		}
	}
	return ""
}
