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
	scale
	schedule *schedule
	families families
	// leaving are the workloads that move in this pass.
	leaving map[types.UID]bool
	// next is when a decision may change without an event; zero: never.
	next time.Time
	// considered is the result of consider, which each call uses again.
	considered verdict
}

func newFallback(c *cluster, world assess.World, schedule *schedule, families families) *fallback {
	return &fallback{
		scale:    scale{cluster: c, world: world, quotas: map[string]*flavors.Quota{}},
		schedule: schedule, families: families, leaving: map[types.UID]bool{},
	}
}

// yields returns why a workload gets no nodes for the sake of another variant; empty if it may get them.
func (f *fallback) yields(it *waiter) string {
	family := f.families[parentOf(it.object)]
	if family == nil {
		return ""
	}
	if t := it.w.Reserved.Add(assembly); t.After(f.world.Now) {
		f.next = timeutil.Earliest(f.next, t)
	}
	return family.yields(it, f.cluster, f.world)
}

// verdict is what the fallback has found for a workload with quota.
type verdict struct {
	options
	course flavorfallback.Course
	// to is where the workload moves; nil if it stays. Then but says why options with capacity are not taken.
	to  *option
	but string
	// postponed: it will move, unless the counts change.
	postponed bool
	// note is added to the message of the check.
	note string
	// before is the assessment of the assigned flavors.
	before assess.Result
	// spentIn is the choice in which the workload has collected for a whole turn; empty if it has not.
	spentIn string
}

// consider decides whether a workload leaves its flavors, in which it has the assessment a. If it stays, a is no rejection
// if the workload could run in other flavors. The result is nil if the queue is unknown, or if Kueue has made a
// variant for each flavor. It is valid until the turn ends.
func (f *fallback) consider(it *waiter, a *assess.Result) *verdict {
	class := it.role == atClass
	q, several := queueOf(f.cluster, string(it.object.Status.Admission.ClusterQueue))
	if len(q.Groups) == 0 || parentOf(it.object) != "" {
		return nil
	}
	v := &f.considered
	*v = verdict{course: flavorfallback.Continued(f.cluster.courseOf(it.object), it.object, it.check, class), before: *a}
	if !several {
		v.assigned = flavors.Assigned(it.object.Status.Admission, q).Name()
		return v
	}
	v.options = f.weigh(it.item, &v.course)
	has := chanceOf(it, v.assigned, a, f.world)
	targets := v.open(has)
	v.spentIn = spentIn(&it.w, &v.course, v.assigned, f.world.Now)
	switch {
	case it.w.HasPods:
		v.but = "a running job keeps its flavors"
		return v
	case it.w.PartialGroup:
		v.but = partialGroupText
		return v
	case it.w.Dispatched:
		// The dispatcher has reserved the stock, and chooses again if the launch fails.
		wanted := q.Narrow(nil, flavors.Parse(it.object.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors]))
		targets = v.others()
		if flavors.Permits(wanted, flavors.Assigned(it.object.Status.Admission, q).Flavors...) {
			targets = nil
		}
		v.but = "the dispatcher chooses the flavors"
		v.explainExcluded(wanted)
	case !a.Lacks():
		v.but = "the workload has flavor " + v.assigned
		return v
	case a.Afterwards != nil && a.Afterwards.Reason == assess.ReasonPodsTerminating && flavors.Preempts(f.cluster.queues[v.course.Queue]):
		v.but = "pods are leaving the nodes of flavor " + v.assigned
		return v
	case a.Reason == assess.ReasonHintsStale && !f.world.AutoscalerIsAway(&it.w):
		// Hints are confirmed one by one, so the next may show capacity in the assigned flavors.
		v.but = "it is unknown whether flavor " + v.assigned + " has"
		return v
	case a.Reason == assess.ReasonNoOffering && f.awaitsOfferings(&it.w):
		v.but = "an offering for flavor " + v.assigned + " may be published in a moment"
		return v
	}
	possible := func(o *option) bool { return o.Outlook != assess.Never && o.Reason != assess.ReasonNoOffering }
	if a.Outlook == assess.Never && !v.course.Ignored() && !it.w.Dispatched && slices.ContainsFunc(v.others(), possible) {
		a.Outlook = assess.NoCapacity
	}
	switch next := v.course.NextMove(len(v.all), it.w.Config.CheckPeriod.Duration); {
	case len(targets) == 0:
	case v.course.Ignored():
		v.but = gateText
		v.note = fmt.Sprintf("; it could go to flavor %s, but %s", targets[0].Name(), gateText)
	case class && workloads.IsCopy(it.object):
		v.but = "a copy of MultiKueue that waits for a ProvisioningRequest cannot move"
	case targets[0].inDoubt:
		v.but = doubtedText
		v.postponed = true
	case next.After(f.world.Now):
		v.but = "the workload has just moved"
		v.postponed = true
		f.next = timeutil.Earliest(f.next, next)
	default:
		v.to = targets[0]
		v.but = laterText
		f.leaving[it.w.UID] = true
		if unreliable(a) {
			pause := Backoff(it.w.Config, int32(v.course.Moves), func() float64 { return 0 })
			v.course.Fail(v.assigned, f.world.Now, f.world.Now.Add(pause))
		}
		if has != collect.NoChance && has != collect.Needless && v.to.Outlook == assess.LaunchFirst {
			collectIn(&it.w, &v.course, v.assigned)
		}
		f.leave(it.item, &v.course, targets)
	}
	return v
}

