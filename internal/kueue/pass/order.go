package pass

import (
	"cmp"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

// This file has the order in which workloads get capacity.

func byQueueOrder(a, b *item) int {
	if order := cmp.Or(cmp.Compare(b.w.Priority, a.w.Priority), a.w.QueuedAt.Compare(b.w.QueuedAt)); order != 0 {
		return order
	}
	return strings.Compare(a.w.Name, b.w.Name)
}

// rank is a place in the order of a pass. Equal ranks stay in the order of the queue.
type rank struct {
	precedence precedence
	priority   int32
	// firmSince comes before the age: an older workload may get its quota later, and must not break a start that was shown.
	firmSince time.Time
	age       age
}

// precedence has the reasons for which a workload comes before all priorities, as bits. A higher bit outweighs all lower ones.
type precedence int

const (
	// notYielding is set unless yieldsTo is true.
	notYielding precedence = 1 << iota
	movesToCapacity
	reservedByDispatcher
	launchUnderWay
	lostANode
	// awaitsNoCheck: only capacity keeps it from starting.
	awaitsNoCheck
	// notRevoked: an approval would start it at once, whatever the pass decides.
	notRevoked
)

// age is the result of isOld.
type age int

const (
	young age = iota
	old
)

func (a *rank) compare(b *rank) int {
	return cmp.Or(cmp.Compare(b.precedence, a.precedence), cmp.Compare(b.priority, a.priority),
		a.firmSince.Compare(b.firmSince), cmp.Compare(b.age, a.age))
}

func (c *cluster) rankOf(it *waiter, waiting []*item) rank {
	r := rank{priority: it.w.Priority, firmSince: cmp.Or(it.history.firmSince, timeline.Never), age: young}
	if it.w.StrictQueue != "" {
		r.firmSince = timeline.Never
	}
	if c.Now.Before(it.history.irrevocableUntil) {
		r.precedence |= notRevoked
	}
	if it.w.AwaitedCheck == "" {
		r.precedence |= awaitsNoCheck
	}
	if resumes(&it.w, c.Now) {
		r.precedence |= lostANode
	}
	if it.ownsLaunch() {
		r.precedence |= launchUnderWay
	}
	if it.w.Dispatched {
		r.precedence |= reservedByDispatcher
	}
	if it.fallbackState.GoesFirst(c.Now) {
		r.precedence |= movesToCapacity
	}
	if !c.yieldsTo(it.item, waiting, c.Now) {
		r.precedence |= notYielding
	}
	if isOld(it.item, c.Now) {
		r.age = old
	}
	return r
}

// ownsLaunch reports whether the workload has an active launch for which a pass has found the stock. A workload that borrows nodes stays behind
// the lender, so that it loses its nodes if they come too late.
func (it *waiter) ownsLaunch() bool {
	return it.hasActiveLaunch() && it.history.origin == grantedByPass && it.history.borrowsUntil.IsZero()
}

// markContended marks the offerings of an interrupted workload as contended, so that later workloads withdraw their unconditional requests for
// them. Otherwise the autoscaler would plan these requests on the interrupted workload's nodes, and remove the rest of these nodes.
func markContended(w *assess.Workload, world assess.World) {
	for _, set := range w.ConcernedSets() {
		for _, o := range world.Matching(set) {
			world.Taken.MarkContended(o.Name)
		}
	}
}

// resumes reports whether the workload comes first because a lost node has interrupted it. That lasts for the time of one launch.
func resumes(w *assess.Workload, now time.Time) bool {
	return w.Interrupted && w.AwaitedCheck == "" && now.Before(w.QuotaReservedAt.Add(w.Config.LaunchTimeout.Duration))
}

// yieldsTo reports whether a workload that Kueue has preempted comes last. It does if another waiting workload has had its quota for longer, in
// a queue that reclaims quota. A quota that follows the stock may return at once, as when a sold-out cloud is tried again. The victim must not
// get its machines back then.
func (c *cluster) yieldsTo(it *item, waiting []*item, now time.Time) bool {
	if !it.phase.HasQuota() || apimeta.FindStatusCondition(it.object.Status.Conditions, kueue.WorkloadPreempted) == nil {
		return false
	}
	queueOf := func(it *item) *kueue.ClusterQueue { return c.queues[string(it.object.Status.Admission.ClusterQueue)] }
	own := queueOf(it)
	if own == nil || own.Spec.CohortName == "" || own.Annotations[shares.AnnotationFollows] != "true" {
		return false
	}
	return slices.ContainsFunc(waiting, func(other *item) bool {
		if !other.phase.HasQuota() || other.w.QuotaReservedAt.After(it.w.QuotaReservedAt) || now.Sub(other.w.QuotaReservedAt) >= other.w.Config.LaunchTimeout.Duration {
			return false
		}
		queue := queueOf(other)
		return queue != nil && queue != own && flavors.Reclaims(&queue.Spec)
	})
}

// isOld reports whether a workload comes before the others of its priority, as it may collect. In a StrictFIFO queue only the age counts,
// so that no gang overtakes a single pod.
func isOld(it *item, now time.Time) bool {
	if it.w.StrictQueue != "" {
		return !now.Before(collector(&it.w).EligibleAt())
	}
	return collector(&it.w).Eligible(now) || it.fallbackState.Collection != nil
}

// strictQueue returns the name of a ClusterQueue if it is StrictFIFO.
func (c *cluster) strictQueue(name string) string {
	if cq := c.queues[name]; cq != nil && cq.Spec.QueueingStrategy == kueue.StrictFIFO {
		return name
	}
	return ""
}

// forbidsBackfill reports whether a workload neither lends nor borrows collected nodes, as its queue is StrictFIFO and has no backfill.
func (c *cluster) forbidsBackfill(w *assess.Workload) bool {
	isOwn := func(check kueue.AdmissionCheckReference) bool { return c.check(string(check)) != nil }
	return w.StrictQueue != "" && !waiting.IsBackfilled(c.queues[w.StrictQueue], isOwn)
}

// blockQueue blocks the nodes that a workload of a StrictFIFO queue waits for, so that later workloads of that queue do not get them. It reports
// whether it has blocked them. A workload blocks nothing if it would not fit even after the running jobs have ended.
func blockQueue(check string, w *assess.Workload, fit *collect.Fit, a *assess.Result, world assess.World) bool {
	if w.StrictQueue == "" || w.AwaitedCheck != "" || w.HasPods || a.Outlook == assess.Never || a.Outlook >= assess.CertainStock {
		return false
	}
	if a.Outlook == assess.LaunchFirst {
		// After a wait, a launch on an unknown stock is likely to fail, also if it has upcoming nodes.
		if !fit.IsRecent(world.Now) {
			return false
		}
		a = &assess.Result{Outlook: assess.LaunchFirst, Lacking: w.ConcernedSets(), Offerings: world.Matching(w.ConcernedSets()[0])}
		if !a.OnUnknownStock() {
			return false
		}
	}
	if a.LacksCapacity() && world.AfterJobsEnd.Of(check, w).Suffices(a) {
		fit.Confirm(collect.WithStock, world.Now)
	}
	if !fit.IsRecent(world.Now) {
		return false
	}
	assess.BlockLacking(w.StrictQueue, check, w, a, world)
	return true
}
