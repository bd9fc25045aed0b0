package pass

import (
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/shares"
)

// option is a choice of flavors with what a workload can get there.
type option struct {
	flavors.Choice
	assess.Result
	workload assess.Workload // empty for the assigned choice
	// rejection is why the workload cannot start there; empty if it can.
	rejection string
	// chance is how well the workload can collect nodes there, if there is no capacity.
	chance collect.Chance
	// unconfirmed is true if the option has capacity only if the counts are up to date.
	unconfirmed bool
}

// options are the flavors that were considered for a workload.
type options struct {
	// all are the choices in the queue's order of preference. The assigned one is among them, even if it could not be chosen.
	all      []option
	excluded []flavors.Excluded
	// assigned is the name of the choice in which the workload has quota; empty if it has none.
	assigned string
}

// A flavorAssessor assesses workloads in other flavors than their assigned ones, for one pass.
type flavorAssessor struct {
	cluster *cluster
	world   assess.World
	quotas  map[string]*flavors.Quota // by ClusterQueue
	// buffer is the array behind options.all. Each call of assessFlavors uses it again.
	buffer []option
}

// queueOf returns a ClusterQueue, and whether it offers a choice.
func queueOf(c *cluster, name string) (q flavors.Queue, several bool) {
	cq := c.queues[name]
	if cq == nil {
		return q, false
	}
	q = flavors.Queue{Groups: cq.Spec.ResourceGroups, Flavors: c.flavors, Borrows: cq.Spec.CohortName != ""}
	return q, slices.ContainsFunc(q.Groups, func(g kueue.ResourceGroup) bool { return len(g.Flavors) > 1 })
}

func (s *flavorAssessor) quota(queue string) *flavors.Quota {
	if s.quotas[queue] == nil {
		s.quotas[queue] = flavors.QuotaOf(s.cluster.queues[queue])
	}
	return s.quotas[queue]
}

// assessFlavors assesses the workload in each choice of flavors that it does not have. It takes no capacity. The options are valid until the next call.
func (s *flavorAssessor) assessFlavors(it *item, state *flavorfallback.State) (o options) {
	read := s.cluster.choicesIn(state.Queue, it)
	choices := read.allowed
	o.excluded = slices.Clone(read.excluded)
	o.all = s.buffer[:0]
	if it.phase.HasQuota() {
		assigned := read.assigned
		o.assigned = assigned.Name()
		if !slices.ContainsFunc(choices, func(c flavors.Choice) bool { return c.Name() == o.assigned }) {
			o.all = append(o.all, option{Choice: assigned})
		}
		o.excluded = slices.DeleteFunc(o.excluded, func(e flavors.Excluded) bool { return slices.Contains(assigned.Flavors, e.Flavor) })
	}
	for _, choice := range choices {
		o.all = append(o.all, option{Choice: choice})
		if choice.Name() != o.assigned {
			s.assessOption(&o.all[len(o.all)-1], it, state)
		}
	}
	s.buffer = o.all
	return o
}

// choicesFor returns the choices that a workload is allowed in its queue.
func choicesFor(q flavors.Queue, it *item, state *flavorfallback.State) ([]flavors.Choice, []flavors.Excluded) {
	wl := it.object
	if wl.Status.Admission == nil && len(wl.Status.ResourceRequests) == 0 {
		charged := *wl
		charged.Status.ResourceRequests = state.Requests
		wl = &charged
	}
	var allowed []string
	if own := flavorfallback.OwnRestriction(wl); own != nil && parentOf(wl) == "" { // the variants of a workload back off together
		allowed = flavors.Parse(*own)
	}
	if it.w.Dispatched {
		allowed = q.Narrow(allowed, flavors.Parse(wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors]))
	}
	return flavors.Choices(wl, q, allowed)
}

// movedTo reads a workload as if it had a choice of flavors. These may have other checks, which would move it back if they find no capacity.
// So a pod set counts if any check for capacity applies to it.
func movedTo(in *cluster, it *item, state *flavorfallback.State, choice flavors.Choice) assess.Workload {
	admission := &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(state.Queue), PodSetAssignments: choice.Assignments}
	w := in.workloadIn(it.object, checkOf(in, state), it.checkState, admission, choice.Name())
	strategy := in.queues[state.Queue].Spec.AdmissionChecksStrategy
	if strategy == nil || w.Stages != nil {
		return w
	}
	for _, a := range choice.Assignments {
		checked := slices.ContainsFunc(strategy.AdmissionChecks, func(rule kueue.AdmissionCheckStrategyRule) bool {
			return in.forCapacity(string(rule.Name)) && appliesTo(rule.OnFlavors, &a)
		})
		i := slices.IndexFunc(w.PodSets, func(set assess.PodSet) bool { return set.Name == string(a.Name) })
		if i >= 0 && checked && !w.PodSets[i].Concerned {
			w.Edit(i).Concerned = !w.PodSets[i].Fenced
		}
	}
	return w
}