// leave restricts a workload to the targets, and keeps for it what it has in the first. If it collects, it keeps those nodes, too.
func (f *fallback) leave(it *item, c *flavorfallback.Course, targets []*option) {
	c.MoveTo(it.object, choicesOf(targets), f.world.Now)
	if to := targets[0]; to.chance != collect.NoChance {
		collectIn(&it.w, c, to.Name())
	}
	f.keep(targets[0], c.Queue)
	if c.Turn != nil {
		collectAway(&f.scale, it, c)
	}
}

// awaitsOfferings reports whether a missing offering is no reason for a move yet. That ends sooner than for a rejection, which is final.
func (f *fallback) awaitsOfferings(w *assess.Workload) bool {
	if settled := f.world.ListChanged().Add(inflight.Settle / 2); f.world.Now.Before(settled) {
		f.next = timeutil.Earliest(f.next, settled)
		return true
	}
	return f.world.Incomplete && f.world.Now.Sub(w.Reserved) < w.Config.CheckPeriod.Duration // the API server may refuse that hint for ever
}

// unreliable reports whether the hints will soon show nodes again where a launch has just got none.
func unreliable(a *assess.Result) bool {
	return a.Launch == assess.Declined || a.Reason == assess.ReasonLaunchTimeout || a.Reason == assess.ReasonProvisioning || a.OnUnknownStock()
}

// explainExcluded gives the true reason for the flavors that only the dispatcher excludes.
func (v *verdict) explainExcluded(wanted []string) {
	for i, e := range v.excluded {
		if !flavors.Permits(wanted, e.Flavor) {
			v.excluded[i].Why = "the dispatcher has chosen another flavor"
		}
	}
}

// moves reports whether the workload leaves its flavors.
func (v *verdict) moves() bool { return v != nil && v.to != nil }

func (v *verdict) movesSoon() bool { return v != nil && v.postponed }

// move returns the decision for a workload that leaves its flavors.
func (v *verdict) move(w *assess.Workload) Decision {
	why := v.before.Text
	if w.Dispatched {
		why = "the dispatcher has chosen another flavor"
	}
	return Decision{
		State: kueue.CheckStateRetry, Reason: reasonMoving, Message: why + "; it moves to flavor " + v.to.Name(),
		options: v.lines(why, v.to, v.but), course: new(v.course),
	}
}

// stay completes the decision for a workload that keeps its flavors. If it begins a back-off, the course lets it be found when some flavor
// gets capacity.
func (v *verdict) stay(d Decision, now time.Time) Decision {
	if v == nil {
		return d
	}
	why := d.Message
	if v.before.Lacks() && v.before.Afterwards == nil {
		why = v.before.Text
	}
	d.options = v.lines(why, nil, v.but)
	d.Message = messages.WithNote(d.Message, v.note)
	if d.State == kueue.CheckStateRetry {
		if d.Reason != assess.ReasonPodTooLarge && (!v.before.Lacks() || unreliable(&v.before)) {
			v.course.Fail(v.assigned, now, now.Add(d.RequeueAfter))
		}
		v.course.EndTurn(v.spentIn)
		v.course.TooLarge = d.Reason == assess.ReasonPodTooLarge
		d.course = new(v.course)
	}
	return d
}
