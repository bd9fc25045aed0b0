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

// variantsTimeout is how long a variant waits for Kueue to consider those that may be better. Kueue creates them and gives them their quota
// one by one.
const variantsTimeout = 5 * time.Second

// parentOf returns the workload of which wl is a variant; empty if it is none.
func parentOf(wl *kueue.Workload) types.UID {
	if owner := flavors.Parent(wl); owner != nil {
		return owner.UID
	}
	return ""
}

func flavorOfVariant(wl *kueue.Workload) string { return wl.Annotations[flavors.AnnotationAllowed] }

// variantGroup has the variants of one workload.
type variantGroup struct {
	variants []*kueue.Workload
	waiting  []*waiter
	// leader is the flavor of the only variant that may get nodes. It is chosen when the pass reaches the first variant of the group.
	leader string
}

// variantGroups has the groups of the waiting variants of one pass, by parent.
type variantGroups map[types.UID]*variantGroup

func variantGroupsOf(c *cluster, waiters []*waiter, booked []booking.Booked) variantGroups {
	out := variantGroups{}
	for _, it := range waiters {
		if parent := parentOf(it.object); parent != "" && it.phase.HasQuota() {
			out[parent] = cmp.Or(out[parent], &variantGroup{})
			out[parent].waiting = append(out[parent].waiting, it)
		}
	}
	if len(out) == 0 {
		return out
	}
	for _, b := range booked { // Kueue has yet to see that the request is Provisioned
		if b.Workload != nil && workloads.HasActiveQuota(b.Workload) && out[parentOf(b.Workload)] != nil {
			out[parentOf(b.Workload)].leader = flavorOfVariant(b.Workload)
		}
	}
	for i := range c.Workloads {
		if g := out[parentOf(&c.Workloads[i])]; g != nil {
			g.variants = append(g.variants, &c.Workloads[i])
		}
	}
	return out
}

// yields returns why a variant gets no nodes; empty if it is the one that may.
func (g *variantGroup) yields(it *waiter, c *cluster, world assess.World) string {
	if g.leader == "" {
		g.leader = g.choose(c, world)
	}
	if g.leader == flavorOfVariant(it.object) {
		return ""
	}
	return "nodes are launched for one variant only, and that of flavor " + g.leader + " comes first"
}

// choose returns the flavor of the variant that has its nodes or is getting them, and otherwise the first that can get or collect some.
func (g *variantGroup) choose(c *cluster, world assess.World) string {
	first := g.waiting[0]
	if i := slices.IndexFunc(g.variants, func(wl *kueue.Workload) bool { return workloads.HasPassed(wl, first.check) }); i >= 0 {
		return flavorOfVariant(g.variants[i])
	}
	var order []kueue.FlavorQuotas
	if cq := c.queues[string(first.object.Status.Admission.ClusterQueue)]; cq != nil && len(cq.Spec.ResourceGroups) > 0 {
		order = cq.Spec.ResourceGroups[0].Flavors // the policy allows one group
	}
	rank := func(wl *kueue.Workload) int {
		return slices.IndexFunc(order, func(q kueue.FlavorQuotas) bool { return string(q.Name) == flavorOfVariant(wl) })
	}
	canStart := map[*waiter]bool{}
	chances := map[*waiter]collect.Chance{}
	unfit := map[*waiter]bool{}
	for _, it := range g.waiting {
		a := it.assessIn(world)
		// Unconfirmed stock is no reason for another variant to give up its nodes.
		unconfirmed := it.awaitsConfirmation(&a, world) && slices.ContainsFunc(g.waiting, func(other *waiter) bool {
			return other != it && (other.launch.exists() || other.history.phase.KeepsNodes())
		})
		canStart[it] = !a.LacksCapacity() && !unconfirmed
		chances[it] = chanceOf(it, "", &a, world)
		unfit[it] = a.Outlook == assess.Never
	}
	best := slices.MinFunc(g.waiting, func(a, b *waiter) int {
		return cmp.Or(
			podneeds.CompareBools(canStart[b], canStart[a]),
			podneeds.CompareBools(canStart[b] && b.hasActiveLaunch(), canStart[a] && a.hasActiveLaunch()),
			cmp.Compare(chances[b], chances[a]),
			podneeds.CompareBools(unfit[a], unfit[b]),
			cmp.Compare(rank(a.object), rank(b.object)),
		)
	})
	if best.hasActiveLaunch() || !world.Now.Before(best.w.QuotaReservedAt.Add(variantsTimeout)) {
		return flavorOfVariant(best.object)
	}
	for i, q := range order {
		if (i < rank(best.object) || !canStart[best]) && !g.considered(string(q.Name)) {
			return string(q.Name)
		}
	}
	return flavorOfVariant(best.object)
}