// assessOption completes an option that has only its choice.
func (s *flavorAssessor) assessOption(o *option, it *item, state *flavorfallback.State) {
	choice := o.Choice
	o.workload = movedTo(s.cluster, it, state, choice)
	w := &o.workload
	o.Result = assess.Of(w, s.world)
	o.unconfirmed = assess.DependsOnUnconfirmed(w, &o.Result, s.world, false)
	if !it.phase.HasQuota() { // a workload with quota does not move to preempt
		if after := assess.AfterPodsLeave(w, &o.Result, s.world); after != nil && after.Reason == assess.ReasonPreempting {
			o.Result = *after
		}
	}
	o.Explain(w, s.world)
	s.cluster.explainUnused(w, &o.Result)
	switch until := state.Failed[choice.Name()]; {
	case o.LacksCapacity():
		o.rejection = o.Text
		if !s.mayCollectIn(o, it, state) {
			break
		}

		// In a StrictFIFO queue, the workload collects the quota, too: later ones wait behind it.
		if why := s.lacksQuota(it, state, choice); why != "" && w.StrictQueue == "" {
			o.rejection += "; nodes could be held for it there, but " + why
		} else {
			o.chance = placeOf(state, choice.Name(), &o.Result).Chance()
		}
	case o.Outlook == assess.LaunchFirst && until.After(s.world.Now):
		o.rejection = "a launch has failed there, and is not tried again before " + until.Format(time.RFC3339)
	default:
		o.rejection = s.lacksQuota(it, state, choice)
	}
}

// mayCollectIn reports whether the workload may collect nodes in an option that has no capacity.
func (s *flavorAssessor) mayCollectIn(o *option, it *item, state *flavorfallback.State) bool {
	w := &o.workload
	// A quota that follows the stock has no room for a workload without machines.
	follows, _ := shares.Follows(s.cluster.queues[state.Queue])
	if o.Outlook == assess.Never || w.Dispatched || follows || !mayCollectNow(w, state, s.world.Now) {
		return false
	}
	if state.CollectsIn(o.Name()) {
		return true
	}
	hasJustFailed := state.Failed[o.Name()].After(s.world.Now)
	return !hasJustFailed && s.world.AfterJobsEnd.Of(it.check, w).Suffices(&o.Result)
}

// lacksQuota returns why Kueue would give the workload no quota in a choice; empty if it may.
func (s *flavorAssessor) lacksQuota(it *item, state *flavorfallback.State, choice flavors.Choice) string {
	switch {
	case state.NoQuota[choice.Name()].After(s.world.Now):
		return "Kueue has given it no quota there, and it does not move there again before " + state.NoQuota[choice.Name()].Format(time.RFC3339)
	case !it.phase.HasQuota() && state.InTransit(s.world.Now) && state.Move.To == choice.Name():
		return "" // the queue's status may still have the quota that the workload has just released
	}
	return s.quota(state.Queue).Lacks(it.object, choice)
}

// assume takes the capacity and the quota of an option for the rest of the pass.
func (s *flavorAssessor) assume(o *option, queue string) {
	o.Assume(s.world, ledger.Moving)
	s.quota(queue).Take(o.Choice)
}

// targets returns the options with capacity, best first. If there are none, it returns the best option for collecting nodes, provided that its
// chance is better than the current one.
func (o *options) targets(current collect.Chance) []*option {
	out := slices.DeleteFunc(o.others(), func(o *option) bool { return o.rejection != "" })
	if len(out) > 0 {
		return out
	}
	for _, each := range o.others() {
		if each.chance > current {
			out = []*option{each}
			current = each.chance
		}
	}
	return out
}

// others returns the choices that the workload does not have, whatever their capacity is.
func (o *options) others() []*option {
	out := make([]*option, 0, len(o.all))
	for i := range o.all {
		if o.all[i].Name() != o.assigned {
			out = append(out, &o.all[i])
		}
	}
	return out
}

func choicesOf(options []*option) (out []flavors.Choice) {
	for _, o := range options {
		out = append(out, o.Choice)
	}
	return out
}

// lines returns the message of the condition CapacityChosen. assigned is the text for the flavors that the workload has. to is where it moves;
// nil if it stays. whyNotTaken says why another option with capacity is not taken.
func (o *options) lines(assigned string, to *option, whyNotTaken string) string {
	lines := make([]byte, 0, 1024) // most fit, and then only the result is allocated
	for i := range o.all {
		each := &o.all[i]
		why := each.rejection
		switch {
		case each.Name() == o.assigned:
			why = assigned
		case each == to && to.chance != collect.NoChance:
			why = "the workload moves there, so that nodes are held for it; " + each.Text
		case each == to:
			why = "the workload moves there; " + each.Text
		case why == "" && each.Outlook == assess.LaunchFirst:
			why = "may have capacity, but " + whyNotTaken
		case why == "":
			why = "has capacity, but " + whyNotTaken
		}
		lines = messages.AppendFlavorLine(lines, each.Name(), why)
	}
	for _, e := range o.excluded {
		lines = messages.AppendFlavorLine(lines, e.Flavor, e.Why)
	}
	return string(lines)
}
