package pass

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// reasonMoving is the reason of a Retry without a back-off, after which Kueue assigns other flavors.
const reasonMoving = flavors.ReasonMoving

const (
	gateText  = "Kueue ignores the move: turn on its feature gate ConcurrentAdmission"
	laterText = "comes later in the queue's order"
)

// A fallback decides which workloads go to other flavors, for one pass.
//
// Kueue never changes an admission. So a workload moves by losing its quota, with an annotation that allows only the flavors that have
// capacity. Until Kueue has assigned these, each pass keeps their capacity for it before it serves other workloads.
//
// With several resource groups, it considers up to 64 combinations of flavors. Pod sets that can use the same flavors move together.
// A workload may also move to collect in another flavor, or to try a launch there. Others that get its old quota meanwhile get its nodes, too.
type fallback struct {
	flavorAssessor
	schedule      *schedule
	variantGroups variantGroups
	// leaving are the workloads that move in this pass.
	leaving map[types.UID]bool
	// next is when a decision may change without an event; zero: never.
	next time.Time
	// considered is the result of consider, which each call uses again.
	considered fallbackResult
}

func newFallback(c *cluster, world assess.World, schedule *schedule, groups variantGroups) *fallback {
	return &fallback{
		flavorAssessor: flavorAssessor{cluster: c, world: world, quotas: map[string]*flavors.Quota{}},
		schedule:       schedule, variantGroups: groups, leaving: map[types.UID]bool{},
	}
}

// yields returns why a workload gets no nodes for the sake of another variant; empty if it may get them.
func (f *fallback) yields(it *waiter) string {
	group := f.variantGroups[parentOf(it.object)]
	if group == nil {
		return ""
	}
	if t := it.w.QuotaReservedAt.Add(variantsTimeout); t.After(f.world.Now) {
		f.next = timeutil.Earliest(f.next, t)
	}
	return group.yields(it, f.cluster, f.world)
}

// fallbackResult is what the fallback has found for a workload with quota.
type fallbackResult struct {
	options
	fallbackState flavorfallback.State
	// target is where the workload moves; nil if it stays. whyNotTaken says why the other options with capacity are not taken.
	target      *option
	whyNotTaken string
	// postponed: it will move, unless the counts change.
	postponed bool
	// note is added to the message of the check.
	note string
	// before is the assessment of the assigned flavors.
	before assess.Result
	// periodSpentIn is the choice in which the workload has collected for a whole period; empty if it has not.
	spentIn string
}

// consider decides whether a workload leaves its assigned flavors, in which it has the assessment a. If the workload could run in other flavors,
// consider changes a rejection in a to NoCapacity. The result is nil if the queue is unknown, or if Kueue has made a variant for each flavor. It
// is valid until the next call.
func (f *fallback) consider(it *waiter, a *assess.Result) *fallbackResult {
	class := it.role == roleClass
	q, several := queueOf(f.cluster, string(it.object.Status.Admission.ClusterQueue))
	if len(q.Groups) == 0 || parentOf(it.object) != "" {
		return nil
	}
	r := &f.considered
	*r = fallbackResult{fallbackState: flavorfallback.WithAdmission(f.cluster.fallbackStateOf(it.object), it.object, it.check, class), before: *a}
	if !several {
		r.assigned = flavors.Assigned(it.object.Status.Admission, q).Name()
		return r
	}
	r.options = f.assessFlavors(it.item, &r.fallbackState)
	current := chanceOf(it, r.assigned, a, f.world)
	targets := r.targets(current)
	r.spentIn = periodSpentIn(&it.w, &r.fallbackState, r.assigned, f.world.Now)
	if why := f.whyStays(it, a, r); why != "" {
		r.whyNotTaken = why
		return r
	}
	if it.w.Dispatched {
		// The dispatcher has reserved the stock, and chooses again if the launch fails.
		wanted := q.Narrow(nil, flavors.Parse(it.object.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors]))
		targets = r.others()
		if flavors.Permits(wanted, flavors.Assigned(it.object.Status.Admission, q).Flavors...) {
			targets = nil
		}
		r.whyNotTaken = "the dispatcher chooses the flavors"
		r.explainExcluded(wanted)
	}
	possible := func(o *option) bool { return o.Outlook != assess.Never && o.Reason != assess.ReasonNoOffering }
	if a.Outlook == assess.Never && !r.fallbackState.Ignored() && !it.w.Dispatched && slices.ContainsFunc(r.others(), possible) {
		a.Outlook = assess.NoCapacity
	}
	switch next := r.fallbackState.NextMove(len(r.all), it.w.Config.CheckPeriod.Duration); {
	case len(targets) == 0:
	case r.fallbackState.Ignored():
		r.whyNotTaken = gateText
		r.note = fmt.Sprintf("; it could go to flavor %s, but %s", targets[0].Name(), gateText)
	case class && workloads.IsCopy(it.object):
		r.whyNotTaken = "a copy of MultiKueue that waits for a ProvisioningRequest cannot move"
	case targets[0].unconfirmed:
		r.whyNotTaken = unconfirmedText
		r.postponed = true
	case next.After(f.world.Now):
		r.whyNotTaken = "the workload has just moved"
		r.postponed = true
		f.next = timeutil.Earliest(f.next, next)
	default:
		r.target = targets[0]
		r.whyNotTaken = laterText
		f.leaving[it.w.UID] = true
		if countsUnreliable(a) {
			pause := Backoff(it.w.Config, int32(r.fallbackState.Moves), func() float64 { return 0 })
			r.fallbackState.RecordFailure(r.assigned, f.world.Now, f.world.Now.Add(pause))
		}
		if current != collect.NoChance && current != collect.NotNeeded && r.target.Outlook == assess.LaunchFirst {
			recordCollecting(&it.w, &r.fallbackState, r.assigned)
		}
		f.leave(it.item, &r.fallbackState, targets)
	}
	return r
}

