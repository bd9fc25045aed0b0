package engine

import (
	"maps"
	"reflect"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
)

// reusablePlans has the last plans of a cluster in which nothing happens. The planner gives the same plan for the same input, so it is not
// called if a timer has changed nothing in the input. Comparing the input needs no list of the causes for a plan.
type reusablePlans struct {
	// all has the last plan. Plans that search take turns with and without merges, so it may also have the one before.
	all []reusablePlan
	// hasCause is true if an input or a change of the needs has caused the plan in progress. Such a plan is neither looked up nor kept, as
	// that would only cost time and memory in a cluster that keeps changing.
	hasCause bool
}

// reusablePlan is a call of the planner, and its result.
type reusablePlan struct {
	offerings []capacity.Offering
	input     *plan.Cluster
	plan      plan.Plan
}

// find returns the plan for an input, if it is known.
func (r *reusablePlans) find(offerings []capacity.Offering, in *plan.Cluster) (plan.Plan, bool) {
	for i := range r.all {
		known := &r.all[i]
		if !r.hasCause && known.input.Search.Merge == in.Search.Merge && reflect.DeepEqual(known.input, in) && reflect.DeepEqual(known.offerings, offerings) {
			return copyOfPlan(&known.plan), true
		}
	}
	return plan.Plan{}, false
}

// record takes a plan before it is carried out.
func (r *reusablePlans) record(offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	if r.hasCause || hasActions(p) {
		r.all = nil
		return
	}
	r.all = slices.DeleteFunc(r.all, func(known reusablePlan) bool { return in.Search.Skip || known.input.Search.Merge == in.Search.Merge })
	r.all = append(r.all, reusablePlan{offerings: offerings, input: in, plan: copyOfPlan(p)})
}

// hasActions reports whether a plan changes any machine, or asks for a further step. Only such a plan can depend on the other clusters of its batch.
func hasActions(p *plan.Plan) bool {
	adds := len(p.Launches) + len(p.Claims) + len(p.Shortfalls) + len(p.SchedulingBackoffs)
	removes := len(p.Reclaims) + len(p.Cancel) + len(p.Withheld)
	return adds > 0 || removes > 0 || p.FoundSavings || p.SearchContinues
}

// copyOfPlan copies the parts of a plan without actions that are modified while it is carried out.
func copyOfPlan(p *plan.Plan) plan.Plan {
	out := *p
	out.Assignments = maps.Clone(p.Assignments)
	out.Verdicts = slices.Clone(p.Verdicts)
	out.Retiring = slices.Clone(p.Retiring)
	return out
}