// considered reports whether the variant of a flavor waits for the check, or Kueue has refused it the quota.
func (g *variantGroup) considered(flavor string) bool {
	isWaiting := func(it *waiter) bool { return flavorOfVariant(it.object) == flavor }
	wasRefused := func(wl *kueue.Workload) bool {
		quota := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved)
		return flavorOfVariant(wl) == flavor && quota != nil && quota.Status == metav1.ConditionFalse &&
			quota.Reason != kueue.WorkloadQuotaReservedReasonPendingEvaluation
	}
	return slices.ContainsFunc(g.waiting, isWaiting) || slices.ContainsFunc(g.variants, wasRefused)
}

// yielding returns the decision for a variant that gets no nodes.
func yielding(w *assess.Workload, a *assess.Result, why string) Decision {
	if a.LacksCapacity() {
		return pending(w, a.Reason, a.Text)
	}
	return pending(w, reasonOtherVariant, w.NeedsText()+why)
}

// keepQuota returns a decision by which a variant keeps its quota. To give it new quota, Kueue would evict a variant of a later flavor that runs
// by then. Only backOffVariant gives a variant a fallback state.
func keepQuota(it *item, d Decision) Decision {
	if parentOf(it.object) == "" || d.fallbackState != nil || !d.releasesQuota() {
		return d
	}
	why, _ := messages.CutPause(d.Message)
	why, _, _ = strings.Cut(why, releasedText)
	return pending(&it.w, d.Reason, why)
}

// neverRuns reports whether the workload is a variant whose parent could run in no flavor. Variants without quota count, too.
func (f *fallback) neverRuns(it *waiter) bool {
	group := f.variantGroups[parentOf(it.object)]
	if group == nil || slices.ContainsFunc(group.variants, func(wl *kueue.Workload) bool { return workloads.HasPassed(wl, it.check) }) {
		return false
	}
	state := flavorfallback.WithAdmission(flavorfallback.Of(it.object), it.object, it.check, it.role == roleClass)
	q, _ := queueOf(f.cluster, state.Queue)
	choices, _ := flavors.Choices(it.object, q, nil)
	return len(choices) > 0 && !slices.ContainsFunc(choices, func(choice flavors.Choice) bool {
		o := &option{Choice: choice}
		f.assessOption(o, it.item, &state)
		return o.Outlook != assess.Never && o.Reason != assess.ReasonNoOffering
	})
}

// noVariantCanRun reports whether the workload is a variant that can never run, and its parent cannot run in any other flavor either.
func (e *entry) noVariantCanRun() bool {
	return e.assessment.Outlook == assess.Never && e.fallback.neverRuns(e.waiter)
}

// backOffVariant returns the back-off of a variant whose pods are too large in all flavors. The variants stay inadmissible until one flavor has a
// node that is large enough.
func (e *entry) backOffVariant() (d Decision, backsOff bool) {
	unfit := e.assessment.Reason == assess.ReasonPodTooLarge || e.assessment.Reason == assess.ReasonNoOffering
	if parentOf(e.object) == "" || e.w.HasPods || !unfit || !e.fallback.neverRuns(e.waiter) {
		return d, false
	}
	fallbackState := flavorfallback.WithAdmission(e.fallbackState, e.object, e.check, e.role == roleClass)
	if !e.pass.cluster.isTooLargeForAll(e.item, &fallbackState) {
		return d, false
	}
	fallbackState.TooLarge = true
	d = e.awaitLargerNode()
	d.fallbackState = &fallbackState
	d.options = messages.FlavorLine(flavorOfVariant(e.object), e.assessment.Text) + "\n" + messages.InadmissibleUntilLargerNode
	return d, true
}

// deactivateParent deactivates the parent of a variant that is rejected, unless that would stop pods.
func (e *entry) deactivateParent(reason, message string) {
	if e.w.HasPods || reason == assess.ReasonPodTooLarge {
		return
	}
	why, _ := messages.CutNextCheck("deactivated, as no variant can run: " + message)
	e.pass.addChain(RejectParent{Variant: e.object, Reason: reason, Message: shorten(why, maxMessage)})
}

// awaitPodsOfVariant keeps the room of a variant that the class has served, until its pods have nodes. Its request ends at the admission, as
// Kueue does not tell the pods about it. So all pods count that have got a node since, in its namespace and with the name of a pod set.
func (p *pass) awaitPodsOfVariant(it *item) {
	passed := it.checkState.LastTransitionTime.Time
	if p.now.Sub(passed) >= recreationTimeout {
		return
	}
	it.missing = map[string]int32{}
	for _, set := range it.w.ConcernedSets() {
		it.missing[set.Name] = set.Count
	}
	for _, pod := range p.cluster.Pods {
		if pod.Namespace == it.object.Namespace && pod.Spec.NodeName != "" && !scheduledAt(pod).Before(passed) {
			it.missing[pod.Labels[podsets.LabelPodSet]]--
		}
	}
	maps.DeleteFunc(it.missing, func(_ string, pods int32) bool { return pods <= 0 })
	it.hasReservation = len(it.missing) > 0
}

func scheduledAt(pod *corev1.Pod) time.Time {
	if c := conditions.OfPod(pod, corev1.PodScheduled); c != nil {
		return c.LastTransitionTime.Time
	}
	return pod.CreationTimestamp.Time
}
