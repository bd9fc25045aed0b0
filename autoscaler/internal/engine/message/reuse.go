package message

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/change"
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
	known := make(map[*fleetpb.CapacityNeed]*capacity.Need, len(last.Needs))
	for i, row := range last.Message.GetNeeds() {
		known[row] = &last.Needs[i]
	}
	news := change.Rest(in)
	for _, row := range in.GetNeeds() {
		if known[row] == nil {
			news.Needs = append(news.Needs, row)
		}
	}
	var outdated []string
	for before, after := range change.Pairs(last.Message.GetStanding(), in.GetStanding()) {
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
		return r, true
	}
	for i, row := range news.Needs {
		known[row] = &r.Needs[i]
	}
	r.Needs = slices.Grow([]capacity.Need(nil), len(in.GetNeeds()))
	for _, row := range in.GetNeeds() {
		r.Needs = append(r.Needs, *known[row])
	}
	return r, validTogether(r)
}

func reusable(last *RollUp, in *fleetpb.ClusterCapacityNeeds) bool {
	if last == nil || len(last.Needs) != len(last.Message.GetNeeds()) {
		return false
	}
	// The rows of a sender without a session get tolerations.
	sameVersion := (last.Session == "") == (in.GetSession() == "")
	return sameVersion && change.Sorted(last.Message.GetStanding()) && change.Sorted(in.GetStanding())
}

// validTogether reports whether rows that are each valid have different IDs, and are within the limits of a cluster.
func validTogether(r *RollUp) bool {
	ids, size := make(sets.Set[string], len(r.Needs)), 0
	for i := range r.Needs {
		ids.Insert(r.Needs[i].ID)
		size += r.Needs[i].Profile.Size()
	}
	return len(ids) == len(r.Needs) && size <= capacity.MaxNeedsSize && Detailed{r}.Pods() <= maxPods
}

// addSurvey adds the machines of last to the survey, except the outdated ones.
func (r *RollUp) addSurvey(last *RollUp, outdated []string) {
	r.Standing = patched(last.Standing, outdated, r.Standing)
	r.EvictionWeights = patched(last.EvictionWeights, outdated, r.EvictionWeights)
	r.Unprotected = patched(last.Unprotected, outdated, r.Unprotected)
	r.jobs = patched(last.jobs, outdated, r.jobs)
	r.transient = patched(last.transient, outdated, r.transient)
	r.local = patched(last.local, outdated, r.local)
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
