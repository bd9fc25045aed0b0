package rollups

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// RollUpAfter has the result of RollUpFromProto. It converts only the rows and machines that the message of last does not have with the
// same pointer, and shares the others with last. last may be nil. Neither may be modified afterwards.
func RollUpAfter(last *RollUp, in *fleetpb.ClusterCapacityNeeds) (*RollUp, error) {
	r, reused := reuse(last, in)
	if reused {
		return r, nil
	}
	return RollUpFromProto(in)
}

// reuse leaves all unusual messages to RollUpFromProto: invalid ones, so that errors have the index of the whole list, and those whose
// rows are split or whose survey is not sorted.
func reuse(last *RollUp, in *fleetpb.ClusterCapacityNeeds) (r *RollUp, ok bool) {
	if !reusable(last, in) {
		return nil, false
	}
	positions := make(map[*fleetpb.CapacityNeed]int, len(last.Needs))
	for i, row := range last.Message.GetNeeds() {
		positions[row] = i
	}
	// from has the index of each row in last; -1 if it is new.
	news := delta.Rest(in)
	from := make([]int, len(in.GetNeeds()))
	for i, row := range in.GetNeeds() {
		at, known := positions[row]
		delete(positions, row)
		if !known {
			at = -1
			news.Needs = append(news.Needs, row)
		}
		from[i] = at
	}
	var outdated []string
	for before, after := range delta.Pairs(last.Message.GetStanding(), in.GetStanding()) {
		if before != after && before != nil {
			outdated = append(outdated, before.GetMachine())
		}
		if before != after && after != nil {
			news.Standing = append(news.Standing, after)
		}
	}
	r, err := RollUpFromProto(news)
	if err != nil || len(r.Needs) != len(news.Needs) {
		return nil, false
	}
	r.Message = in
	r.addSurvey(last, outdated)
	if slices.Equal(in.GetNeeds(), last.Message.GetNeeds()) {
		r.Needs = last.Needs
		r.size = last.size
		return r, true
	}
	added := r.Needs
	dropped := sets.New[string]()
	r.Needs = joined(last.Needs, added, from)
	r.size += last.size
	for _, at := range positions {
		r.size -= last.Needs[at].Profile.Size()
		dropped.Insert(last.Needs[at].ID)
	}
	newID := slices.ContainsFunc(added, func(n podneeds.Need) bool { return !dropped.Has(n.ID) })
	withinLimits := r.size <= podneeds.MaxNeedsSize && r.Pods() <= maxPods
	return r, withinLimits && (!newID || distinct(r.Needs))
}

// joined returns the needs of last with the indexes in from, and the next of added for each -1.
func joined(last, added []podneeds.Need, from []int) []podneeds.Need {
	out := slices.Grow([]podneeds.Need(nil), len(from))
	for len(from) > 0 {
		run := 1
		if from[0] < 0 {
			out = append(out, added[0])
			added = added[1:]
		} else {
			for run < len(from) && from[run] == from[0]+run {
				run++
			}
			out = append(out, last[from[0]:from[0]+run]...)
		}
		from = from[run:]
	}
	return out
}

func reusable(last *RollUp, in *fleetpb.ClusterCapacityNeeds) bool {
	if last == nil || len(last.Needs) != len(last.Message.GetNeeds()) {
		return false
	}
	// The rows of a sender without a session get tolerations.
	sameVersion := (last.Session == "") == (in.GetSession() == "")
	return sameVersion && delta.Sorted(last.Message.GetStanding()) && delta.Sorted(in.GetStanding())
}

// distinct reports whether the needs have different IDs.
func distinct(needs []podneeds.Need) bool {
	ids := make(sets.Set[string], len(needs))
	for i := range needs {
		ids.Insert(needs[i].ID)
	}
	return len(ids) == len(needs)
}

// addSurvey adds the machines of last to the survey, except the outdated ones.
func (r *RollUp) addSurvey(last *RollUp, outdated []string) {
	r.Standing = patched(last.Standing, outdated, r.Standing)
	r.Replicas = patched(last.Replicas, outdated, r.Replicas)
	r.EvictionWeights = patched(last.EvictionWeights, outdated, r.EvictionWeights)
	r.Unprotected = patched(last.Unprotected, outdated, r.Unprotected)
	r.Jobs = patched(last.Jobs, outdated, r.Jobs)
	r.Transient = patched(last.Transient, outdated, r.Transient)
	r.oldestJob = patched(last.oldestJob, outdated, r.oldestJob)
	r.Local = patched(last.Local, outdated, r.Local)
	r.Degraded = patched(last.Degraded, outdated, r.Degraded)
	r.Indispensable = patched(last.Indispensable, outdated, r.Indispensable)
}

// patched returns last without the outdated keys and with the news; nil if that is empty. It modifies no map.
func patched[V any](last map[string]V, outdated []string, news map[string]V) map[string]V {
	if len(last) == 0 {
		return news
	}
	if len(outdated) == 0 && len(news) == 0 {
		return last
	}
	out := maps.Clone(last)
	for _, key := range outdated {
		delete(out, key)
	}
	maps.Copy(out, news)
	if len(out) == 0 {
		return nil
	}
	return out
}
