package pass

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// reasonOtherVariant is the reason of a variant that could get nodes, while another variant of its workload does.
const reasonOtherVariant = "OtherVariant"

// assembly is how long a variant waits for Kueue to consider those that may be better. Kueue creates them and gives them their quota
// one by one.
const assembly = 5 * time.Second

// parentOf returns the workload of which wl is a variant; empty if it is none.
func parentOf(wl *kueue.Workload) types.UID {
	if owner := flavors.Parent(wl); owner != nil {
		return owner.UID
	}
	return ""
}

func flavorOfVariant(wl *kueue.Workload) string { return wl.Annotations[flavors.AnnotationAllowed] }

// family has the variants of one workload.
type family struct {
	variants []*kueue.Workload
	waiting  []*waiter
	// lead is the flavor of the only variant that may get nodes. It is chosen at the family's first turn in the pass.
	lead string
}

// families are those of the waiting workloads of one pass, by parent.
type families map[types.UID]*family

func familiesOf(c *cluster, waiters []*waiter, booked []booking.Booked) families {
	out := families{}
	for _, it := range waiters {
		if parent := parentOf(it.object); parent != "" && it.phase.HasQuota() {
			out[parent] = cmp.Or(out[parent], &family{})
			out[parent].waiting = append(out[parent].waiting, it)
		}
	}
	if len(out) == 0 {
		return out
	}
	for _, b := range booked { // Kueue has yet to see that the request is Provisioned
		if b.Workload != nil && workloads.Reserved(b.Workload) && out[parentOf(b.Workload)] != nil {
			out[parentOf(b.Workload)].lead = flavorOfVariant(b.Workload)
		}
	}
	for i := range c.Workloads {
		if f := out[parentOf(&c.Workloads[i])]; f != nil {
			f.variants = append(f.variants, &c.Workloads[i])
		}
	}
	return out
}

// yields returns why a variant gets no nodes; empty if it is the one that may.
func (f *family) yields(it *waiter, c *cluster, world assess.World) string {
	if f.lead == "" {
		f.lead = f.choose(c, world)
	}
	if f.lead == flavorOfVariant(it.object) {
		return ""
	}
	return "nodes are launched for one variant only, and that of flavor " + f.lead + " comes first"
}

// choose returns the flavor of the variant that has its nodes or is getting them, and otherwise the first that can get or collect some.
func (f *family) choose(c *cluster, world assess.World) string {
	first := f.waiting[0]
	if i := slices.IndexFunc(f.variants, func(wl *kueue.Workload) bool { return workloads.HasPassed(wl, first.check) }); i >= 0 {
		return flavorOfVariant(f.variants[i])
	}
	var order []kueue.FlavorQuotas
	if cq := c.queues[string(first.object.Status.Admission.ClusterQueue)]; cq != nil && len(cq.Spec.ResourceGroups) > 0 {
		order = cq.Spec.ResourceGroups[0].Flavors // the policy allows one group
	}
	rank := func(wl *kueue.Workload) int {
		return slices.IndexFunc(order, func(q kueue.FlavorQuotas) bool { return string(q.Name) == flavorOfVariant(wl) })
	}
	able := map[*waiter]bool{}
	chances := map[*waiter]collect.Chance{}
	unfit := map[*waiter]bool{}
	for _, it := range f.waiting {
		a := it.assessIn(world)
		// Stock that is in doubt is no reason for another variant to give up its nodes.
		unsure := it.defers(&a, world) && slices.ContainsFunc(f.waiting, func(other *waiter) bool {
			return other != it && (other.launch.exists() || other.history.phase.KeepsNodes())
		})
		able[it] = !a.Lacks() && !unsure
		chances[it] = chanceOf(it, "", &a, world)
		unfit[it] = a.Outlook == assess.Never
	}
	best := slices.MinFunc(f.waiting, func(a, b *waiter) int {
		return cmp.Or(podneeds.CompareBools(able[b], able[a]), podneeds.CompareBools(able[b] && b.underWay(), able[a] && a.underWay()),
			cmp.Compare(chances[b], chances[a]), podneeds.CompareBools(unfit[a], unfit[b]), cmp.Compare(rank(a.object), rank(b.object)))
	})
	if best.underWay() || !world.Now.Before(best.w.Reserved.Add(assembly)) {
		return flavorOfVariant(best.object)
	}
	for i, q := range order {
		if (i < rank(best.object) || !able[best]) && !f.considered(string(q.Name)) {
			return string(q.Name)
		}
	}
	return flavorOfVariant(best.object)
}

