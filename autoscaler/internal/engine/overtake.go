package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

const (
	// maxOvertaken is how many searches in a row may be overtaken. Otherwise a steady flow of pending pods would prevent all savings.
	maxOvertaken = 3
	// searchAgain is the pause before a search that was overtaken begins again.
	searchAgain = time.Second
)

// overtaking gives up a plan with a search for savings when new pods need a place, so that their launch does not wait for it.
type overtaking struct {
	// inPlan is the input of the plan in progress; nil if there is none.
	inPlan *plan.Cluster
	// searches is how many were overtaken since one has ended. hurry: the next plan is that for the new pods.
	searches int
	hurry    bool
}

// needsMore reports whether a roll-up has pending pods or needs that the last one lacks.
func needsMore(last map[string]*capacity.Need, next []capacity.Need) bool {
	return slices.ContainsFunc(next, func(n capacity.Need) bool { return last[n.ID] == nil || n.Pending > last[n.ID].Pending })
}

// overtakeSearch gives up the plan in progress if it searches.
func (c *cluster) overtakeSearch(now time.Time) {
	o := &c.overtaking
	if o.inPlan == nil || o.inPlan.Review.Skip || o.searches >= maxOvertaken {
		return
	}
	*o = overtaking{searches: o.searches + 1, hurry: true}
	c.Turn.Planning = false
	c.Wake(now)
}

// planBegins records the input of a plan. After a search was overtaken, that plan has none.
func (c *cluster) planBegins(now time.Time, in *plan.Cluster) {
	o := &c.overtaking
	if o.hurry && !in.Review.Skip {
		in.Review.Skip, in.Review.Merge, in.Consolidate = true, false, false
		c.After(now, searchAgain)
	}
	o.inPlan, o.hurry = in, false
}

// planEnds records that the plan in progress is finished, or has failed.
func (c *cluster) planEnds() {
	o := &c.overtaking
	if o.inPlan != nil && !o.inPlan.Review.Skip {
		o.searches = 0
	}
	o.inPlan, c.Turn.Planning = nil, false
}

// Awaits reports whether the plan for an input of Begin is still wanted. If not, it must not be passed to Finish or FailPlan.
func (e Control) Awaits(in *plan.Cluster) bool {
	c := e.clusters[in.ID]
	return c != nil && c.overtaking.inPlan == in
}