// whyStays returns why a workload keeps its assigned flavors, whatever capacity the other flavors have. It is empty if the workload may move.
// The text completes a sentence about another flavor: "has capacity, but ...".
func (f *fallback) whyStays(it *waiter, a *assess.Result, r *fallbackResult) string {
	podsAreLeaving := a.AfterPodsLeave != nil && a.AfterPodsLeave.Reason == assess.ReasonPodsTerminating
	switch {
	case it.w.HasPods:
		return "a running job keeps its flavors"
	case it.w.PartialGroup:
		return partialGroupText
	case it.w.Dispatched:
		return "" // the dispatcher decides
	case !a.LacksCapacity():
		return "the workload has flavor " + r.assigned
	case podsAreLeaving && flavors.Preempts(f.cluster.queues[r.fallbackState.Queue]):
		return "pods are leaving the nodes of flavor " + r.assigned
	case a.Reason == assess.ReasonHintsStale && !f.world.AutoscalerUnreachable(&it.w):
		// Offerings are confirmed one by one, so the next may show capacity in the assigned flavors.
		return "it is unknown whether flavor " + r.assigned + " has"
	case a.Reason == assess.ReasonNoOffering && f.awaitsOfferings(&it.w):
		return "an offering for flavor " + r.assigned + " may be published in a moment"
	}
	return ""
}

// leave restricts a workload to the targets, and assumes its capacity in the first target. If the workload collects, it keeps those nodes, too.
func (f *fallback) leave(it *item, state *flavorfallback.State, targets []*option) {
	state.MoveTo(it.object, choicesOf(targets), f.world.Now)
	if to := targets[0]; to.chance != collect.NoChance {
		recordCollecting(&it.w, state, to.Name())
	}
	f.assume(targets[0], state.Queue)
	if state.Collection != nil {
		collectInOtherFlavors(&f.flavorAssessor, it, state)
	}
}

// awaitsOfferings reports whether it is too early to move a workload because no offering matches it. This wait is shorter than the wait before a
// rejection, which is final.
func (f *fallback) awaitsOfferings(w *assess.Workload) bool {
	if settled := f.world.ListChanged().Add(inflight.Settle / 2); f.world.Now.Before(settled) {
		f.next = timeutil.Earliest(f.next, settled)
		return true
	}
	return f.world.Incomplete && f.world.Now.Sub(w.QuotaReservedAt) < w.Config.CheckPeriod.Duration // the API server may refuse that AvailableCapacity for ever
}

// countsUnreliable reports whether the offerings will soon show nodes again where a launch has just got none.
func countsUnreliable(a *assess.Result) bool {
	return a.Launch == assess.Declined || a.Reason == assess.ReasonLaunchTimeout || a.Reason == assess.ReasonProvisioning || a.OnUnknownStock()
}

// explainExcluded gives the true reason for the flavors that only the dispatcher excludes.
func (r *fallbackResult) explainExcluded(wanted []string) {
	for i, e := range r.excluded {
		if !flavors.Permits(wanted, e.Flavor) {
			r.excluded[i].Why = "the dispatcher has chosen another flavor"
		}
	}
}

// moves reports whether the workload leaves its flavors.
func (r *fallbackResult) moves() bool { return r != nil && r.target != nil }

func (r *fallbackResult) movesSoon() bool { return r != nil && r.postponed }

// move returns the decision for a workload that leaves its flavors.
func (r *fallbackResult) move(w *assess.Workload) Decision {
	why := r.before.Text
	if w.Dispatched {
		why = "the dispatcher has chosen another flavor"
	}
	return Decision{
		State: kueue.CheckStateRetry, Reason: reasonMoving, Message: why + "; it moves to flavor " + r.target.Name(),
		options: r.lines(why, r.target, r.whyNotTaken), fallbackState: new(r.fallbackState),
	}
}

// stay completes the decision for a workload that keeps its flavors. If the decision begins a back-off, it gets the fallback state, by which
// later passes find the workload when some flavor gets capacity.
func (r *fallbackResult) stay(d Decision, now time.Time) Decision {
	if r == nil {
		return d
	}
	why := d.Message
	if r.before.LacksCapacity() && r.before.AfterPodsLeave == nil {
		why = r.before.Text
	}
	d.options = r.lines(why, nil, r.whyNotTaken)
	d.Message = messages.WithNote(d.Message, r.note)
	if d.State == kueue.CheckStateRetry {
		if d.Reason != assess.ReasonPodTooLarge && (!r.before.LacksCapacity() || countsUnreliable(&r.before)) {
			r.fallbackState.RecordFailure(r.assigned, now, now.Add(d.RequeueAfter))
		}
		r.fallbackState.EndCollection(r.spentIn)
		r.fallbackState.TooLarge = d.Reason == assess.ReasonPodTooLarge
		d.fallbackState = new(r.fallbackState)
	}
	return d
}