// considered reports whether the variant of a flavor waits for the check, or Kueue has refused it the quota.
func (f *family) considered(flavor string) bool {
	return slices.ContainsFunc(f.waiting, func(it *waiter) bool { return flavorOfVariant(it.object) == flavor }) ||
		slices.ContainsFunc(f.variants, func(wl *kueue.Workload) bool {
			quota := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
			return flavorOfVariant(wl) == flavor && quota != nil && quota.Status == metav1.ConditionFalse &&
				quota.Reason != kueue.WorkloadQuotaReservedReasonPendingEvaluation
		})
}

// yielding returns the decision for a variant that gets no nodes.
func yielding(w *assess.Workload, a *assess.Result, why string) Decision {
	if a.Lacks() {
		return pending(w, a.Reason, a.Text)
	}
	return pending(w, reasonOtherVariant, w.Needs()+why)
}

// keepQuota returns a decision by which a variant keeps its quota. To give it new quota, Kueue would evict a variant of a later flavor
// that runs by then. Only backOffVariant gives a variant a course.
func keepQuota(it *item, d Decision) Decision {
	if parentOf(it.object) == "" || d.course != nil || (d.State != kueue.CheckStateRetry && d.State != kueue.CheckStateRejected) {
		return d
	}
	why, _ := messages.CutPause(d.Message)
	why, _, _ = strings.Cut(why, releasedText)
	return pending(&it.w, d.Reason, why)
}

// neverRuns reports whether the workload is a variant whose parent could run in no flavor. Variants without quota count, too.
func (f *fallback) neverRuns(it *waiter) bool {
	family := f.families[parentOf(it.object)]
	if family == nil || slices.ContainsFunc(family.variants, func(wl *kueue.Workload) bool { return workloads.HasPassed(wl, it.check) }) {
		return false
	}
	c := flavorfallback.Continued(flavorfallback.Of(it.object), it.object, it.check, it.role == atClass)
	q, _ := queueOf(f.cluster, c.Queue)
	choices, _ := flavors.Choices(it.object, q, nil)
	return len(choices) > 0 && !slices.ContainsFunc(choices, func(choice flavors.Choice) bool {
		o := &option{Choice: choice}
		f.assessOption(o, it.item, &c)
		return o.Outlook != assess.Never && o.Reason != assess.ReasonNoOffering
	})
}

// backOffVariant returns the back-off of a variant whose pods are too large in all flavors. The variants stay dormant until one flavor has a
// node that is large enough.
func (t *turn) backOffVariant() (d Decision, backsOff bool) {
	unfit := t.got.Reason == assess.ReasonPodTooLarge || t.got.Reason == assess.ReasonNoOffering
	if parentOf(t.object) == "" || t.w.HasPods || !unfit || !t.fallback.neverRuns(t.waiter) {
		return d, false
	}
	course := flavorfallback.Continued(t.course, t.object, t.check, t.role == atClass)
	if !t.round.cluster.isTooLargeForAll(t.item, &course) {
		return d, false
	}
	course.TooLarge = true
	d = t.awaitLargerNode()
	d.course = &course
	d.options = messages.FlavorLine(flavorOfVariant(t.object), t.got.Text) + "\n" + messages.DormantUntilLargerNode
	return d, true
}

// deactivateParent deactivates the parent of a variant that is rejected, unless that would stop pods.
func (t *turn) deactivateParent(reason, message string) {
	if t.w.HasPods || reason == assess.ReasonPodTooLarge {
		return
	}
	why, _ := messages.CutNextCheck("deactivated, as no variant can run: " + message)
	t.round.do(RejectParent{Variant: t.object, Reason: reason, Message: shorten(why, maxMessage)})
}

// awaitPodsOfVariant keeps the room of a variant that the class has served, until its pods have nodes. Its request ends at the admission, as
// Kueue does not tell the pods about it. So all pods count that have got a node since, in its namespace and with the name of a pod set.
func (r *round) awaitPodsOfVariant(it *item) {
	passed := it.state.LastTransitionTime.Time
	if r.now.Sub(passed) >= recreation {
		return
	}
	it.missing = map[string]int32{}
	for _, set := range it.w.Concerned() {
		it.missing[set.Name] = set.Count
	}
	for _, pod := range r.cluster.Pods {
		if pod.Namespace == it.object.Namespace && pod.Spec.NodeName != "" && !scheduledAt(pod).Before(passed) {
			it.missing[pod.Labels[podsets.LabelPodSet]]--
		}
	}
	maps.DeleteFunc(it.missing, func(_ string, pods int32) bool { return pods <= 0 })
	it.holds = len(it.missing) > 0
}

func scheduledAt(pod *corev1.Pod) time.Time {
	if c := conditions.OfPod(pod, corev1.PodScheduled); c != nil {
		return c.LastTransitionTime.Time
	}
	return pod.CreationTimestamp.Time
}
